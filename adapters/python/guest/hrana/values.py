"""Converts between the values of Python and those of Hrana's JSON encoding."""

import base64
import datetime
import math
from collections.abc import Mapping
from typing import Any

from .errors import DataError, ProgrammingError


def statement(sql: str, parameters: Any = ()) -> dict[str, Any]:
    if isinstance(parameters, Mapping):
        # Like `sqlite3`, ignore entries that the statement does not use.
        used = [(name, value) for name, value in parameters.items() if is_used(name, sql)]
        return {"sql": sql, "named_args": [{"name": name, "value": encode(value)} for name, value in used]}
    return {"sql": sql, "args": [encode(value) for value in parameters]}


def characters_of(statement: dict[str, Any]) -> int:
    """Estimates the length of a statement with its parameters."""
    values = statement.get("args") or [named["value"] for named in statement.get("named_args", ())]
    return len(statement["sql"]) + sum(len(str(value.get("base64") or value.get("value"))) + 10 for value in values)


def is_used(name: str, sql: str) -> bool:
    for prefix in ":@$":
        for rest in sql.split(prefix + name)[1:]:
            if not (rest[:1].isalnum() or rest[:1] == "_"):
                return True
    return False


def encode(value: object) -> dict[str, Any]:
    if isinstance(value, str):
        return {"type": "text", "value": value}
    if isinstance(value, int):
        if not -(2**63) <= value < 2**63:
            raise DataError("an integer is too large for SQLite, which has 64 bits: store it as text")
        return {"type": "integer", "value": str(int(value))}

    # SQLite stores NaN as NULL.
    if value is None or (isinstance(value, float) and math.isnan(value)):
        return {"type": "null"}
    if isinstance(value, float):
        if math.isinf(value):
            raise DataError("Hrana cannot send an infinite number: write 9e999 in the statement")
        return {"type": "float", "value": value}

    if isinstance(value, bytes | bytearray | memoryview):
        return {"type": "blob", "base64": base64.b64encode(value).decode()}
    if isinstance(value, datetime.date | datetime.time):
        return {"type": "text", "value": str(value)}
    raise ProgrammingError(
        f"a parameter of type {type(value).__name__} is not supported: convert it to text or a number"
    )


def decode(value: dict[str, Any]) -> Any:
    kind = value["type"]
    if kind == "text":
        return value["value"]
    if kind == "integer":
        return int(value["value"])
    if kind == "blob":
        # Servers can leave out the padding.
        return base64.b64decode(value["base64"] + "==")
    return None if value.get("value") is None else float(value["value"])
