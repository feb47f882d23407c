"""The module `ssl` for clients, on `wasi:tls`.

The node does the handshake. It always checks the certificate and the name, and it reveals nothing about the session.
`tls_policy` has the settings that make a handshake stricter.

`asyncio` and AnyIO expect an `SSLObject` to encrypt between two buffers, but `wasi:tls` works only on a connection.
So the object writes a random token in place of its handshake. The socket that is asked to send the token starts TLS
instead, and receives the token when it is done. From then on, the object passes data through unchanged. It never does
that unless a socket has completed the handshake.
"""

import ipaddress
import os
from contextlib import AbstractContextManager
from select import POLLOUT
from typing import Any, Self

from . import tcp, tls_constants, tls_errors, tls_policy
from .tls_constants import Options, Protocol, Purpose, TLSVersion, VerifyFlags, VerifyMode
from .tls_errors import SSLEOFError, SSLError, SSLWantReadError

globals().update(tls_constants.exported())
globals().update({name: value for name, value in vars(tls_errors).items() if name.startswith("SSL")})
CertificateError = tls_errors.SSLCertVerificationError


class SSLContext:
    minimum_version = TLSVersion.TLSv1_2
    maximum_version = TLSVersion.MAXIMUM_SUPPORTED
    options = Options.OP_ALL
    verify_flags = VerifyFlags.VERIFY_DEFAULT
    verify_mode = VerifyMode.CERT_REQUIRED
    check_hostname = True
    hostname_checks_common_name = True
    post_handshake_auth = False
    keylog_filename = None
    _policy: tls_policy.Policy

    def __new__(cls, *arguments: object, **options: object) -> Self:
        # The constructor of a subclass need not call that of this class.
        context = super().__new__(cls)
        context._policy = tls_policy.Policy()
        return context

    def __init__(self, protocol: int = Protocol.PROTOCOL_TLS_CLIENT) -> None:
        self.protocol = protocol

    def load_verify_locations(self, cafile: Any = None, capath: Any = None, cadata: Any = None) -> None:
        self._policy.add(cafile, capath, cadata)

    def load_default_certs(self, purpose: Purpose = Purpose.SERVER_AUTH) -> None:
        self._policy.add_defaults()

    set_default_verify_paths = load_default_certs

    def set_ciphers(self, ciphers: str) -> None:
        self._policy.set_ciphers(ciphers)

    def set_ecdh_curve(self, name: str) -> None:
        self._policy.unsupported["ecdh_curve"] = "the node chooses the curve"

    def set_alpn_protocols(self, protocols: object) -> None:
        """The node offers none, so `selected_alpn_protocol` returns None."""

    def load_cert_chain(self, *arguments: object, **options: object) -> None:
        raise SSLError(1, "client certificates are not supported: log in with a password or a token")

    def wrap_socket(
        self,
        sock: tcp.Socket,
        server_side: bool = False,
        do_handshake_on_connect: bool = True,
        suppress_ragged_eofs: bool = True,
        server_hostname: str | bytes | None = None,
        session: None = None,
    ) -> "SSLSocket":
        if not isinstance(sock, tcp.Socket):
            raise NotImplementedError("only stream sockets are supported")

        name = server_name(server_side, server_hostname)
        try:
            self._policy.check(self)
        except OSError:
            # As after a failed handshake. A server would otherwise wait for one.
            sock.close()
            raise

        secure: SSLSocket = SSLSocket(sock.family)
        secure.context, secure.server_hostname = self, name
        secure.adopt(sock)

        # The handshake always begins at once, so that no data can leave without TLS.
        if secure._open().socket is not None:
            secure.start(should_wait=do_handshake_on_connect)
        return secure

    def wrap_bio(
        self,
        incoming: "MemoryBIO",
        outgoing: "MemoryBIO",
        server_side: bool = False,
        server_hostname: str | bytes | None = None,
        session: None = None,
    ) -> "SSLObject":
        self._policy.check(self)
        secure = SSLObject(incoming, outgoing)
        secure.context, secure.server_hostname = self, server_name(server_side, server_hostname)
        return secure


class Session:
    """What `SSLSocket` and `SSLObject` report about their connection."""

    context: SSLContext
    server_hostname: str
    server_side = False
    session = None
    session_reused = False

    def _trusting(self) -> AbstractContextManager[None]:
        return tls_policy.trusting(self.context._policy.own_authorities(self.context))

    def getpeercert(self, binary_form: bool = False) -> dict[str, Any] | None:
        """Returns the only fact that is known about the certificate: it is valid for the name of the server."""
        if binary_form:
            return None
        try:
            return {"subjectAltName": (("IP Address", str(ipaddress.ip_address(self.server_hostname))),)}
        except ValueError:
            return {"subjectAltName": (("DNS", self.server_hostname),)}

    def _unknown(self, *arguments: object) -> None:
        return None

    cipher = compression = get_channel_binding = shared_ciphers = version = _unknown
    selected_alpn_protocol = selected_npn_protocol = _unknown


class SSLSocket(Session, tcp.Socket):
    _sslobj = property(lambda self: self)

    def adopt(self, plain: tcp.Socket) -> None:
        """Takes over the connection of a socket, and leaves that socket closed."""
        self._channel, plain._channel = plain._open(), self._channel
        self._timeout, self._local = plain._timeout, plain._local
        plain._real_close()

    def start(self, *, should_wait: bool) -> None:
        try:
            with self._trusting():
                self._open().start_tls(self.server_hostname)
            if should_wait:
                self.do_handshake()
        except OSError:
            self.close()
            raise

    def connect(self, address: tuple[Any, ...]) -> None:
        if self._timeout == 0:
            raise ValueError("connect a non-blocking socket before you wrap it")
        try:
            super().connect(address)
        except OSError:
            self.close()
            raise
        self.start(should_wait=True)

    def do_handshake(self) -> None:
        if error := self._wait(POLLOUT, self._timeout).error:
            raise error

    def pending(self) -> int:
        return len(self._open().received)

    def read(self, size: int = 1024, buffer: Any = None) -> bytes | int:
        return self.recv(size) if buffer is None else self.recv_into(buffer, size)

    def write(self, data: Any) -> int:
        return self.send(data)

    def unwrap(self) -> tcp.Socket:
        raise SSLError(1, "a connection cannot continue without TLS: close it instead")

    def _wait(self, event: int, timeout: float | None) -> Any:
        try:
            return super()._wait(event, timeout)
        except BlockingIOError:
            if event == POLLOUT:
                raise tls_errors.SSLWantWriteError(3, "The operation did not complete (write)") from None
            raise want_read() from None


class MemoryBIO:
    def __init__(self) -> None:
        self._data = bytearray()
        self._has_ended = False

    @property
    def pending(self) -> int:
        return len(self._data)

    @property
    def eof(self) -> bool:
        return self._has_ended and not self._data

    def read(self, size: int = -1) -> bytes:
        data = bytes(self._data if size < 0 else self._data[:size])
        del self._data[: len(data)]
        return data

    def write(self, data: Any) -> int:
        self._data += data
        return memoryview(data).nbytes

    def write_eof(self) -> None:
        self._has_ended = True


class SSLObject(Session):
    def __init__(self, incoming: MemoryBIO, outgoing: MemoryBIO) -> None:
        self._incoming, self._outgoing = incoming, outgoing
        self._token = os.urandom(tcp.TOKEN_BYTES)
        self._upgrade: tcp.Upgrade | None = None
        self._is_secure = False

    def do_handshake(self) -> None:
        if self._is_secure:
            return
        if self._upgrade is None:
            self._upgrade = tcp.upgrades[self._token] = tcp.Upgrade(self.server_hostname, self._trusting)
            self._outgoing.write(self._token)

        if self._incoming.eof:
            raise SSLEOFError(8, "the connection has ended during the TLS handshake")
        if not self._incoming.pending:
            raise want_read()

        channel = self._upgrade.channel
        if channel is None or self._incoming.read(tcp.TOKEN_BYTES) != self._token:
            raise SSLError(1, "TLS works only directly on a TCP socket, and before the server sends data")
        if channel.tls_error:
            raise channel.tls_error
        self._is_secure = True

    def pending(self) -> int:
        return self._incoming.pending if self._is_secure else 0

    def read(self, size: int = 1024, buffer: Any = None) -> bytes | int:
        self.do_handshake()
        if not self._incoming.pending and not self._incoming.eof:
            raise want_read()
        if buffer is None:
            return self._incoming.read(size)

        view = memoryview(buffer).cast("B")
        data = self._incoming.read(min(size, len(view)) if size > 0 else len(view))
        view[: len(data)] = data
        return len(data)

    def write(self, data: Any) -> int:
        self.do_handshake()
        return self._outgoing.write(data)

    def unwrap(self) -> None:
        """Does nothing: TLS ends when the socket is closed."""


def create_default_context(
    purpose: Purpose = Purpose.SERVER_AUTH, *, cafile: Any = None, capath: Any = None, cadata: Any = None, **_: object
) -> SSLContext:
    context = SSLContext()
    if cafile or capath or cadata:
        context.load_verify_locations(cafile or None, capath or None, cadata or None)
    else:
        context.load_default_certs()
    return context


_create_default_https_context = _create_stdlib_context = _create_unverified_context = create_default_context


def server_name(server_side: bool, name: str | bytes | None) -> str:
    if server_side:
        raise SSLError(1, "TLS servers are not supported: give the service a route")
    if not name:
        raise ValueError("server_hostname is required, because the node checks every certificate")
    return (name if isinstance(name, bytes) else name.encode("idna")).decode("ascii")


def want_read() -> SSLWantReadError:
    return SSLWantReadError(2, "The operation did not complete (read)")
