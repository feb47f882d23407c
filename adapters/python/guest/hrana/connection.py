"""Connections and cursors.

Each call takes one round trip. Outside a transaction, the same request also closes the stream, so an idle connection
holds nothing on the server and cannot expire. `BEGIN` travels with the first write.
"""

import contextlib
import itertools
import re
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from . import values
from .errors import ConnectionLost, Error, OperationalError, ProgrammingError, from_server
from .rebuilds import Rebuilds
from .state import AFTER_SCRIPT, TEMPORARY, State, code_of, column_name, parts_of
from .stream import Stream

if TYPE_CHECKING:
    from typing import Self

TIMEOUT_SECONDS = 60.0
BATCH_STATEMENTS_MAX = 500
# JSON needs up to 6 bytes for a character, and a request can have 16 MiB.
BATCH_CHARACTERS_MAX = 2_000_000
ISOLATION_LEVELS = (None, "", "DEFERRED", "IMMEDIATE", "EXCLUSIVE")

COMMENTS = re.compile(r"(?:\s+|--[^\n]*|/\*.*?\*/)*", re.DOTALL)
WRITE = re.compile(r"\b(?:INSERT|UPDATE|DELETE|REPLACE(?!\s*\())\b", re.IGNORECASE)
BEGIN = re.compile(r"(?:BEGIN|SAVEPOINT)\b", re.IGNORECASE)


class Connection:
    """A connection to the database at `url`. With `isolation_level=None`, each statement commits by itself."""

    def __init__(
        self, url: str, *, token: str | None = None, timeout: float = TIMEOUT_SECONDS, isolation_level: str | None = ""
    ) -> None:
        self.isolation_level = isolation_level
        self.row_factory: Callable[[Cursor, tuple[Any, ...]], Any] | None = None
        self.in_transaction = False

        self._stream = Stream(url, token, timeout)
        self._state = State()
        self._rebuilds = Rebuilds()
        self._is_closed = False

    def cursor(self) -> "Cursor":
        self._check_open()
        return Cursor(self)

    def execute(self, sql: str, parameters: Any = ()) -> "Cursor":
        return self.cursor().execute(sql, parameters)

    def executemany(self, sql: str, parameters: Iterable[Any]) -> "Cursor":
        return self.cursor().executemany(sql, parameters)

    def executescript(self, script: str) -> "Cursor":
        return self.cursor().executescript(script)

    def commit(self) -> None:
        """Commits the transaction. If the server rejects that, the transaction is rolled back."""
        self._check_open()
        if self.in_transaction:
            self._run([{"sql": "COMMIT"}], ends_stream=not self._state.has_temporary_objects)

    def rollback(self) -> None:
        self._check_open()
        if self.in_transaction and self._stream.baton:
            # The server also rolls back a stream that it has lost.
            with contextlib.suppress(ConnectionLost):
                self._run([{"sql": "ROLLBACK"}], ends_stream=not self._state.has_temporary_objects)
        self.in_transaction = False

    def close(self) -> None:
        self._end_stream()
        self.in_transaction = False
        self._is_closed = True

    def __del__(self) -> None:
        """Ends a forgotten transaction, which would otherwise block all writers until it expires."""
        if hasattr(self, "_stream"):
            self._end_stream()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if kind is None:
                self.commit()
        finally:
            self.rollback()

    def _execute(self, sql: str, statements: list[dict[str, Any]]) -> list[dict[str, Any]]:
        """Runs `sql` once for each of the statements, which differ only in their parameters."""
        text, writes, state = without_comments(sql), is_write(sql), self._state
        if text[:6].upper() != "SELECT":
            self._rebuilds.check(text, self._query)

        first = []
        if not self.in_transaction and self.isolation_level is not None and writes:
            if self.isolation_level.upper() not in ISOLATION_LEVELS:
                raise ProgrammingError("invalid isolation_level: use DEFERRED, IMMEDIATE, EXCLUSIVE or None")
            first = [{"sql": f"BEGIN {self.isolation_level}"}]

        if (carried := state.with_counters(sql, has_stream=bool(self._stream.baton))) != sql:
            statements = [statement | {"sql": carried} for statement in statements]
        state.has_temporary_objects |= bool(TEMPORARY.match(text))
        stays = self.in_transaction or state.has_temporary_objects or first or BEGIN.match(text)
        only_selects = not stays and text[:6].upper() == "SELECT" and "pragma_" not in text.lower()
        results = self._run(first + statements, ends_stream=not stays, only_selects=only_selects)[len(first) :]

        if text[:6].upper() == "PRAGMA":
            state.note_setting(sql, in_transaction=self.in_transaction)
        if writes:
            for result in results:
                state.note_change(result)
        return results

    def _execute_script(self, script: str) -> None:
        parts, state = parts_of(script), self._state
        self._rebuilds.check_script(parts, self._query)

        state.has_temporary_objects |= any(TEMPORARY.match(code_of(part)) for part in parts)
        has_stream = bool(self._stream.baton)
        if "trigger" not in script.lower():
            script = ";".join(state.with_counters(part, has_stream=has_stream) for part in parts)

        query = {"type": "execute", "stmt": {"sql": AFTER_SCRIPT}}
        outcome, after = self._request([{"type": "sequence", "sql": script}, query], ends_stream=False)
        if outcome["type"] == "ok":
            for part in parts:
                state.note_setting(part, in_transaction=True)
        if after["type"] == "ok":
            state.note_script(parts, [values.decode(value) for value in after["response"]["result"]["rows"][0]])
        response_of(outcome)

    def _query(self, sql: str, parameters: list[Any]) -> list[Any]:
        [result] = self._execute(sql, [values.statement(sql, parameters)])
        return [[values.decode(value) for value in row] for row in result["rows"]]

    def _run(
        self, statements: list[dict[str, Any]], *, ends_stream: bool, only_selects: bool = False
    ) -> list[dict[str, Any]]:
        """Runs statements until one fails."""
        steps: list[dict[str, Any]] = [{"stmt": statement} for statement in statements]
        for index, step in enumerate(steps[1:]):
            step["condition"] = {"type": "ok", "step": index}

        batch = {"type": "batch", "batch": {"steps": steps}}
        [outcome] = self._request([batch], ends_stream=ends_stream, only_selects=only_selects)
        result = response_of(outcome)["result"]
        for error in result["step_errors"]:
            if error:
                raise from_server(error)
        return list(result["step_results"])

    def _request(
        self, requests: list[dict[str, Any]], *, ends_stream: bool, only_selects: bool = False
    ) -> list[dict[str, Any]]:
        """Returns the outcome of each request, which can be an error."""
        self._check_open()
        if self.in_transaction and not self._stream.baton:
            raise OperationalError("the transaction was lost with the connection to the database: call rollback()")

        settings = [] if self._stream.baton else self._state.open_stream(only_selects=only_selects)
        if not (self.in_transaction or only_selects):
            settings += self._state.follow_alembic()
        opening = [{"type": "execute", "stmt": {"sql": sql}} for sql in settings]
        closing = {"type": "close" if ends_stream else "get_autocommit"}
        *outcomes, last = self._stream.send([*opening, *requests, closing])

        self.in_transaction = not ends_stream and not last.get("response", {}).get("is_autocommit", False)
        if not self.in_transaction and not self._state.has_temporary_objects:
            self._end_stream()
        for outcome in outcomes[: len(opening)]:
            response_of(outcome)
        return outcomes[len(opening) :]

    def _end_stream(self) -> None:
        if self._stream.baton:
            with contextlib.suppress(Error):
                self._stream.send([{"type": "close"}])

    def _check_open(self) -> None:
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed database.")


class Cursor:
    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.row_factory = connection.row_factory
        self.arraysize = 1
        self.description: tuple[tuple[Any, ...], ...] | None = None
        self.lastrowid: int | None = None
        self.rowcount = -1

        self._rows: Iterator[list[dict[str, Any]]] = iter(())
        self._declared_types: list[str | None] = []
        self._is_closed = False

    def execute(self, sql: str, parameters: Any = ()) -> "Cursor":
        self._reset()
        if not without_comments(sql).strip("; \t\r\n"):
            return self
        [result] = self.connection._execute(sql, [values.statement(sql, parameters)])

        self._rows = iter(result["rows"])
        self._declared_types = [column.get("decltype") for column in result["cols"]]
        self.description = tuple((column_name(column["name"]), *[None] * 6) for column in result["cols"]) or None
        if is_write(sql):
            self.rowcount = result["affected_row_count"]
            if result.get("last_insert_rowid") is not None:
                self.lastrowid = self.connection._state.last_insert_rowid
        return self

    def executemany(self, sql: str, parameters: Iterable[Any]) -> "Cursor":
        self._reset()
        statements = (values.statement(sql, each) | {"want_rows": False} for each in parameters)

        count = 0
        for batch in batches_of(statements):
            count += sum(result["affected_row_count"] for result in self.connection._execute(sql, batch))
        self.rowcount = count
        return self

    def executescript(self, script: str) -> "Cursor":
        """Commits the open transaction, and runs several statements without parameters."""
        self._reset()
        self.connection.commit()
        self.connection._execute_script(script)
        return self

    def fetchone(self) -> Any:
        return next(self, None)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        return list(itertools.islice(self, self.arraysize if size is None else size))

    def fetchall(self) -> list[Any]:
        return list(self)

    def __iter__(self) -> "Cursor":
        return self

    def __next__(self) -> Any:
        self._check_open()
        row = tuple(map(values.decode, next(self._rows)))
        return self.row_factory(self, row) if self.row_factory else row

    def setinputsizes(self, sizes: object) -> None:
        """Does nothing, as PEP 249 allows."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing, as PEP 249 allows."""

    def close(self) -> None:
        self._rows = iter(())
        self._is_closed = True

    def _reset(self) -> None:
        self._check_open()
        self._rows, self._declared_types, self.description, self.rowcount = iter(()), [], None, -1

    def _check_open(self) -> None:
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed cursor.")


class Row(tuple[Any, ...]):
    """A row factory that allows access by the name of a column, like `sqlite3.Row`."""

    _names: list[str]

    def __new__(cls, cursor: Cursor, row: tuple[Any, ...]) -> "Self":
        self = super().__new__(cls, row)
        self._names = [column[0] for column in cursor.description or ()]
        return self

    def keys(self) -> list[str]:
        return list(self._names)

    def __getitem__(self, key: Any) -> Any:
        if not isinstance(key, str):
            return super().__getitem__(key)
        for name, value in zip(self._names, self, strict=True):
            if name.lower() == key.lower():
                return value
        raise IndexError(f"no such column: {key}")


def response_of(outcome: dict[str, Any]) -> Any:
    if outcome["type"] != "ok":
        raise from_server(outcome["error"])
    return outcome["response"]


def batches_of(statements: Iterable[dict[str, Any]]) -> Iterator[list[dict[str, Any]]]:
    batch: list[dict[str, Any]] = []
    characters = 0
    for statement in statements:
        size = values.characters_of(statement)
        if batch and (len(batch) == BATCH_STATEMENTS_MAX or characters + size > BATCH_CHARACTERS_MAX):
            yield batch
            batch, characters = [], 0
        batch.append(statement)
        characters += size
    if batch:
        yield batch


def is_write(sql: str) -> bool:
    text = without_comments(sql)
    return bool(WRITE.search(code_of(text)) if text[:4].upper() == "WITH" else WRITE.match(text))


def without_comments(sql: str) -> str:
    """Returns a statement from its first keyword on."""
    match = COMMENTS.match(sql)
    return sql[match.end() :] if match else sql
