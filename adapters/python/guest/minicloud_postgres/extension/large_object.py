"""`psycopg2.extensions.lobject`, on the server's functions for large objects."""

import re
from typing import Any

from ..wire import escaping
from .errors import Error, InterfaceError, OperationalError, ProgrammingError
from .link import Link

FLAGS = {"r": 0x40000, "w": 0x20000, "rw": 0x60000}
CHUNK_BYTES = 256 * 1024


class lobject:
    __module__ = "psycopg2.extensions"

    def __init__(self, conn: Any, oid: int = 0, mode: str = "", new_oid: int = 0, new_file: str | None = None) -> None:
        if not hasattr(conn, "_link"):
            raise TypeError(f"argument 1 must be psycopg2.extensions.connection, not {type(conn).__name__}")
        self._link: Link = conn._link
        self._link.require_blocking("lobject")
        if self._link.autocommit:
            raise ProgrammingError("can't use a lobject outside of transactions")
        match = re.fullmatch(r"(rw|r|w|n|)([tb]?)", mode or "")
        if not match:
            raise ValueError(f"bad mode for lobject: '{mode}'")

        self._mark = self._link.mark
        self._descriptor: int | None = None
        self.oid = oid or int(self._call(b"lo_create(%d)" % new_oid))
        if new_file is not None and not oid:
            self._import(new_file)

        access = match[1] or ("r" if oid else "w")
        self.mode = access if access == "n" else access + (match[2] or "t")
        if access != "n":
            self._descriptor = int(self._call(b"lo_open(%d, %d)" % (self.oid, FLAGS[access])))

    @property
    def closed(self) -> bool:
        return self._descriptor is None or bool(self._link.closed)

    def read(self, size: int = -1) -> bytes | str:
        if size < 0:
            data = b"".join(iter(lambda: self._read(CHUNK_BYTES), b""))
        else:
            data = self._read(size)
        return data if self.mode.endswith("b") else data.decode(self._link.codec)

    def write(self, data: bytes | str) -> int:
        if not isinstance(data, bytes | str):
            raise TypeError(f"lobject.write requires a string; got {type(data).__name__} instead")
        raw = data.encode(self._link.codec) if isinstance(data, str) else data
        return int(self._call(b"lowrite(%d, %s)" % (self._open(), literal(raw))))

    def seek(self, offset: int, whence: int = 0) -> int:
        return int(self._call(b"lo_lseek64(%d, %d, %d)" % (self._open(), offset, whence)))

    def tell(self) -> int:
        return int(self._call(b"lo_tell64(%d)" % self._open()))

    def truncate(self, length: int = 0) -> None:
        self._call(b"lo_truncate64(%d, %d)" % (self._open(), length))

    def export(self, path: str) -> None:
        try:
            with open(path, "wb") as file:
                call = b"lo_get(%d, %d, %d)"
                while data := escaping.parse_bytea(self._call(call % (self.oid, file.tell(), CHUNK_BYTES))):
                    file.write(data)
        except OSError as error:
            raise OperationalError(f'could not write file "{path}": {error.strerror}') from None

    def close(self) -> None:
        if not self.closed and self._mark == self._link.mark:
            self._call(b"lo_close(%d)" % self._open())
        self._descriptor = None

    def unlink(self) -> None:
        lobject.close(self)
        self._call(b"lo_unlink(%d)" % self.oid)

    def _import(self, path: str) -> None:
        try:
            with open(path, "rb") as file:
                while data := file.read(CHUNK_BYTES):
                    self._call(b"lo_put(%d, %d, %s)" % (self.oid, file.tell() - len(data), literal(data)))
        except OSError as error:
            self.unlink()
            raise OperationalError(f'could not read file "{path}": {error.strerror}') from None

    def _read(self, size: int) -> bytes:
        return escaping.parse_bytea(self._call(b"loread(%d, %d)" % (self._open(), size)))

    def _open(self) -> int:
        if self._descriptor is None or self._link.closed:
            raise InterfaceError("lobject already closed")
        if self._mark != self._link.mark:
            raise ProgrammingError("lobject isn't valid anymore")
        return self._descriptor

    def _call(self, function: bytes) -> bytes:
        self._link.require_open()
        self._link.require_unprepared("lobject")
        self._link.begin()
        try:
            return self._link.run(b"SELECT pg_catalog." + function).rows[0][0] or b""
        except Error as error:
            raise OperationalError(error.pgerror or str(error)) from None


def literal(data: bytes) -> bytes:
    return b"pg_catalog.decode('%s', 'hex')" % data.hex().encode()
