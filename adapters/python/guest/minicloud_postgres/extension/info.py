"""What a `connection` reports about itself."""

from typing import Any

from ..wire import WireError, conninfo
from .errors import ProgrammingError
from .link import Link


class ConnectionInfo:
    __module__ = "psycopg2.extensions"

    def __init__(self, connection: Any) -> None:
        self._link: Link = connection._link

    dbname = property(lambda self: self._while_open(self._link.startup.values.get("dbname")))
    user = property(lambda self: self._while_open(self._link.startup.values.get("user")))
    options = property(lambda self: self._while_open(self._link.startup.values.get("options")))
    password = property(lambda self: self._while_open(self._link.startup.login.password))
    host = property(lambda self: self._while_open(self._link.startup.server.name))
    port = property(lambda self: self._while_open(int(self._link.startup.server.port or 0)))
    status = property(lambda self: self._link.status)
    transaction_status = property(lambda self: self._link.transaction_status)
    protocol_version = property(lambda self: 0 if self._link.closed else 3)
    server_version = property(lambda self: self._link.version_number())
    backend_pid = property(lambda self: self._link.process_id())
    socket = property(lambda self: -1 if self._link.closed else self._link.transport.open().fileno())
    error_message = property(lambda self: self._link.last_error.decode(self._link.codec, "replace") or None)
    used_password = property(lambda self: self._link.startup.login.method != "none")
    needs_password = False
    ssl_in_use = property(lambda self: self._link.transport.is_encrypted)
    # The node reveals nothing about the session.
    ssl_attribute_names = property(lambda self: [])

    @property
    def dsn_parameters(self) -> dict[str, str]:
        self._link.require_open()
        return {name: value for name, value in self._link.startup.values.items() if name != "password"}

    def parameter_status(self, name: str) -> str | None:
        value = self._while_open(self._link.parameters.get(name.encode()))
        return None if value is None else str(value, self._link.codec)

    def ssl_attribute(self, name: str) -> None:
        return None

    def _while_open(self, value: Any) -> Any:
        return None if self._link.was_closed or not self._link.startup.values else value


def parse_dsn(dsn: str | bytes) -> dict[str, str]:
    if not isinstance(dsn, str | bytes):
        raise TypeError(f"Expected bytes or unicode string, got {type(dsn).__name__} instead")
    try:
        return conninfo.parse(dsn if isinstance(dsn, str) else conninfo.to_text(dsn))
    except WireError as error:
        raise ProgrammingError(f"invalid dsn: {error}\n") from None
