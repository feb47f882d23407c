"""Typecasters, which turn the texts of the server into Python objects, and the registry of them."""

import re
from collections.abc import Callable
from typing import Any

from .errors import DataError

Parser = Callable[[Any], Any]

ARRAY_TOKEN = re.compile(r'"((?:[^"\\]|\\.)*)"|([^{},"]+)|(.)', re.DOTALL)
ESCAPE = re.compile(r"\\(.)", re.DOTALL)
DIMENSIONS_MAX = 16


class Caster:
    """`bind` returns the parser for a cursor. It gets bytes, and also `None` if the caster `takes_null`."""

    def __init__(self, name: str | None, values: tuple[int, ...], bind: Callable[[Any], Parser]) -> None:
        self.name, self.values, self.bind = name, values, bind
        self.takes_null = False

    def __call__(self, value: str | bytes | None, cursor: Any) -> Any:
        if value is None and not self.takes_null:
            return None
        return self.bind(cursor)(value.encode(codec_of(cursor)) if isinstance(value, str) else value)

    def __eq__(self, other: object) -> bool:
        return any(value in self.values for value in (other.values if isinstance(other, Caster) else [other]))

    def __repr__(self) -> str:
        return f"<psycopg2._psycopg.type '{self.name}' at 0x{id(self):x}>"


string_types: dict[int, Caster] = {}
binary_types: dict[int, Caster] = {}


def new_type(values: tuple[int, ...], name: str | None = None, castobj: Any = None, baseobj: object = None) -> Caster:
    def bind(cursor: Any) -> Parser:
        codec = codec_of(cursor)
        return lambda data: castobj(None if data is None else data.decode(codec), cursor)

    caster = Caster(name, checked(values), bind)
    caster.takes_null = True
    return caster


def new_array_type(values: tuple[int, ...], name: str | None, baseobj: Caster) -> Caster:
    if not isinstance(baseobj, Caster):
        raise TypeError(f"argument 3 must be a typecaster, not {type(baseobj).__name__}")

    def bind(cursor: Any) -> Parser:
        parse, codec = baseobj.bind(cursor), codec_of(cursor)
        # Latin-1 keeps any bytes. In other encodings than these, a part of a character can look like a brace.
        codec = "latin1" if codec in ("utf_8", "ascii") else codec

        def element(text: str | None) -> Any:
            if text is None:
                return parse(None) if baseobj.takes_null else None
            return parse(text.encode(codec))

        return lambda data: parse_array(data.decode(codec), element)

    return Caster(name, checked(values), bind)


def register_type(caster: Caster, scope: Any = None, /) -> None:
    if not isinstance(caster, Caster):
        raise TypeError(f"argument 1 must be a typecaster, not {type(caster).__name__}")
    if scope is not None and not hasattr(scope, "_link") and not hasattr(scope, "_statement"):
        raise TypeError("argument 2 must be a connection, cursor or None")

    if scope is not None and scope.string_types is None:
        scope.string_types = {}
    (string_types if scope is None else scope.string_types).update(dict.fromkeys(caster.values, caster))


def parse_array(text: str, element: Callable[[str | None], Any]) -> list[Any]:
    # Bounds come first if one of them is not 1.
    text = text.partition("=")[2] if text.startswith("[") else text
    if not text.startswith("{"):
        raise DataError("array does not start with '{'")

    stack: list[list[Any]] = [[]]
    for quoted, plain, mark in ARRAY_TOKEN.findall(text):
        if mark == "{" and len(stack) <= DIMENSIONS_MAX:
            stack.append([])
            stack[-2].append(stack[-1])
        elif mark in ("{", '"') or len(stack) == 1:
            raise DataError("malformed array")
        elif mark == "}":
            stack.pop()
        elif plain:
            stack[-1].append(element(None if plain.upper() == "NULL" else plain))
        elif not mark:
            stack[-1].append(element(ESCAPE.sub(r"\1", quoted)))

    if len(stack) != 1 or len(stack[0]) != 1:
        raise DataError("malformed array: unbalanced braces")
    return list(stack[0][0])


def checked(values: tuple[int, ...]) -> tuple[int, ...]:
    if not isinstance(values, tuple):
        raise TypeError(f"argument 1 must be tuple, not {type(values).__name__}")
    return values


def codec_of(cursor: Any) -> str:
    return "utf_8" if cursor is None else str(cursor._statement.link.codec)
