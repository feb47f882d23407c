"""The state behind a `cursor`: its latest command, and the rows of the result."""

from typing import Any

from ..wire import results
from ..wire.results import Result, Row
from . import casters, records
from .builtin_types import TYPES
from .errors import InterfaceError, NotSupportedError, ProgrammingError
from .link import Link


class Statement:
    def __init__(self, connection: Any, name: str | None) -> None:
        self.connection, self.name = connection, name
        self.link: Link = connection._link
        self.quoted_name = b"" if name is None else self.link.identifier(name)
        self.mark = self.link.mark
        self.is_closed = self.withhold = False
        self.scrollable: bool | None = None
        self.query: bytes | None = None
        self.clear()

    def clear(self) -> None:
        self.result = Result(results.COMMAND_OK)
        self.description: tuple[records.Column, ...] | None = None
        self.casters: list[casters.Caster] = []
        self.rowcount, self.position = -1, 0

    def require_open(self) -> None:
        if self.is_closed or self.link.closed:
            raise InterfaceError("cursor already closed")

    def require_usable(self, method: str) -> None:
        self.require_open()
        self.link.require_unprepared(method)
        if self.link.pending:
            raise ProgrammingError(f"{method} cannot be used while an asynchronous query is underway")
        if self.name is not None and self.mark != self.link.mark and not self.withhold:
            raise ProgrammingError("named cursor isn't valid anymore")

    def encode(self, command: Any) -> bytes:
        if not isinstance(command, str | bytes) and hasattr(command, "as_string"):
            command = command.as_string(self.connection)
        elif not command:
            raise ProgrammingError("can't execute an empty query")
        if not isinstance(command, str | bytes):
            raise TypeError(f"argument 1 must be a string or unicode object: got {type(command).__name__} instead")
        return command.encode(self.link.codec) if isinstance(command, str) else command

    def execute(self, command: bytes, cursor: Any) -> None:
        link = self.link
        if self.name is not None:
            if self.query is not None:
                raise ProgrammingError("can't call .execute() on named cursors more than once")
            if link.autocommit and not self.withhold:
                raise ProgrammingError("can't use a named cursor outside of transactions")
            scroll = {None: b"", True: b"SCROLL ", False: b"NO SCROLL "}[self.scrollable]
            hold = b"WITH" if self.withhold else b"WITHOUT"
            command = b"DECLARE %s %sCURSOR %s HOLD FOR %s" % (self.quoted_name, scroll, hold, command)

        self.query = command
        self.clear()
        if link.is_async:
            link.discard_results()
            link.send_query(command)
            link.pending = lambda result: self.accept(link.checked(result, cursor), cursor)
        else:
            link.begin()
            self.accept(link.run(command, cursor), cursor)

    def move(self, action: str, cursor: Any) -> None:
        """Runs FETCH or MOVE for a named cursor."""
        self.require_usable(action.split()[0].lower())
        if not self.withhold:
            self.link.begin()
        self.accept(self.link.run(b"%s FROM %s" % (action.encode(), self.quoted_name), cursor), cursor)

    def accept(self, result: Result, cursor: Any) -> None:
        if result.status == results.EMPTY_QUERY:
            raise ProgrammingError("can't execute an empty query")
        if result.status in results.COPYING:
            self.link.discard_results()
            direction = "from" if result.status == results.COPY_IN else "to"
            raise ProgrammingError(f"can't execute COPY {direction.upper()}: use the copy_{direction}() method instead")
        if any(column.format for column in result.columns):
            raise NotSupportedError("results in binary format are not supported: declare the cursor without BINARY")

        self.result, self.position = result, 0
        if result.status == results.TUPLES_OK:
            self.rowcount = len(result.rows)
            self.description = tuple([records.describe(column, self.link.codec) for column in result.columns])
            self.casters = [self.caster(column.type, cursor) for column in result.columns]
        else:
            self.rowcount = -1 if (count := result.command_tuples) is None else count

    def caster(self, oid: int, cursor: Any) -> casters.Caster:
        for types in (cursor.string_types, self.connection.string_types, casters.string_types):
            if types and oid in types:
                return types[oid]
        return TYPES["STRING"]

    def fetch(self, count: int | None, cursor: Any) -> list[Any]:
        self.require_open()
        if self.name is not None:
            self.move(f"FETCH FORWARD {'ALL' if count is None else int(count)}", cursor)
        return self.take(count, cursor)

    def take(self, count: int | None, cursor: Any) -> list[Any]:
        """Returns rows that have already arrived."""
        if self.description is None:
            raise ProgrammingError("no results to fetch")

        rows = self.result.rows[self.position : None if count is None or count < 0 else self.position + count]
        self.position += len(rows)
        return self.convert(rows, cursor) if rows else []

    def convert(self, rows: list[Row], cursor: Any) -> list[Any]:
        parsers = [(caster.bind(cursor), caster.takes_null) for caster in self.casters]
        converted = [
            tuple([parse(data) if data is not None or always else None for (parse, always), data in zip(parsers, row)])
            for row in rows
        ]
        if cursor.row_factory is None:
            return converted

        made = []
        for values in converted:
            made.append(row := cursor.row_factory(cursor))
            for index, value in enumerate(values):
                row[index] = value
        return made
