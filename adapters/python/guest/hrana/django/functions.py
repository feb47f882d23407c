"""Django's functions for numbers and texts, and its aggregates, in SQL."""

import functools
import re
from collections.abc import Callable

from ..errors import NotSupportedError
from .sql import fail

HASHES = ("MD5", "SHA1", "SHA224", "SHA256", "SHA384", "SHA512")
# Inside a subquery, these would see its rows instead of those of the query.
OVER_ROWS = re.compile(r"\bOVER\b|\b(?:avg|count|group_concat|string_agg|sum|total)\s*\(", re.IGNORECASE)
VARIANT = "substr('89ab', 1 + (random() & 3), 1) || substr(hex(randomblob(8)), 2)"
MILLISECONDS = "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)"


def repeat(text: str, count: str) -> str:
    return f"CASE WHEN {count} NOTNULL THEN replace(hex(zeroblob({count})), '00', {text}) END"


def pad(template: str, text: str, length: str, fill: str) -> str:
    """A negative length removes characters from the end, as in a slice."""
    padding = f"substr({repeat(fill, length)}, 1, {length} - length({text}))"
    cut = f"substr({text}, 1, CASE WHEN {length} < 0 THEN max(length({text}) + {length}, 0) ELSE {length} END)"
    padded = template.format(text=text, padding=padding)
    return f"CASE WHEN {fill} ISNULL THEN NULL WHEN {length} > length({text}) THEN {padded} ELSE {cut} END"


def reverse(text: str) -> str:
    if OVER_ROWS.search(text):
        raise NotSupportedError("REVERSE of an aggregate or a window function is not supported: reverse it in Python")
    step = "SELECT substr(rest, 2), substr(rest, 1, 1) || done FROM reversal WHERE rest <> ''"
    return f"WITH RECURSIVE reversal(rest, done) AS (SELECT {text}, '' UNION ALL {step}) SELECT done FROM reversal WHERE rest = ''"


def cotangent(angle: str) -> str:
    return f"CASE WHEN {angle} = 0 THEN {fail('division by zero')} ELSE 1 / tan({angle}) END"


def refuse_hash(name: str, text: str) -> str:
    raise NotSupportedError(f"the database server has no function {name}: compute the value with hashlib, and store it")


def variance(template: str, correction: int, clause: str, number: str) -> str:
    """Takes two passes, because the sum of the squares loses all digits if the numbers are large and close."""
    numbers = f"'[' || group_concat(quote({number} + 0)){clause} || ']'"
    distances = f"SELECT value - avg(value) OVER () AS distance FROM (SELECT {numbers} AS list), json_each(list)"
    # The second term removes the rounding error of the mean.
    squares = "max(sum(distance * distance) - sum(distance) * avg(distance), 0.0)"
    result = template.format(f"{squares} / (count(distance) - {correction})")
    return f"SELECT {result} FROM ({distances})"


def bitwise(function: str, clause: str, number: str) -> str:
    return " | ".join(f"(({function}({number} >> {bit} & 1){clause} & 1) << {bit})" for bit in range(64))


SCALARS: dict[str, Callable[..., str]] = {
    "BITXOR": lambda left, right: f"({left} | {right}) - ({left} & {right})",
    "COT": cotangent,
    "LPAD": functools.partial(pad, "{padding} || {text}"),
    "RAND": lambda: f"(random() & {2**53 - 1}) / {2**53}.0",
    "REPEAT": repeat,
    "REVERSE": reverse,
    "RPAD": functools.partial(pad, "{text} || {padding}"),
    "UUIDV4": lambda: f"lower(hex(randomblob(6)) || '4' || substr(hex(randomblob(2)), 2) || {VARIANT})",
    "UUIDV7": lambda: f"lower(printf('%012x7', {MILLISECONDS}) || substr(hex(randomblob(2)), 2) || {VARIANT})",
    **{name: functools.partial(refuse_hash, name) for name in HASHES},
}
# Each of these gets the clause `FILTER` as its first argument.
AGGREGATES: dict[str, Callable[..., str]] = {
    "ANY_VALUE": lambda clause, value: f"min({value}){clause}",
    "BIT_AND": functools.partial(bitwise, "min"),
    "BIT_OR": functools.partial(bitwise, "max"),
    "BIT_XOR": functools.partial(bitwise, "sum"),
    "STDDEV_POP": functools.partial(variance, "sqrt({})", 0),
    "STDDEV_SAMP": functools.partial(variance, "sqrt({})", 1),
    "VAR_POP": functools.partial(variance, "{}", 0),
    "VAR_SAMP": functools.partial(variance, "{}", 1),
}
