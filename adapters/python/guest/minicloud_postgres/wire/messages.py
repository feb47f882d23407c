"""Encodes the messages of the client. See "Message Formats" in the manual of PostgreSQL."""

import struct
from collections.abc import Sequence

from . import WireError

Buffer = bytes | bytearray | memoryview

PARAMETERS_MAX = 65535
PROTOCOL_VERSION = 3 << 16
TLS_REQUEST = struct.pack("!ii", 8, 80877103)
CANCEL_CODE = 80877102
NULL = struct.pack("!i", -1)


def message(kind: bytes, body: Buffer = b"") -> bytes:
    return kind + (len(body) + 4).to_bytes(4, "big") + body


SYNC = message(b"S")
FLUSH = message(b"H")
TERMINATE = message(b"X")
COPY_DONE = message(b"c")
DESCRIBE_AND_EXECUTE = message(b"D", b"P\0") + message(b"E", bytes(5))


def string(text: bytes) -> bytes:
    if not isinstance(text, bytes):
        raise TypeError(f"bytes expected, got {type(text).__name__} instead")
    if 0 in text:
        raise WireError("a command or a name cannot contain a NUL character")
    return text + b"\0"


def startup(parameters: dict[bytes, bytes]) -> bytes:
    pairs = b"".join(string(name) + string(value) for name, value in parameters.items())
    return message(b"", struct.pack("!i", PROTOCOL_VERSION) + pairs + b"\0")


def cancel(key: bytes) -> bytes:
    return message(b"", struct.pack("!i", CANCEL_CODE) + key)


def query(command: bytes) -> bytes:
    return message(b"Q", string(command))


def parse(name: bytes, command: bytes, types: Sequence[int] | None) -> bytes:
    return message(b"P", string(name) + string(command) + numbers("I", types or ()))


def execute(name: bytes, values: Sequence[Buffer | None] | None, formats: Sequence[int] | None, result: int) -> bytes:
    """Runs a prepared statement in the unnamed portal."""
    values = values or ()
    if formats and len(formats) != len(values):
        raise ValueError(f"got {len(values)} param_values but {len(formats)} param_formats")

    parts = [b"\0", string(name), numbers("h", formats or ()), count(values)]
    for value in values:
        if value is None:
            parts.append(NULL)
        else:
            data = value if isinstance(value, bytes) else bytes(memoryview(value))
            parts += (len(data).to_bytes(4, "big"), data)
    parts.append(numbers("h", [result]))
    return message(b"B", b"".join(parts)) + DESCRIBE_AND_EXECUTE


def numbers(code: str, items: Sequence[int]) -> bytes:
    return count(items) + struct.pack(f"!{len(items)}{code}", *items)


def count(items: Sequence[object]) -> bytes:
    if len(items) > PARAMETERS_MAX:
        raise WireError(f"number of parameters must be between 0 and {PARAMETERS_MAX}")
    return len(items).to_bytes(2, "big")
