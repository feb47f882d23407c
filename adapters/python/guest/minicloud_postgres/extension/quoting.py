"""Adapters, which turn Python objects into literals of SQL."""

import decimal
import math
from collections.abc import Callable
from typing import Any

from ..wire import WireError, escaping
from .errors import DataError, ProgrammingError


class ISQLQuote:
    __module__ = "psycopg2.extensions"

    def __init__(self, wrapped: object) -> None:
        self._wrapped = wrapped

    def getquoted(self) -> bytes | None:
        return None

    getbinary = getbuffer = getquoted


adapters: dict[tuple[type, type], Callable[[Any], Any]] = {}


def adapt(value: Any, protocol: Any = ISQLQuote, alternate: object = None, /) -> Any:
    if adapter := adapters.get((type(value), protocol)):
        return adapter(value)

    for owner, method, argument in ((protocol, "__adapt__", value), (value, "__conform__", protocol)):
        try:
            if hasattr(owner, method) and (adapted := getattr(owner, method)(argument)) is not None:
                return adapted
        except TypeError:
            continue

    for base in type(value).__mro__[1:]:
        if adapter := adapters.get((base, protocol)):
            return adapter(value)
    raise ProgrammingError(f"can't adapt type '{type(value).__name__}'")


def quote(value: object, connection: Any) -> bytes:
    if value is None:
        return b"NULL"

    adapted = adapt(value)
    if connection is not None and hasattr(adapted, "prepare"):
        adapted.prepare(connection)
    quoted: bytes | str = adapted.getquoted()
    return quoted.encode(connection._link.codec if connection else "utf-8") if isinstance(quoted, str) else quoted


class Adapter:
    def __init__(self, adapted: Any, /) -> None:
        self.adapted = adapted

    def __conform__(self, protocol: object) -> "Adapter | None":
        return self if protocol is ISQLQuote else None

    def __str__(self) -> str:
        return self.getquoted().decode()

    def getquoted(self) -> bytes:
        raise NotImplementedError


class Prepared(Adapter):
    """An adapter whose result depends on the settings of the connection."""

    _connection: Any = None

    def prepare(self, connection: Any) -> None:
        if not hasattr(connection, "_link"):
            raise TypeError(f"argument 1 must be psycopg2.extensions.connection, not {type(connection).__name__}")
        self._connection = connection

    def _literal(self, escape: Callable[[bytes, dict[bytes, bytes]], bytes], data: bytes) -> bytes:
        parameters = self._connection._link.parameters if self._connection else escaping.without_connection
        try:
            text = escape(data, parameters)
        except WireError as error:
            raise DataError(str(error)) from None
        return (b"E'%s'" if self._connection and not escaping.is_standard(parameters) else b"'%s'") % text


class AsIs(Adapter):
    def getquoted(self) -> bytes:
        return b"NULL" if self.adapted is None else str(self.adapted).encode()


class Boolean(Adapter):
    def getquoted(self) -> bytes:
        return b"true" if self.adapted else b"false"


class Int(Adapter):
    def getquoted(self) -> bytes:
        return number(str(int(self.adapted)))


class Float(Adapter):
    def getquoted(self) -> bytes:
        value = float(self.adapted)
        if math.isfinite(value):
            return number(repr(value))
        return b"'%s'::float" % (b"NaN" if math.isnan(value) else b"Infinity" if value > 0 else b"-Infinity")


class Decimal(Adapter):
    def getquoted(self) -> bytes:
        value = decimal.Decimal(self.adapted)
        return number(str(value)) if value.is_finite() else b"'NaN'::numeric"


class QuotedString(Prepared):
    _encoding = "latin1"
    buffer = property(lambda self: self.getquoted())

    @property
    def encoding(self) -> str:
        return self._connection._link.codec if self._connection else self._encoding

    @encoding.setter
    def encoding(self, name: str) -> None:
        self._encoding = name

    def getquoted(self) -> bytes:
        data = str.encode(self.adapted, self.encoding) if isinstance(self.adapted, str) else self.adapted
        if not isinstance(data, bytes):
            raise TypeError("can't quote non-string object")
        if 0 in data:
            raise ValueError("A string literal cannot contain NUL (0x00) characters.")
        return self._literal(escaping.string, data)


class Binary(Prepared):
    buffer = property(lambda self: self.getquoted())

    def getquoted(self) -> bytes:
        if self.adapted is None:
            return b"NULL"
        try:
            data = bytes(memoryview(self.adapted))
        except TypeError:
            raise TypeError(f"can't escape {type(self.adapted).__name__} to binary") from None
        return self._literal(escaping.bytea, data) + b"::bytea"


class List(Prepared):
    def getquoted(self) -> bytes:
        # The server cannot find the type of `ARRAY[NULL]`, but takes that of a string from its context.
        if (text := only_nulls(self.adapted) if self.adapted else b"{}") is not None:
            return b"'%s'" % text

        items = (
            b"ARRAY[]" if isinstance(item, list) and not item else quote(item, self._connection)
            for item in self.adapted
        )
        return b"ARRAY[%s]" % b",".join(items)


def only_nulls(items: list[object]) -> bytes | None:
    parts = []
    for item in items:
        part = b"NULL" if item is None else only_nulls(item) if isinstance(item, list) and item else None
        if part is None:
            return None
        parts.append(part)
    return b"{%s}" % b",".join(parts)


def number(text: str) -> bytes:
    """After a minus in the command, a second one would begin a comment."""
    return (" " + text if text.startswith("-") else text).encode()


adapters |= {(kind, ISQLQuote): Binary for kind in (bytes, bytearray, memoryview)}
adapters |= {(bool, ISQLQuote): Boolean, (int, ISQLQuote): Int, (float, ISQLQuote): Float}
adapters |= {(str, ISQLQuote): QuotedString, (list, ISQLQuote): List}
