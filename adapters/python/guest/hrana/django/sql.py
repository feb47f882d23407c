"""The pieces from which the replacements of functions are made."""

import re
from typing import Any

from ..errors import NotSupportedError

FAILURE = re.compile(r"JSON path.*'<(.*)>'")
UNKNOWN: Any = object()


class Argument(str):
    """The SQL of an argument, safe to use as an operand. A literal or a parameter also has its value."""

    value: Any = UNKNOWN
    # If the argument is just a call: what its replacement has returned.
    call: str | None = None

    def constant(self) -> Any:
        if self.value is UNKNOWN:
            raise NotSupportedError("the unit and the time zone of a date function must be constants: pass a string")
        return self.value


def literal(value: object) -> str:
    if value is None:
        return "NULL"
    if isinstance(value, bytes | bytearray | memoryview):
        return f"X'{value.hex().upper()}'"
    if isinstance(value, int | float):
        return repr(int(value) if isinstance(value, int) else float(value))
    text = str.__str__(value) if isinstance(value, str) else str(value)
    return "'" + text.replace("'", "''") + "'"


def fail(message: str) -> str:
    """Returns an expression that ends its statement with an error. SQLite has `RAISE` only in triggers."""
    return f"json_extract('0', '<{message}>')"
