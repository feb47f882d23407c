"""Puts the arguments of a command in the places of `%s` and `%(name)s`."""

import re
from collections.abc import Mapping
from typing import Any

from .errors import ProgrammingError
from .quoting import quote

PLACEHOLDER = re.compile(rb"%(?:\(([^)%]*)\))?(.?)", re.DOTALL)


def merge(command: bytes, arguments: Any, connection: Any) -> bytes:
    if arguments is None:
        return command

    # Text, name and format alternate.
    parts = PLACEHOLDER.split(command)
    named: dict[bytes, bytes] = {}
    count = 0
    for index in range(1, len(parts), 3):
        name, letter = parts[index : index + 2]
        if name is None and letter == b"%":
            parts[index] = b""
            continue
        if name is None and letter == b"(":
            raise ProgrammingError("incomplete placeholder: '%(' without ')'")
        if named if name is None else count:
            raise ProgrammingError("argument formats can't be mixed")

        if name is None:
            if isinstance(arguments, Mapping):
                raise TypeError(f"{type(arguments).__name__} is not a sequence")
            quoted = quote(arguments[count], connection)
            count += 1
        elif name in named:
            quoted = named[name]
        else:
            quoted = named[name] = quote(arguments[name.decode(connection._link.codec)], connection)

        if letter != b"s":
            problem = f"unsupported format character '{letter.decode('latin1')}'" if letter else "incomplete format"
            raise ValueError(f"{problem}: write %s for a value, and %% for a percent sign")
        parts[index : index + 2] = quoted, b""

    if count and count != len(arguments):
        raise TypeError("not all arguments converted during string formatting")
    return b"".join(parts)
