"""Small objects that also behave like tuples: a column, a notification, and the id of a prepared transaction."""

import base64
import re
from collections.abc import Iterator
from typing import Any

from ..wire import results

NUMERIC = 1700
FORMAT_ID_MAX = 2**31 - 1
XID_PART_LENGTH_MAX = 64


class Record:
    def _items(self) -> tuple[Any, ...]:
        raise NotImplementedError

    def __len__(self) -> int:
        return len(self._items())

    def __getitem__(self, index: Any) -> Any:
        return self._items()[index]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._items())


class Column(Record):
    __module__ = "psycopg2.extensions"

    def __init__(
        self,
        name: str | None = None,
        type_code: int | None = None,
        display_size: int | None = None,
        internal_size: int | None = None,
        precision: int | None = None,
        scale: int | None = None,
        null_ok: bool | None = None,
        table_oid: int | None = None,
        table_column: int | None = None,
    ) -> None:
        self.name, self.type_code, self.display_size, self.internal_size = name, type_code, display_size, internal_size
        self.precision, self.scale, self.null_ok = precision, scale, null_ok
        self.table_oid, self.table_column = table_oid, table_column

    def _items(self) -> tuple[Any, ...]:
        sizes = (self.display_size, self.internal_size, self.precision, self.scale)
        return (self.name, self.type_code, *sizes, self.null_ok)

    def __eq__(self, other: object) -> bool:
        return self._items() == (other._items() if isinstance(other, Column) else other)

    def __repr__(self) -> str:
        return f"Column(name={self.name!r}, type_code={self.type_code!r})"


def describe(column: results.Column, codec: str) -> Column:
    # The modifier includes the 4 bytes of a header.
    modifier = column.modifier - 4 if column.modifier > 0 else column.modifier
    size, precision, scale = modifier, None, None
    if column.type == NUMERIC:
        size, precision, scale = modifier >> 16, modifier >> 16 & 0xFFFF, modifier & 0xFFFF

    name, size = (column.name or b"").decode(codec), size if column.size == -1 else column.size
    return Column(name, column.type, None, size, precision, scale, None, column.table or None, column.position or None)


class Notify(Record):
    __module__ = "psycopg2.extensions"

    def __init__(self, pid: int, channel: str, payload: str = "") -> None:
        self.pid, self.channel, self.payload = pid, channel, payload

    def _items(self) -> tuple[Any, ...]:
        return self.pid, self.channel

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Notify):
            return (*self, self.payload) == (*other, other.payload)
        return self._items() == other

    def __hash__(self) -> int:
        return hash((*self, self.payload) if self.payload else self._items())

    def __repr__(self) -> str:
        return f"Notify({self.pid!r}, {self.channel!r}, {self.payload!r})"


class Xid(Record):
    __module__ = "psycopg2.extensions"
    prepared = owner = database = None

    def __init__(self, format_id: int, gtrid: str, bqual: str) -> None:
        if not 0 <= format_id <= FORMAT_ID_MAX:
            raise ValueError("format_id must be a non-negative 32-bit integer")
        for name, part in (("gtrid", gtrid), ("bqual", bqual)):
            if len(part) > XID_PART_LENGTH_MAX or not (part.isascii() and part.isprintable()):
                raise ValueError(f"{name} must be at most {XID_PART_LENGTH_MAX} printable characters")

        self.format_id: int | None = format_id
        self.gtrid = gtrid
        self.bqual: str | None = bqual

    @classmethod
    def from_string(cls, text: str) -> "Xid":
        if not isinstance(text, str):
            raise TypeError("not a valid transaction id")
        try:
            if match := re.fullmatch(r"(\d+)_([^_]*)_([^_]*)", text):
                return cls(int(match[1]), base64.b64decode(match[2]).decode(), base64.b64decode(match[3]).decode())
        except ValueError:
            pass

        unparsed = cls(0, "", "")
        unparsed.format_id, unparsed.gtrid, unparsed.bqual = None, text, None
        return unparsed

    def _items(self) -> tuple[Any, ...]:
        return self.format_id, self.gtrid, self.bqual

    def __str__(self) -> str:
        if self.bqual is None:
            return self.gtrid
        return "_".join([str(self.format_id), *(base64.b64encode(part.encode()).decode() for part in self[1:])])

    def __repr__(self) -> str:
        return f"<Xid: {self.gtrid!r} (unparsed)>" if self.bqual is None else f"<Xid: {self._items()!r}>"
