"""Reads and writes the parts of a WebAssembly module that a conversion changes. Bad input raises `ValueError`.

The format: https://webassembly.github.io/spec/core/binary/
"""

from collections.abc import Iterable
from typing import NamedTuple

HEADER = b"\0asm\x01\0\0\0"
CUSTOM, TYPES, IMPORTS, FUNCTIONS, EXPORTS, CODE, TAGS = 0, 1, 2, 3, 7, 10, 13
FUNCTION, TABLE, MEMORY, GLOBAL, TAG = range(5)


class Symbol(NamedTuple):
    # An export has no module.
    module: str
    name: str
    kind: int
    # The encoded type of an import, or the index of an export.
    rest: bytes


class Reader:
    def __init__(self, data: bytes, position: int = 0) -> None:
        self.data = data
        self.position = position

    def has_more(self) -> bool:
        return self.position < len(self.data)

    def take(self, count: int) -> bytes:
        if self.position + count > len(self.data):
            raise ValueError("it is incomplete")
        self.position += count
        return self.data[self.position - count : self.position]

    def number(self) -> int:
        value = 0
        for shift in range(0, 35, 7):
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise ValueError("it has an invalid number")

    def sized(self) -> bytes:
        return self.take(self.number())


def sections(module: bytes) -> list[tuple[int, bytes]]:
    if not module.startswith(HEADER):
        raise ValueError("it is not WebAssembly")

    reader, found = Reader(module, len(HEADER)), []
    while reader.has_more():
        found.append((reader.number(), reader.sized()))
    return found


def imports(section: bytes) -> list[Symbol]:
    reader, found = Reader(section), []
    for _ in range(reader.number()):
        module, name, kind = reader.sized().decode(), reader.sized().decode(), reader.number()
        start = reader.position
        if kind in (TABLE, GLOBAL, TAG):
            reader.take(1)

        first = reader.number()
        if kind in (TABLE, MEMORY):
            # The first number says whether a maximum follows the minimum.
            for _ in range(1 + (first & 1)):
                reader.number()
        found.append(Symbol(module, name, kind, section[start : reader.position]))
    return found


def exports(section: bytes) -> list[Symbol]:
    reader = Reader(section)
    count = reader.number()
    return [Symbol("", reader.sized().decode(), reader.number(), number(reader.number())) for _ in range(count)]


def module_of(parts: Iterable[tuple[int, bytes]]) -> bytes:
    return HEADER + b"".join(number(kind) + sized(content) for kind, content in parts)


def section_of(symbols: list[Symbol]) -> bytes:
    entries = [
        (sized(module.encode()) if module else b"") + sized(name.encode()) + number(kind) + rest
        for module, name, kind, rest in symbols
    ]
    return number(len(entries)) + b"".join(entries)


def sized(data: bytes) -> bytes:
    return number(len(data)) + data


def number(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + number(value >> 7)
