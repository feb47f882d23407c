"""The methods of a `cursor` for COPY."""

import io
from collections.abc import Iterable
from typing import Any

from ..wire import results
from .errors import ProgrammingError
from .statement import Statement

READ_SIZE = 8192


class Copying:
    _statement: Statement

    def copy_from(
        self,
        file: Any,
        table: str,
        sep: str = "\t",
        null: str = "\\N",
        size: int = READ_SIZE,
        columns: Iterable[str] | None = None,
    ) -> None:
        if not hasattr(file, "read"):
            raise TypeError("argument 1 must have a .read() method")
        copy(self, "copy_from", command(self._statement, table, columns, b"FROM stdin", sep, null), file, size)

    def copy_to(
        self, file: Any, table: str, sep: str = "\t", null: str = "\\N", columns: Iterable[str] | None = None
    ) -> None:
        if not hasattr(file, "write"):
            raise TypeError("argument 1 must have a .write() method")
        copy(self, "copy_to", command(self._statement, table, columns, b"TO stdout", sep, null), file, READ_SIZE)

    def copy_expert(self, sql: Any, file: Any, size: int = READ_SIZE) -> None:
        if not hasattr(file, "read") and not hasattr(file, "write"):
            raise TypeError("file must be a readable file-like object for COPY FROM, or a writable one for COPY TO")
        copy(self, "copy_expert", self._statement.encode(sql), file, size)


def command(
    state: Statement, table: str, columns: Iterable[str] | None, direction: bytes, sep: str, null: str
) -> bytes:
    link = state.link
    names = b",".join(map(link.identifier, columns or ()))
    target = link.identifier(table) + (b"(%s)" % names if names else b"")
    return b"COPY %s %s WITH DELIMITER AS %s NULL AS %s" % (target, direction, link.literal(sep), link.literal(null))


def copy(cursor: Copying, method: str, text: bytes, file: Any, size: int) -> None:
    state, link = cursor._statement, cursor._statement.link
    state.require_usable(method)
    link.require_blocking(method)
    if link.wait_callback:
        raise ProgrammingError(f"{method} cannot be used with an asynchronous callback.")

    state.query = text
    state.clear()
    link.begin()
    result = link.run(text, cursor)
    while result.status in results.COPYING:
        if result.status == results.COPY_IN:
            upload(state, file, size)
        else:
            download(state, file)
        result = link.checked(link.last_result(), cursor)
    state.accept(result, cursor)


def upload(state: Statement, file: Any, size: int) -> None:
    """A failure of the file becomes an error of the server, so that no part of the data stays."""
    link = state.link
    try:
        while link.replies.commands and (data := file.read(size)):
            link.put_copy_data(data.encode(link.codec) if isinstance(data, str) else memoryview(data))
    except Exception as error:  # noqa: BLE001 - the file can raise anything
        if not link.closed:
            reason = f"error in .read() call: {type(error).__name__} {error}"
            link.put_copy_end(reason.encode(link.codec, "replace"))
        else:
            link.replies.ready.popleft()
    else:
        link.put_copy_end()


def download(state: Statement, file: Any) -> None:
    link, is_text = state.link, isinstance(file, io.TextIOBase)
    try:
        while (data := link.read_copy()) is not None:
            file.write(data.decode(link.codec) if is_text else data)
    except Exception:
        link.discard_results()
        raise
