"""What a `PGconn` reports about itself."""

from typing import Any

from psycopg import _encodings, errors
from psycopg.pq.misc import connection_summary

from ..wire.connection import OK
from ..wire.conninfo import to_bytes
from ..wire.session import Session
from ..wire.startup import Startup
from .texts import options


class Facts(Session):
    error_class = errors.OperationalError
    is_finished = False

    db = property(lambda self: to_bytes(self.facts().values.get("dbname", "")))
    user = property(lambda self: to_bytes(self.facts().values.get("user", "")))
    options = property(lambda self: to_bytes(self.facts().values.get("options", "")))
    password = property(lambda self: to_bytes(self.facts().login.password or self.facts().values.get("password", "")))
    host = property(lambda self: to_bytes(self.facts().server.name))
    hostaddr = property(lambda self: to_bytes(self.facts().address[0]))
    port = property(lambda self: to_bytes(self.facts().server.port))
    tty = property(lambda self: self.facts() and b"")
    protocol_version = property(lambda self: self.facts() and 3)
    server_version = property(lambda self: self.facts() and self.version_number())
    backend_pid = property(lambda self: self.facts() and self.process_id())
    ssl_in_use = property(lambda self: self.facts().transport.is_encrypted)
    used_password = property(lambda self: self.startup.login.method != "none")
    needs_password = property(lambda self: self.used_password and not self.startup.login.password)
    used_gssapi = False
    # There is no structure that a library in C could use.
    pgconn_ptr = None

    def __repr__(self) -> str:
        return f"<psycopg.pq.PGconn {connection_summary(self)} at 0x{id(self):x}>"

    def facts(self) -> Startup:
        if self.is_finished:
            raise errors.OperationalError("the connection is closed")
        return self.startup

    @property
    def info(self) -> list[Any]:
        return options(self.facts().values)

    @property
    def full_protocol_version(self) -> int:
        raise errors.NotSupportedError("full_protocol_version requires libpq from PostgreSQL 18")

    @property
    def socket(self) -> int:
        if self.facts().transport.socket is None:
            raise errors.OperationalError("the connection is lost")
        return self.transport.open().fileno()

    @property
    def _encoding(self) -> str:
        name = self.replies.parameters.get(b"client_encoding") if self.status == OK else None
        return str(_encodings.pg2pyenc(name or b"UTF8"))

    def parameter_status(self, name: bytes) -> bytes | None:
        return self.facts().parameters.get(name)

    @property
    def error_message(self) -> bytes:
        return b"connection pointer is NULL\n" if self.is_finished else self.last_error

    def get_error_message(self, encoding: str = "") -> str:
        text = self.error_message.decode(encoding or self._encoding, "replace")
        return text.removeprefix("ERROR:  ").removeprefix("FATAL:  ").strip() or "no error details available"

    @property
    def nonblocking(self) -> int:
        return int(not self.is_blocking)

    @nonblocking.setter
    def nonblocking(self, value: int) -> None:
        self.facts()
        self.is_blocking = not value
