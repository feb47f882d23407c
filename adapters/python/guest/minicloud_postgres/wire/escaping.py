"""Quotes values and names for SQL. `parameters` are those that the server has reported."""

import re

from . import WireError, encodings

STANDARD = b"standard_conforming_strings"
# The bytes of one character in the ambiguous encodings, or a single backslash.
SHIFT_JIS_UNIT = re.compile(rb"[\x81-\x9f\xe0-\xfc].|\\", re.DOTALL)
DOUBLE_BYTE_UNIT = re.compile(rb"[\x80-\xff].|\\", re.DOTALL)
UNPRINTABLE = re.compile(rb"[^ -~]")
OCTAL_ESCAPE = re.compile(rb"\\(\\|[0-3][0-7][0-7])")

# For quoting without a connection. Like libpq, it follows the latest report of any server.
without_connection: dict[bytes, bytes] = {}


def is_standard(parameters: dict[bytes, bytes]) -> bool:
    """Returns whether a backslash is an ordinary character in a string without the prefix E."""
    return parameters.get(STANDARD) == b"on"


def string(data: bytes, parameters: dict[bytes, bytes]) -> bytes:
    """Returns what goes between single quotes."""
    text = checked(data, parameters).replace(b"'", b"''")
    return text if is_standard(parameters) else double_backslashes(text, parameters)


def literal(data: bytes, parameters: dict[bytes, bytes]) -> bytes:
    text = checked(data, parameters).replace(b"'", b"''")
    escaped = double_backslashes(text, parameters)
    return (b"'%s'" if escaped == text else b" E'%s'") % escaped


def identifier(data: bytes, parameters: dict[bytes, bytes]) -> bytes:
    return b'"%s"' % checked(data, parameters).replace(b'"', b'""')


def bytea(data: bytes, parameters: dict[bytes, bytes]) -> bytes:
    """Without a connection, psycopg learns the rules for backslashes from the older format, as libpq uses it."""
    if parameters is without_connection:
        text = UNPRINTABLE.sub(lambda match: b"\\%03o" % match[0][0], data.replace(b"\\", b"\\\\"))
        return string(text, parameters)
    return string(b"\\x", parameters) + data.hex().encode()


def parse_bytea(text: bytes) -> bytes:
    if text.startswith(b"\\x"):
        return bytes.fromhex(text[2:].decode("ascii"))
    return OCTAL_ESCAPE.sub(lambda match: b"\\" if match[1] == b"\\" else bytes([int(match[1], 8)]), text)


def checked(data: bytes, parameters: dict[bytes, bytes]) -> bytes:
    """Refuses half of a character, which could swallow the quote that follows it."""
    if 0 in data:
        raise WireError("a string cannot contain a NUL character")

    encoding = parameters.get(b"client_encoding", b"")
    if not data.isascii() and (encoding in encodings.AMBIGUOUS or encoding == b"UTF8"):
        try:
            data.decode(encodings.codec(encoding))
        except UnicodeDecodeError:
            raise WireError("invalid multibyte character") from None
    return data


def double_backslashes(text: bytes, parameters: dict[bytes, bytes]) -> bytes:
    encoding = parameters.get(b"client_encoding", b"")
    if encoding not in encodings.AMBIGUOUS:
        return text.replace(b"\\", b"\\\\")

    unit = SHIFT_JIS_UNIT if encoding.startswith(b"S") else DOUBLE_BYTE_UNIT
    return unit.sub(lambda match: b"\\\\" if match[0] == b"\\" else match[0], text)
