"""Gives SQLite the modifiers `localtime` and `utc`. Its build for WASI lacks them, and returns NULL.

A statement does not show whether it needs them, because they can be in a default value, a view or a parameter. So these
functions replace those of SQLite. They turn each of the two into a number of seconds, and pass the rest on.
"""

import functools
import re
import sqlite3
import time
from typing import Any

# The position of the first modifier.
FUNCTIONS = {"date": 1, "datetime": 1, "julianday": 1, "strftime": 2, "time": 1, "unixepoch": 1}
MODIFIERS = ("localtime", "utc")
# SQLite knows that such a time is in UTC, and does not convert it again.
IN_UTC = re.compile(r"(?i)now|.*:\d\d(\.\d*)?\s*(z|[-+]\d\d:\d\d)\s*")


def add_to(connection: Any) -> Any:
    if isinstance(connection, sqlite3.Connection):
        for name in FUNCTIONS:
            function = functools.partial(evaluate, name)
            sqlite3.Connection.create_function(connection, name, -1, function, deterministic=True)
    return connection


@functools.cache
def plain_cursor() -> sqlite3.Cursor:
    return sqlite3.Connection(":memory:", check_same_thread=False).cursor()


def evaluate(name: str, *arguments: Any) -> Any:
    values, first = list(arguments), FUNCTIONS[name]
    zone = "utc" if len(values) > first and IN_UTC.fullmatch(str(values[first - 1])) else ""
    for position in range(first, len(values)):
        if isinstance(values[position], str) and (wanted := values[position].lower()) in MODIFIERS:
            seconds = None if zone == wanted else call("unixepoch", values[first - 1 : position])
            # Like the two, this modifier makes SQLite correct a day such as February 30.
            values[position], zone = f"{0 if seconds is None else shift(seconds, wanted):+} seconds", wanted
    return call(name, values)


def shift(seconds: int, wanted: str) -> int:
    if wanted == "localtime":
        return time.localtime(seconds).tm_gmtoff
    guess = seconds - time.localtime(seconds).tm_gmtoff
    return -time.localtime(guess).tm_gmtoff


def call(name: str, values: list[Any]) -> Any:
    return plain_cursor().execute(f"SELECT {name}({','.join('?' * len(values))})", values).fetchone()[0]
