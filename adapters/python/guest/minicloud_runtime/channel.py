"""One TCP connection, with or without TLS. It owns the resources of WASI, and only `close` blocks.

The table in `polling` keeps each channel alive until it is closed. The garbage collector would otherwise release its
resources in any order.
"""

import errno
import socket
import time
from select import POLLIN, POLLOUT
from typing import Any

from componentize_py_types import Err
from wit_world.imports import instance_network, network, streams, tcp, tcp_create_socket, wasi_tls_types

from . import polling
from .names import os_error, socket_error
from .polling import drop
from .tls_errors import SSLError, handshake_error

READ_BYTES = 64 * 1024
# How long `close` waits until the node has accepted the last data.
LINGER_SECONDS = 2.0
# A server does not wait for that. It keeps the connection for a slow client for this long.
SERVER_LINGER_SECONDS = 30.0


class Channel:
    def __init__(self) -> None:
        self.number = polling.register(self)
        self.socket: Any = None
        self.handshake: Any = None
        self.sessions: list[Any] = []
        self.input: Any = None
        self.output: Any = None
        # The pollables for POLLIN and POLLOUT, and the one for a connection or handshake in progress.
        self.waits: dict[int, Any] = {}
        self.progress: Any = None

        self.received = b""
        self.has_ended = False
        self.error: OSError | None = None
        self.tls_error: OSError | None = None
        self.server_name = ""
        self.notice = b""
        self.is_accepted = False

    @property
    def is_quiet(self) -> bool:
        return self.input is not None and not (self.received or self.has_ended or self.error)

    def connect(self, family: int, local: Any, remote: Any) -> None:
        if self.socket is not None:
            raise os_error(errno.EALREADY if self.progress else errno.EISCONN)

        kind = network.IpAddressFamily.IPV6 if family == socket.AF_INET6 else network.IpAddressFamily.IPV4
        try:
            self.socket = tcp_create_socket.create_tcp_socket(kind)
            self.progress = self.socket.subscribe()
            with instance_network.instance_network() as handle:
                if local is not None:
                    self.socket.start_bind(handle, local)
                    self.progress.block()
                    self.socket.finish_bind()
                self.socket.start_connect(handle, remote)
        except Err as error:
            self.end_progress(socket_error(error.value))
            raise socket_error(error.value) from None

        # The node begins to connect only when it is first asked for the result.
        self.advance()

    def start_tls(self, server_name: str, notice: bytes = b"") -> None:
        """Begins a handshake. When it has ended, `notice` appears as the first received data."""
        if self.input is None:
            raise self.error or os_error(errno.ENOTCONN)
        if self.received:
            raise SSLError(1, "the server has sent data before the TLS handshake")

        drop(*self.waits.values())
        self.waits.clear()
        handshake = wasi_tls_types.ClientHandshake(server_name, self.input, self.output)
        self.input = self.output = None
        self.handshake = wasi_tls_types.ClientHandshake.finish(handshake)
        self.progress = self.handshake.subscribe()
        self.server_name, self.notice = server_name, notice

    def ready(self, events: int) -> int:
        if self.progress is not None:
            self.advance()
            if self.progress is not None:
                return 0
        if self.error or self.input is None:
            return events & (POLLIN | POLLOUT)

        readable = events & POLLIN and self.fill()
        writable = events & POLLOUT and self.capacity() != 0
        return (POLLIN if readable else 0) | (POLLOUT if writable else 0)

    def pollables(self, events: int) -> list[Any]:
        if self.progress is not None:
            return [self.progress]

        for event, stream in ((POLLIN, self.input), (POLLOUT, self.output)):
            if events & event and event not in self.waits:
                self.waits[event] = stream.subscribe()
        return [pollable for event, pollable in self.waits.items() if events & event]

    def advance(self) -> None:
        if self.handshake is None:
            try:
                self.input, self.output = self.socket.finish_connect()
                self.end_progress(None)
            except Err as error:
                # The bindings leave a cycle, which would keep the socket open after its last reference has gone.
                error.with_traceback(None)
                if error.value != network.ErrorCode.WOULD_BLOCK:
                    self.end_progress(socket_error(error.value))
            return

        outcome = self.handshake.get()
        if outcome is None:
            return
        if isinstance(outcome.value, Err):
            self.tls_error = handshake_error(self.server_name, outcome.value.value.to_debug_string())
        else:
            session, self.input, self.output = outcome.value.value
            self.sessions.append(session)
        self.received = self.notice
        self.end_progress(self.tls_error)

    def end_progress(self, error: OSError | None) -> None:
        drop(self.progress, self.handshake)
        self.progress = self.handshake = None
        self.error = error

    def fill(self) -> bool:
        """Reads ahead, because a TLS stream can be ready and yet have no data. Returns whether `take` has an answer."""
        if not self.received and not self.has_ended:
            try:
                self.received = self.input.read(READ_BYTES)
            except Err as error:
                error.with_traceback(None)
                self.has_ended = True
                # Like the standard module `ssl`, accept a peer that closes without announcing it.
                failed = isinstance(error.value, streams.StreamError_LastOperationFailed)
                if failed and "close_notify" not in (reason := error.value.value.to_debug_string()):
                    self.error = ConnectionResetError(errno.ECONNRESET, reason)
        return bool(self.received) or self.has_ended

    def take(self, size: int, flags: int) -> bytes:
        """Returns received data. Call it only if the channel is ready for POLLIN."""
        if not self.received and (self.error or self.input is None):
            raise self.error or os_error(errno.ENOTCONN)

        data = self.received[:size]
        if not flags & socket.MSG_PEEK:
            self.received = self.received[size:]
        return data

    def capacity(self) -> int:
        """Returns the number of bytes that can be written now, or -1 if the stream is closed."""
        try:
            count = self.output.check_write()
            # A TLS stream learns that its last write has ended only when its pollable is asked.
            if count == 0 and self.pollables(POLLOUT)[0].ready():
                count = self.output.check_write()
            return int(count)
        except Err:
            return -1

    def put(self, data: memoryview) -> int:
        """Writes as much as fits. Call it only if the channel is ready for POLLOUT."""
        if self.error or self.output is None:
            raise self.error or os_error(errno.ENOTCONN)

        try:
            part = bytes(data[: self.output.check_write()])
            self.output.write(part)
            self.output.flush()
        except Err:
            raise os_error(errno.EPIPE) from None
        return len(part)

    def shutdown(self, how: int) -> None:
        if self.input is None:
            raise os_error(errno.ENOTCONN)
        if how != socket.SHUT_WR:
            self.has_ended = True
        if how == socket.SHUT_RD:
            return

        # The node sends pending data before it ends a connection without TLS.
        if not self.is_accepted:
            self.linger()
        if self.sessions:
            self.sessions[-1].close_output()
            return
        try:
            self.socket.shutdown(tcp.ShutdownType.SEND)
        except Err as error:
            raise socket_error(error.value) from None

    def linger(self) -> None:
        if self.output is not None and not self.ready(POLLOUT):
            polling.wait({self.number: POLLOUT}, LINGER_SECONDS)

    def close(self) -> None:
        if not self.is_accepted:
            self.linger()
            self.release()
            return

        deadline = time.monotonic() + SERVER_LINGER_SECONDS

        def release_when_sent() -> bool:
            is_done = self.capacity() != 0 or time.monotonic() > deadline
            if is_done:
                self.release()
            return is_done

        if not release_when_sent():
            polling.chores.append(release_when_sent)

    def release(self) -> None:
        del polling.sources[self.number]
        drop(self.progress, self.handshake, *self.waits.values(), self.input, self.output)
        drop(*reversed(self.sessions), self.socket)
        self.progress = self.input = self.output = self.socket = None
