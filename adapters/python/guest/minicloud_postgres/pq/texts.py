"""Connection strings and quoting."""

from collections.abc import Callable
from typing import Any

from psycopg import errors
from psycopg.pq.misc import ConninfoOption

from ..wire import WireError, conninfo, escaping, settings
from ..wire.connection import Connection
from ..wire.conninfo import to_bytes
from ..wire.messages import Buffer


class Conninfo:
    @classmethod
    def get_defaults(cls) -> list[Any]:
        try:
            return options(settings.complete({}))
        except WireError:
            # PGSERVICE is wrong. The attempt to connect reports that.
            return options(settings.complete({"service": ""}))

    @classmethod
    def parse(cls, text: bytes) -> list[Any]:
        if not isinstance(text, bytes):
            raise TypeError(f"bytes expected, got {type(text).__name__} instead")
        try:
            return options(conninfo.parse(conninfo.to_text(text)))
        except WireError as error:
            raise errors.OperationalError(str(error)) from None


class Escaping:
    def __init__(self, conn: Connection | None = None) -> None:
        self.conn = conn

    def escape_literal(self, data: Buffer) -> bytes:
        return self.with_connection(escaping.literal, data)

    def escape_identifier(self, data: Buffer) -> bytes:
        return self.with_connection(escaping.identifier, data)

    def escape_string(self, data: Buffer) -> bytes:
        return self.apply(escaping.string, data)

    def escape_bytea(self, data: Buffer) -> bytes:
        return self.apply(escaping.bytea, data)

    def unescape_bytea(self, data: Buffer) -> bytes:
        if self.conn is not None:
            self.conn.check_open()
        return escaping.parse_bytea(bytes(data))

    def with_connection(self, function: Callable[[bytes, dict[bytes, bytes]], bytes], data: Buffer) -> bytes:
        if self.conn is None:
            raise errors.OperationalError(f"escape_{function.__name__} failed: no connection provided")
        return self.apply(function, data)

    def apply(self, function: Callable[[bytes, dict[bytes, bytes]], bytes], data: Buffer) -> bytes:
        if self.conn is not None:
            self.conn.check_open()
        try:
            return function(bytes(data), self.conn.replies.parameters if self.conn else escaping.without_connection)
        except WireError as error:
            raise errors.OperationalError(f"escape_{function.__name__} failed: {error}") from None


def options(values: dict[str, str]) -> list[Any]:
    found = []
    for name, option in conninfo.OPTIONS.items():
        texts = [None if text is None else to_bytes(text) for text in (name, *option, values.get(name))]
        found.append(ConninfoOption(*texts, name.encode(), b"*" if name.endswith("password") else b"", 20))
    return found
