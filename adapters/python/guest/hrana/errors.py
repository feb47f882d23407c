"""The exceptions of PEP 249, and their relation to the error codes of SQLite and Hrana."""

from typing import Any


class Warning(Exception):
    pass


class Error(Exception):
    # The code that the server has sent, such as `SQLITE_CONSTRAINT_UNIQUE`.
    sqlite_errorname: str | None = None


class InterfaceError(Error):
    pass


class DatabaseError(Error):
    pass


class DataError(DatabaseError):
    pass


class IntegrityError(DatabaseError):
    pass


class InternalError(DatabaseError):
    pass


class NotSupportedError(DatabaseError):
    pass


class OperationalError(DatabaseError):
    pass


class ProgrammingError(DatabaseError):
    pass


class ConnectionLost(OperationalError):
    """The request has failed as a whole, so the server no longer has the transaction."""


PREFIXES: dict[str, type[Error]] = {
    "ARGS_": ProgrammingError,
    "SQL_MANY_STATEMENTS": ProgrammingError,
    "SQL_NO_STATEMENT": ProgrammingError,
    "SQLITE_CONSTRAINT": IntegrityError,
    "SQLITE_CORRUPT": DatabaseError,
    "SQLITE_INTERNAL": InternalError,
    "SQLITE_MISMATCH": IntegrityError,
    "SQLITE_MISUSE": InterfaceError,
    "SQLITE_RANGE": ProgrammingError,
    "SQLITE_TOOBIG": DataError,
}


def from_server(description: dict[str, Any]) -> Error:
    code = description.get("code") or ""
    kind = next((kind for prefix, kind in PREFIXES.items() if code.startswith(prefix)), OperationalError)
    error = kind(description.get("message", code))
    error.sqlite_errorname = description.get("extended_code") or code or None
    return error
