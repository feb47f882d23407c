"""Removes exception handling from the code of a module, because the engine has none.

`try` becomes `block`, which keeps the numbers of all labels. Handlers are dropped, and `throw` traps. That suits Rust,
which throws only for a panic. It does not suit C++, which catches exceptions in ordinary work.
"""

import re

from . import wasm

UNREACHABLE, BLOCK, LOOP, IF, TRY, CATCH, THROW, RETHROW, END = 0x00, 0x02, 0x03, 0x04, 0x06, 0x07, 0x08, 0x09, 0x0B
BRANCH_TABLE, DELEGATE, CATCH_ALL = 0x0E, 0x18, 0x19

# An instruction that has nothing to do with blocks, by the form of its operands. N is a number.
ORDINARY = re.compile(
    rb"""
        [\x0c\x0d\x10\x12\x20-\x26\x3f-\x42\xd0\xd2] N
      | [\x00\x01\x05\x0f\x1a\x1b\x45-\xc4\xd1]
      | [\x11\x13\x28-\x3e] N N
      | \x43 .{4} | \x44 .{8} | \x1c\x01 .
      | \xfc (?: [\x00-\x07] | [\x09\x0b\x0d\x0f-\x11] N | [\x08\x0a\x0c\x0e] N N )
    """.replace(b"N", rb"[\x80-\xff]*[\x00-\x7f]"),
    re.DOTALL | re.VERBOSE,
)
ORDINARY_RUN = re.compile(b"(?:%s)*" % ORDINARY.pattern, ORDINARY.flags)


def remove(section: bytes) -> bytes:
    """Converts the section with the code. Raises `ValueError` for an instruction that it does not know."""
    reader = wasm.Reader(section)
    bodies = [wasm.sized(convert(reader.sized())) for _ in range(reader.number())]
    return wasm.number(len(bodies)) + b"".join(bodies)


def convert(body: bytes) -> bytes:
    reader = wasm.Reader(body)
    for _ in range(2 * reader.number()):
        reader.number()

    result = bytearray(body[: reader.position])
    depth = 0
    # While handlers are dropped, the depth inside their `try`.
    dropped: int | None = None
    while reader.has_more():
        run = ORDINARY_RUN.match(body, reader.position)
        ordinary = reader.take(len(run[0]) if run else 0)
        opcode, operands = instruction(reader)
        if dropped is None:
            result += ordinary

        if opcode in (BLOCK, LOOP, IF, TRY):
            depth += 1
            opcode = BLOCK if opcode == TRY else opcode
        elif opcode in (END, DELEGATE):
            dropped = None if dropped == depth else dropped
            depth -= 1
            opcode, operands = END, b""
        elif opcode in (THROW, RETHROW):
            opcode, operands = UNREACHABLE, b""
        elif opcode in (CATCH, CATCH_ALL) and dropped is None:
            dropped = depth

        if dropped is None:
            result += bytes([opcode]) + operands
    return bytes(result)


def instruction(reader: wasm.Reader) -> tuple[int, bytes]:
    opcode = reader.take(1)[0]
    start = reader.position
    if opcode == BRANCH_TABLE:
        for _ in range(reader.number() + 1):
            reader.number()
    elif opcode in (BLOCK, LOOP, IF, TRY, CATCH, THROW, RETHROW, DELEGATE):
        reader.number()
    elif opcode not in (END, CATCH_ALL):
        raise ValueError(f"it has the unknown instruction {opcode:#x}")
    return opcode, reader.data[start : reader.position]
