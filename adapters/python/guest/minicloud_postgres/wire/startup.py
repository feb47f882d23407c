"""Finds a server among those of the options, and logs in."""

import os
import socket
from collections.abc import Generator
from select import POLLIN
from typing import Any

from . import WireError, messages, results, security, settings
from .conninfo import to_bytes
from .passwords import Login
from .security import Encryption
from .settings import Server
from .transport import Steps, Transport
from .trust import Trust

SESSION_VARIABLES = {"PGDATESTYLE": "datestyle", "PGTZ": "timezone", "PGGEQO": "geqo"}
# For each `target_session_attrs`: a question, and the complaint if the answer is no.
ROLES = {
    "primary": (b"NOT pg_catalog.pg_is_in_recovery()", "server is in hot standby mode"),
    "standby": (b"pg_catalog.pg_is_in_recovery()", "server is not in hot standby mode"),
    "read-write": (b"pg_catalog.current_setting('transaction_read_only') = 'off'", "session is read-only"),
    "read-only": (b"pg_catalog.current_setting('transaction_read_only') = 'on'", "session is not read-only"),
}
STARTING_UP = b"57P03"
# A program that is not PostgreSQL seems to announce a very long message.
MESSAGE_BYTES_MAX = 64 * 1024


class Refusal(WireError):
    """The handshake or the login has failed, and can succeed with the other kind of encryption."""


class Unsuitable(WireError):
    """The server works, but another one is needed."""


class Startup:
    def __init__(self, transport: Transport, values: dict[str, str]) -> None:
        self.transport, self.values = transport, values
        self.server = Server(values.get("host", ""), "", values.get("port", ""))
        self.family = 0
        self.address: tuple[Any, ...] = ("", 0)
        self.login = Login("", "", "")
        self.trust: Trust | None = None
        self.has_answer = False
        # The reason of each failed attempt.
        self.failures: list[str] = []

        self.parameters: dict[bytes, bytes] = {}
        self.cancel_key = b""
        self.notices: list[bytes] = []

    def steps(self) -> Steps:
        settings.check(self.values)
        attempts, servers = security.attempts(self.values), settings.servers(self.values)
        self.trust = security.trust(self.values)
        wanted = self.values["target_session_attrs"]

        for role in ("standby", "any") if wanted == "prefer-standby" else (wanted,):
            for server in servers:
                self.server = server
                for target in self.resolve():
                    self.family, self.address = target
                    try:
                        yield from self.connect(attempts)
                        yield from self.check_role(role)
                        return
                    except (OSError, Unsuitable) as error:
                        self.record(error)
                    except WireError as error:
                        self.record(error)
                        raise WireError("\n".join(self.failures)) from None
        raise WireError("\n".join(self.failures))

    def resolve(self) -> list[tuple[int, tuple[Any, ...]]]:
        host = self.server.address or self.server.host
        if not host or host.startswith(("/", "@")):
            self.failures.append("a task has no Unix sockets: set host or PGHOST to the name of the server")
            return []
        try:
            flags = socket.AI_NUMERICHOST if self.server.address else 0
            found = socket.getaddrinfo(host, int(self.server.port), type=socket.SOCK_STREAM, flags=flags)
        except (OSError, UnicodeError) as error:
            self.failures.append(f'could not translate host name "{host}" to address: {reason(error)}')
            return []
        return [(entry[0], entry[4]) for entry in found]

    def connect(self, attempts: list[Encryption]) -> Steps:
        why_plain = "the server offers no TLS"
        for encryption in attempts:
            uses_tls = False
            try:
                yield from self.transport.connect(self.family, self.address)
                uses_tls = encryption != Encryption.NONE and (yield from self.transport.request_tls())
                if uses_tls:
                    yield from self.start_tls()
                elif encryption == Encryption.REQUIRED:
                    raise WireError("server does not support SSL, but SSL was required")
                yield from self.log_in()
                break
            except Refusal as error:
                if encryption == attempts[-1] or (encryption == Encryption.IF_OFFERED and not uses_tls):
                    raise
                self.record(error)
                why_plain = reason(error)

        if self.values["sslmode"] == "prefer" and not self.transport.is_encrypted:
            security.report_plain_text(f"{self.server.name}:{self.server.port}", why_plain)

    def start_tls(self) -> Steps:
        try:
            yield from self.transport.start_tls(self.server.name, self.trust)
        except TimeoutError:
            raise
        except OSError as error:
            raise Refusal(security.explain(error, self.server.name, self.trust)) from None

    def log_in(self) -> Steps:
        values = self.values
        self.login = Login(values["user"], settings.password(values, self.server), values.get("require_auth", ""))
        self.parameters, self.notices = {}, []
        yield from self.transport.send(messages.startup(startup_parameters(values)))

        while True:
            kind, body = yield from self.next_message()
            if kind == b"R":
                yield from self.transport.send(self.login.answer(body))
            elif kind == b"N":
                self.notices.append(body)
            elif not self.login.is_accepted:
                raise WireError("expected an authentication request from the server: check the host and the port")
            elif kind == b"S":
                name, value, _ = body.split(b"\0")
                self.parameters[name] = value
            elif kind == b"K":
                self.cancel_key = body
            elif kind == b"Z":
                return

    def check_role(self, role: str) -> Steps:
        if role not in ROLES:
            return

        question, complaint = ROLES[role]
        yield from self.transport.send(messages.query(b"SELECT " + question))
        rows = []
        while (message := (yield from self.next_message()))[0] != b"Z":
            rows += [results.row(message[1])] if message[0] == b"D" else []
        if rows != [[b"t"]]:
            yield from self.transport.send(messages.TERMINATE)
            raise Unsuitable(complaint)

    def next_message(self) -> Generator[int, None, tuple[bytes, bytes]]:
        while not (message := self.transport.take()):
            if int.from_bytes(self.transport.input[1:5], "big") > MESSAGE_BYTES_MAX:
                raise WireError("the server does not speak the protocol of PostgreSQL: check the host and the port")
            yield POLLIN
            self.transport.receive()
        if message[0] != b"E":
            self.has_answer = True
            return message

        error = results.report(results.FATAL_ERROR, message[1])
        text = error.error_message.decode(errors="replace").rstrip()
        if error.fields.get(b"C") == STARTING_UP:
            raise Unsuitable(text)
        self.has_answer = True
        raise WireError(text) if self.login.is_accepted else Refusal(text)

    def record(self, error: Exception) -> None:
        name, address = self.server.name, self.address[0]
        place = f'"{name}"' if name == address else f'"{name}" ({address})'
        line = f"connection to server at {place}, port {self.server.port} failed: {reason(error)}"
        if line not in self.failures:
            self.failures.append(line)


def startup_parameters(values: dict[str, str]) -> dict[bytes, bytes]:
    found = {name: values.get(name, "") for name in ("user", "options", "replication", "client_encoding")}
    found["database"] = values["dbname"]
    found["application_name"] = values.get("application_name") or values.get("fallback_application_name", "")
    if found["client_encoding"] == "auto":
        found["client_encoding"] = "UTF8"
    for variable, name in SESSION_VARIABLES.items():
        if os.environ.get(variable, "default").lower() != "default":
            found[name] = os.environ[variable]
    return {to_bytes(name): to_bytes(value) for name, value in found.items() if value}


def reason(error: Exception) -> str:
    return getattr(error, "strerror", None) or str(error)
