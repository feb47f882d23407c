"""A cursor with Django's placeholders, and with the adapters and converters that are registered with `sqlite3`."""

import contextlib
import re
import sqlite3
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

import hrana

from . import rewrite
from .sql import FAILURE

PLACEHOLDER = re.compile(r"%([s%])")
# A query can choose a converter with the name of a column, as in `AS "day [date]"`.
TYPED_NAME = re.compile(r"(.*?) ?\[([^\[\]]*)\]", re.DOTALL)
PLAIN_TYPES = (str, int, float, bool, bytes, type(None))

Converter = Callable[[bytes], Any]


class Cursor(hrana.Cursor):
    def __init__(self, database: Any) -> None:
        super().__init__(database.connection)
        self._database = database
        self._converters: list[tuple[int, Converter]] = []

    def execute(self, sql: str, parameters: Any = None) -> "Cursor":
        if parameters is not None:
            sql = with_placeholders(sql, parameters)
        with self._watching():
            super().execute(*rewrite.statement(sql, all_adapted(parameters or ())))

        self._converters = []
        columns = []
        for index, (column, declared) in enumerate(zip(self.description or (), self._declared_types, strict=True)):
            typed = TYPED_NAME.match(column[0] or "")
            columns.append((typed[1], *column[1:]) if typed else column)
            kinds = (typed[2] if typed else "", (declared or "").partition(" ")[0].partition("(")[0])
            if converter := sqlite3.converters.get(kinds[0].upper()) or sqlite3.converters.get(kinds[1].upper()):
                self._converters.append((index, converter))
        self.description = tuple(columns) or None
        return self

    def executemany(self, sql: str, parameters: Iterable[Any]) -> "Cursor":
        rows = list(parameters)
        if rewrite.RELEVANT.search(sql):
            # The new text can depend on the parameters.
            self.rowcount = sum(self.execute(sql, row).rowcount for row in rows)
            return self

        with self._watching():
            super().executemany(with_placeholders(sql, rows[0]) if rows else sql, map(all_adapted, rows))
        return self

    def __next__(self) -> Any:
        row = super().__next__()
        if not self._converters:
            return row

        values = list(row)
        for index, convert in self._converters:
            if (value := values[index]) is not None:
                data = value if isinstance(value, bytes) else str(value).encode()
                values[index] = convert(data) if data else None
        return tuple(values)

    @contextlib.contextmanager
    def _watching(self) -> Iterator[None]:
        was_in_transaction = self.connection.in_transaction
        try:
            yield
        except hrana.Error as error:
            # SQLite ends the transaction after some errors, such as a timeout. The rest of the block must not commit.
            if was_in_transaction and not self.connection.in_transaction and self._database.in_atomic_block:
                self._database.needs_rollback = True
            if failure := FAILURE.search(str(error)):
                raise hrana.OperationalError(failure[1]) from None
            raise


def with_placeholders(sql: str, parameters: Any) -> str:
    if isinstance(parameters, Mapping):
        return sql % {name: f":{name}" for name in parameters}
    return sql.replace("%s", "?") if "%%" not in sql else PLACEHOLDER.sub(lambda m: "?" if m[1] == "s" else "%", sql)


def all_adapted(parameters: Any) -> rewrite.Parameters:
    if isinstance(parameters, Mapping):
        return {name: adapted(value) for name, value in parameters.items()}
    return [adapted(value) for value in parameters]


def adapted(value: Any) -> Any:
    return value if type(value) in PLAIN_TYPES else sqlite3.adapt(value, sqlite3.PrepareProtocol, value)
