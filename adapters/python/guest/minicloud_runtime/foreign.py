"""The part of cffi's interface that bcrypt and argon2-cffi use, over an extension made from `calls.wat`."""

import struct
from typing import Any

WORD_MAX = 2**32 - 1


class Array(bytearray):
    """Memory that C can read and write."""


class Structure(Array):
    """It has only fields of 32 bits, and keeps alive the arrays to which they point."""

    fields: dict[str, Any]

    def __getattr__(self, name: str) -> Any:
        if name == "fields" or name not in self.fields:
            raise AttributeError(name)
        value = self.fields[name]
        return value if isinstance(value, Array) else struct.unpack_from("<I", self, 4 * [*self.fields].index(name))[0]

    def __setattr__(self, name: str, value: Any) -> None:
        if name != "fields":
            raise AttributeError(f"cannot change {name} in WebAssembly: pass all fields to ffi.new")
        super().__setattr__(name, value)


class Interface:
    """The counterpart of `ffi`."""

    NULL = 0

    def __init__(self, extension: Any, structures: dict[str, list[str]]) -> None:
        self.extension = extension
        self.structures = structures

    def new(self, kind: str, value: Any) -> Array:
        if kind in ("char[]", "uint8_t[]"):
            if not isinstance(value, int | bytes):
                raise TypeError(f"expected a length or bytes, not {type(value).__name__}")
            return Array(value if isinstance(value, int) else value + b"\0")
        if kind not in self.structures or not set(value) <= set(self.structures[kind]):
            raise NotImplementedError(f"cannot create this '{kind}' in WebAssembly")

        fields = {name: value.get(name, 0) for name in self.structures[kind]}
        structure = Structure(self.words([*fields.values()]))
        structure.fields = fields
        return structure

    def string(self, source: Array | int) -> bytes:
        return bytes(self.extension.string(source)) if isinstance(source, int) else bytes(source).partition(b"\0")[0]

    def buffer(self, source: Array, size: int | None = None) -> bytes:
        return bytes(source[:size])

    def words(self, values: list[Any]) -> bytearray:
        for value in values:
            if not isinstance(value, int | Array):
                raise TypeError(f"expected an integer or an array, not {type(value).__name__}")
            if isinstance(value, int) and not -(2**31) <= value <= WORD_MAX:
                raise OverflowError(f"integer {value} does not fit 32 bits")

        numbers = [value if isinstance(value, int) else self.extension.address(value) for value in values]
        return bytearray(struct.pack(f"<{len(numbers)}I", *(number & WORD_MAX for number in numbers)))


class Library:
    """The counterpart of `lib`."""

    def __init__(self, interface: Interface, constants: dict[str, int]) -> None:
        vars(self).update(constants)
        for index, entry in enumerate(interface.extension.__doc__.split()):
            name, _, count = entry.partition("/")
            setattr(self, name, Function(interface, index, int(count)))


class Function:
    def __init__(self, interface: Interface, index: int, count: int) -> None:
        self.interface = interface
        self.index = index
        self.count = count

    def __call__(self, *arguments: Any) -> int:
        if len(arguments) != self.count:
            raise TypeError(f"expected {self.count} arguments, got {len(arguments)}")

        # This list keeps the copies alive during the call.
        values = [Array(value + b"\0") if isinstance(value, bytes) else value for value in arguments]
        return int(self.interface.extension.call(self.interface.words([self.index, *values])))
