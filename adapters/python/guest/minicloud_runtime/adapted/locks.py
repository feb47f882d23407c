"""Packages that need a file lock. They get the lock of a SQLite file, which the node removes when its instance ends."""

import contextlib
import sqlite3
from typing import Any

# A blocking lock waits for this long at a time.
WAIT_SECONDS = 1.0


def exclusive(path: str, wait_seconds: float) -> sqlite3.Connection | None:
    """Returns the connection that holds the lock, or None if another one does."""
    with contextlib.ExitStack() as stack:
        try:
            connection = sqlite3.connect(path, timeout=wait_seconds, isolation_level=None)
            stack.callback(connection.close)
            connection.execute("BEGIN EXCLUSIVE")
        except sqlite3.OperationalError as error:
            if "database is locked" in str(error):
                return None
            raise
        stack.pop_all()
    return connection


def whoosh(module: Any) -> None:
    def acquire(lock: Any, blocking: bool = False) -> bool:
        while not (holder := exclusive(lock.filename, WAIT_SECONDS if blocking else 0)):
            if not blocking:
                return False
        lock.holder, lock.locked = holder, True
        return True

    def release(lock: Any) -> None:
        lock.holder.close()
        lock.locked = False

    module.FileLock = type("FileLock", (module.LockBase,), {"acquire": acquire, "release": release})


CHANGES = {"whoosh.util.filelock": whoosh}
