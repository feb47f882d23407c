"""Gives SQLite the modifiers `localtime` and `utc`. Its build for WASI lacks them, and returns NULL.

Local time is UTC in a task, so neither changes a time. A statement does not show whether it needs them, because they can
be in a default value, a view or a parameter. So these functions replace those of SQLite, and pass the rest on to them.
"""

import functools
import sqlite3
from typing import Any

# The position of the first modifier.
FUNCTIONS = {"date": 1, "datetime": 1, "julianday": 1, "strftime": 2, "time": 1, "unixepoch": 1}
MODIFIERS = ("localtime", "utc")
# Like the two, this modifier counts as one, and makes SQLite correct a day such as February 30.
NO_CHANGE = "+0 seconds"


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
    values = list(arguments)
    for position in range(FUNCTIONS[name], len(values)):
        if isinstance(values[position], str) and values[position].lower() in MODIFIERS:
            values[position] = NO_CHANGE
    return plain_cursor().execute(f"SELECT {name}({','.join('?' * len(values))})", values).fetchone()[0]
