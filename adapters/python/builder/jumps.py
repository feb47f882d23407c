"""Gives a library `longjmp` without exception handling.

`longjmp` of `guest/c/setjmp.h` only sets a flag. This module adds a check of that flag after every call in the library,
which returns at once if the flag is set. So control reaches the caller of the library, which must clear the flag.
"""

from . import unwinding, wasm

FLAG = "minicloud_is_jumping"
CALLS = (0x10, 0x11)
GLOBAL_GET = b"\x23"
# i32.add, i32.load, if
IF_SET = b"\x6a\x28\x02\x00\x04\x40"
RETURN_END = b"\x0f\x0b"
# A constant of each type: i32, i64, f32 and f64.
ZEROS = {0x7F: b"\x41\0", 0x7E: b"\x42\0", 0x7D: b"\x43" + bytes(4), 0x7C: b"\x44" + bytes(8)}


def add_checks(library: bytes) -> bytes:
    sections = wasm.sections(library)
    content = dict(sections)

    # The exported global has the offset of the flag in the data of the library.
    imported = [symbol.name for symbol in wasm.imports(content[wasm.IMPORTS]) if symbol.kind == wasm.GLOBAL]
    offset = next(symbol.rest for symbol in wasm.exports(content[wasm.EXPORTS]) if symbol.name == FLAG)
    condition = GLOBAL_GET + wasm.number(imported.index("__memory_base")) + GLOBAL_GET + offset + IF_SET

    types, functions, code = (wasm.Reader(content[kind]) for kind in (wasm.TYPES, wasm.FUNCTIONS, wasm.CODE))
    results = [(types.take(1), types.sized(), types.sized())[2] for _ in range(types.number())]
    checked = wasm.number(code.number())
    for _ in range(functions.number()):
        zeros = b"".join(ZEROS[kind] for kind in results[functions.number()])
        checked += wasm.sized(after_calls(code.sized(), condition + zeros + RETURN_END))
    return wasm.module_of((kind, checked if kind == wasm.CODE else data) for kind, data in sections)


def after_calls(body: bytes, check: bytes) -> bytes:
    reader = wasm.Reader(body)
    for _ in range(2 * reader.number()):
        reader.number()

    result = bytearray(body[: reader.position])
    while reader.has_more():
        start = reader.position
        if match := unwinding.ORDINARY.match(body, start):
            reader.take(len(match[0]))
        else:
            unwinding.instruction(reader)
        result += body[start : reader.position] + (check if body[start] in CALLS else b"")
    return bytes(result)
