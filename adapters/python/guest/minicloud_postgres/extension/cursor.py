"""`psycopg2.extensions.cursor`."""

from collections.abc import Iterable
from datetime import timezone
from typing import Any

from ..wire.connection import IN_ERROR, UNKNOWN
from .casters import Caster
from .copying import Copying
from .errors import NotSupportedError, ProgrammingError
from .placeholders import merge
from .statement import Statement


def named_option(name: str) -> Any:
    def change(self: "cursor", value: object) -> None:
        value = None if value is None and name == "scrollable" else bool(value)
        if self._statement.name is None and value is not (None if name == "scrollable" else False):
            raise ProgrammingError(f"trying to set .{name} on unnamed cursor")
        setattr(self._statement, name, value)

    return property(lambda self: getattr(self._statement, name), change)


class cursor(Copying):
    __module__ = "psycopg2.extensions"
    arraysize = 1
    itersize = 2000
    row_factory: Any = None
    tzinfo_factory: Any = timezone
    string_types: dict[int, Caster] | None = None
    binary_types = typecaster = pgresult_ptr = None

    connection = property(lambda self: self._statement.connection)
    name = property(lambda self: self._statement.name)
    closed = property(lambda self: self._statement.is_closed or bool(self._statement.link.closed))
    query = property(lambda self: self._statement.query)
    description = property(lambda self: self._statement.description)
    rowcount = property(lambda self: self._statement.rowcount)
    rownumber = property(lambda self: self._statement.position)
    lastrowid = property(lambda self: self._statement.result.oid_value)
    statusmessage = property(lambda self: self._statement.result.command_status.decode() or None)
    withhold = named_option("withhold")
    scrollable = named_option("scrollable")

    def __init__(self, conn: Any, name: str | None = None) -> None:
        if not hasattr(conn, "_link"):
            raise TypeError(f"argument 1 must be psycopg2.extensions.connection, not {type(conn).__name__}")
        self._statement = Statement(conn, name)

    def __repr__(self) -> str:
        return f"<cursor object at 0x{id(self):x}; closed: {int(self.closed)}>"

    def __enter__(self) -> Any:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()

    def close(self) -> None:
        state, link = self._statement, self._statement.link
        if state.is_closed or link.closed:
            return

        if state.name is not None and link.transaction_status not in (IN_ERROR, UNKNOWN):
            # Without a command of its own, it can stand for a cursor that a function has opened.
            question = b"SELECT 1 FROM pg_catalog.pg_cursors WHERE name = " + link.literal(state.name)
            if state.query is not None or link.run(question).rows:
                state.require_usable("close")
                link.run(b"CLOSE " + state.quoted_name, self)
        state.is_closed, state.result.rows = True, []

    def mogrify(self, query: Any, vars: Any = None) -> bytes:
        return merge(self._statement.encode(query), vars, self._statement.connection)

    def execute(self, query: Any, vars: Any = None) -> None:
        self._statement.require_usable("execute")
        self._statement.execute(cursor.mogrify(self, query, vars), self)

    def executemany(self, query: Any, vars_list: Iterable[Any]) -> None:
        state = self._statement
        state.require_usable("executemany")
        state.link.require_blocking("executemany")
        if state.name is not None:
            raise ProgrammingError("can't call .executemany() on named cursors")

        counts = []
        for arguments in vars_list:
            cursor.execute(self, query, arguments)
            counts.append(state.rowcount)
        state.description, state.rowcount = None, -1 if -1 in counts else sum(counts)

    def callproc(self, procname: str, parameters: Any = None) -> Any:
        state = self._statement
        state.require_usable("callproc")
        if state.name is not None:
            raise ProgrammingError("can't call .callproc() on named cursors")

        if is_named := isinstance(parameters, dict):
            places = [state.link.identifier(name).replace(b"%", b"%%") + b":=%s" for name in parameters]
        else:
            places = [b"%s"] * len(parameters or ())
        command = b"SELECT * FROM %s(%s)" % (state.encode(procname), b",".join(places))
        cursor.execute(self, command, list(parameters.values()) if is_named else parameters)
        return None if is_named else parameters

    def fetchone(self) -> Any:
        rows = self._statement.fetch(1, self)
        return rows[0] if rows else None

    def fetchmany(self, size: int | None = None) -> list[Any]:
        return self._statement.fetch(self.arraysize if size is None else size, self)

    def fetchall(self) -> list[Any]:
        return self._statement.fetch(None, self)

    def __iter__(self) -> Any:
        return self

    def __next__(self) -> Any:
        state = self._statement
        state.require_open()
        if state.name is not None and state.position >= len(state.result.rows):
            state.move(f"FETCH FORWARD {int(self.itersize)}", self)
        for row in state.take(1, self):
            return row
        raise StopIteration

    def scroll(self, value: int, mode: str = "relative") -> None:
        state = self._statement
        state.require_open()
        if mode not in ("relative", "absolute"):
            raise ProgrammingError("scroll mode must be 'relative' or 'absolute'")
        if state.name is not None:
            state.move(f"MOVE {'ABSOLUTE ' if mode == 'absolute' else ''}{int(value)}", self)
            return

        position = value if mode == "absolute" else state.position + value
        if not 0 <= position < state.rowcount:
            raise ProgrammingError("scroll destination out of bounds")
        state.position = position

    def cast(self, oid: int, value: str | bytes | None) -> Any:
        return self._statement.caster(oid, self)(value, self)

    def nextset(self) -> None:
        self._statement.require_open()
        raise NotSupportedError("not supported by PostgreSQL")

    def setinputsizes(self, sizes: object) -> None:
        self._statement.require_open()

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        self._statement.require_open()
