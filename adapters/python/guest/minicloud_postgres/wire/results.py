"""The result of a command, and the messages that it is made from. The names of the accessors are those of psycopg."""

import struct
from collections.abc import Iterable
from typing import Any, NamedTuple

from .reports import describe

EMPTY_QUERY, COMMAND_OK, TUPLES_OK, COPY_OUT, COPY_IN, BAD_RESPONSE, NONFATAL_ERROR, FATAL_ERROR = range(8)
COPY_BOTH, SINGLE_TUPLE, PIPELINE_SYNC, PIPELINE_ABORTED, TUPLES_CHUNK = range(8, 13)
COPYING = (COPY_IN, COPY_OUT, COPY_BOTH)

COUNTING_COMMANDS = {b"INSERT", b"DELETE", b"UPDATE", b"MERGE", b"SELECT", b"MOVE", b"FETCH", b"COPY"}
COLUMN = struct.Struct("!IhIhih")
LENGTH = struct.Struct("!i").unpack_from

Row = list[bytes | None]


class Column(NamedTuple):
    name: bytes | None
    table: int = 0
    position: int = 0
    type: int = 0
    size: int = 0
    modifier: int = 0
    format: int = 0


class Result:
    command_status: bytes | None = b""
    error_message = b""
    parameter_types: tuple[int, ...] = ()

    def __init__(self, status: int, columns: list[Column] | None = None) -> None:
        self.status = status
        self.columns = columns or []
        self.rows: list[Row] = []
        # The parts of an error or a notice, by their letter.
        self.fields: dict[bytes, bytes] = {}

    def clear(self) -> None:
        self.status, self.columns, self.rows, self.fields = FATAL_ERROR, [], [], {}
        self.command_status, self.error_message, self.parameter_types = None, b"", ()

    @property
    def ntuples(self) -> int:
        return len(self.rows)

    @property
    def nfields(self) -> int:
        return len(self.columns)

    @property
    def nparams(self) -> int:
        return len(self.parameter_types)

    @property
    def binary_tuples(self) -> int:
        return int(bool(self.columns) and all(column.format for column in self.columns))

    @property
    def command_tuples(self) -> int | None:
        words = (self.command_status or b"").split()
        return int(words[-1]) if words and words[0] in COUNTING_COMMANDS and words[-1].isdigit() else None

    @property
    def oid_value(self) -> int:
        words = (self.command_status or b"").split()
        return int(words[1]) if len(words) == 3 and words[0] == b"INSERT" else 0

    def get_value(self, row_number: int, column_number: int) -> bytes | None:
        return self.rows[row_number][column_number]

    def column(self, number: int) -> Column:
        return self.columns[number] if 0 <= number < len(self.columns) else Column(None)

    def fname(self, column_number: int) -> bytes | None:
        return self.column(column_number).name

    def ftable(self, column_number: int) -> int:
        return self.column(column_number).table

    def ftablecol(self, column_number: int) -> int:
        return self.column(column_number).position

    def ftype(self, column_number: int) -> int:
        return self.column(column_number).type

    def fsize(self, column_number: int) -> int:
        return self.column(column_number).size

    def fmod(self, column_number: int) -> int:
        return self.column(column_number).modifier

    def fformat(self, column_number: int) -> int:
        return self.column(column_number).format

    def param_type(self, param_number: int) -> int:
        return self.parameter_types[param_number] if 0 <= param_number < self.nparams else 0

    def set_attributes(self, descriptions: Iterable[Any]) -> None:
        self.columns = [
            Column(item.name, item.tableid, item.columnid, item.typid, item.typlen, item.atttypmod, item.format)
            for item in descriptions
        ]

    def error_field(self, fieldcode: int) -> bytes | None:
        return self.fields.get(bytes([fieldcode]))

    def get_error_message(self, encoding: str = "utf-8") -> str:
        text = self.error_message.removeprefix(self.fields.get(b"S", b"") + b":  ")
        return text.decode(encoding, "replace").strip() or "no error details available"


def report(status: int, body: bytes, command: bytes = b"", codec: str = "utf-8") -> Result:
    """Returns the result for an error or a notice of the server."""
    result = Result(status)
    result.fields = {field[:1]: field[1:] for field in body.split(b"\0") if field}
    shown = result.fields if status == FATAL_ERROR else result.fields | {b"W": b""}
    result.error_message = describe(shown, command, codec)
    return result


def failure(text: str) -> Result:
    result = Result(FATAL_ERROR)
    result.error_message = text.encode(errors="replace") + b"\n"
    return result


def columns(body: bytes) -> list[Column]:
    found, position = [], 2
    while position < len(body):
        end = body.index(0, position)
        found.append(Column(body[position:end], *COLUMN.unpack_from(body, end + 1)))
        position = end + 1 + COLUMN.size
    return found


def row(body: bytes) -> Row:
    values: Row = []
    position, end = 2, len(body)
    while position < end:
        (length,) = LENGTH(body, position)
        position += 4
        if length < 0:
            values.append(None)
        else:
            values.append(body[position : position + length])
            position += length
    return values
