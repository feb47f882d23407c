"""The functions of the module, and the classes for replication, which is not supported."""

from collections.abc import Callable
from typing import Any

from ..wire import LIBPQ_VERSION, WireError, passwords
from .connection import connection
from .cursor import cursor
from .errors import NotSupportedError, ProgrammingError
from .link import Link


def connect(dsn: str, connection_factory: Any = None, async_: object = False, **options: object) -> Any:
    factory = connection_factory or connection
    return factory(dsn, 1) if async_ or options.get("async") else factory(dsn)


def libpq_version() -> int:
    return LIBPQ_VERSION


def quote_ident(ident: str | bytes, scope: object) -> str:
    link = link_of(scope)
    return link.identifier(ident).decode(link.codec)


def encrypt_password(
    password: str | bytes, user: str | bytes, scope: object = None, algorithm: str | bytes | None = None
) -> str:
    if scope is None and algorithm not in ("md5", b"md5"):
        raise ProgrammingError("password encryption (other than 'md5' algorithm) requires a connection or cursor")
    if scope is not None:
        link = link_of(scope)
        algorithm = link.run(b"SHOW password_encryption").rows[0][0] if algorithm is None else algorithm

    try:
        return passwords.encrypt(*map(as_bytes, (password, user, algorithm))).decode()
    except WireError as error:
        raise ProgrammingError(f"password encryption failed: {error}") from None


def set_wait_callback(callback: Callable[[Any], object] | None) -> None:
    Link.wait_callback[:] = [callback] if callback else []


def get_wait_callback() -> Callable[[Any], object] | None:
    return Link.wait_callback[0] if Link.wait_callback else None


def link_of(scope: object) -> Link:
    if not isinstance(scope, connection | cursor):
        raise TypeError("the scope must be a connection or a cursor")
    return scope._link if isinstance(scope, connection) else scope._statement.link


def as_bytes(text: object) -> bytes:
    if not isinstance(text, str | bytes):
        raise TypeError(f"Expected bytes or unicode string, got {type(text).__name__} instead")
    return text.encode() if isinstance(text, str) else text


class Replication:
    def __init__(self, *arguments: object, **options: object) -> None:
        raise NotSupportedError("replication is not supported: poll pg_logical_slot_get_changes() instead")


class ReplicationConnection(Replication, connection):
    pass


class ReplicationCursor(Replication, cursor):
    pass


class ReplicationMessage(Replication):
    pass
