"""Makes `sqlite3.connect` safe on a volume, and lets it open a file in WAL mode.

With a rollback journal, the removal of the journal is the commit. Only `synchronous=EXTRA` waits until that is durable.
"""

import contextlib
import gc
import os
import sqlite3
import sys
from typing import Any
from urllib.parse import unquote, urlsplit

from . import lifecycle, sqlite_time, wal

URI_POSITION = 6
TIMEOUT_SECONDS = 5.0

original = sqlite3.connect


def install() -> None:
    for name in ("_sqlite3", "sqlite3", "sqlite3.dbapi2"):
        vars(sys.modules[name]).update(connect=staticmethod(connect))


def connect(database: Any, *arguments: Any, **options: Any) -> Any:
    is_uri = arguments[URI_POSITION] if len(arguments) > URI_POSITION else options.get("uri", False)
    path = os.fsdecode(database)
    if is_uri and path.startswith("file:"):
        path = "" if "mode=memory" in path else unquote(urlsplit(path).path)
    if path in ("", ":memory:"):
        return sqlite_time.add_to(original(database, *arguments, **options))

    timeout = arguments[0] if arguments else options.get("timeout", TIMEOUT_SECONDS)
    if not os.path.isfile(path) or os.path.getsize(path) == 0:
        write_header(database, timeout, is_uri)
    try:
        if wal.convert(os.path.realpath(path), timeout):
            lifecycle.note(f"{path} was in WAL mode, which needs shared memory; it now uses a rollback journal")
    except TimeoutError:
        raise sqlite3.OperationalError("database is locked") from None
    except OSError as error:
        raise sqlite3.OperationalError(f"cannot take {path} out of WAL mode: {error.strerror}") from None

    # `autocommit=False` begins a transaction, in which the setting cannot change.
    is_deferred = options.get("autocommit") is False
    connection = original(database, *arguments, **(options | {"autocommit": True} if is_deferred else options))
    try:
        sqlite3.Cursor(connection).execute("PRAGMA synchronous = EXTRA").close()
    except sqlite3.DatabaseError as error:
        # The first statement of the program reports a damaged file.
        if error.sqlite_errorcode not in (sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CORRUPT):
            connection.close()
            raise
    if is_deferred:
        connection.autocommit = False
    return sqlite_time.add_to(connection)


def write_header(database: Any, timeout: float, is_uri: Any) -> None:
    """The C library keeps reporting the end of a file once a read has met it.

    A connection that has seen an empty file would therefore never see the tables that another one creates.
    """
    # The connection of the program reports a file that it cannot use.
    with (
        contextlib.suppress(sqlite3.Error),
        contextlib.closing(original(database, timeout=timeout, uri=is_uri)) as connection,
    ):
        connection.executescript("BEGIN IMMEDIATE; COMMIT")


def close_all() -> None:
    """The lock of a file is a folder, which would outlast the program."""
    for value in gc.get_objects():
        if issubclass(type(value), sqlite3.Cursor):
            with contextlib.suppress(sqlite3.Error):
                sqlite3.Cursor.close(value)
    for value in gc.get_objects():
        if issubclass(type(value), sqlite3.Connection):
            with contextlib.suppress(sqlite3.Error):
                sqlite3.Connection.close(value)
