"""A socket that never blocks, with its buffers. Steps that must wait are generators, which yield the event to wait for."""

import contextlib
import errno
import os
import select
import socket
import ssl
import struct
import time
from collections.abc import Generator
from select import POLLIN, POLLOUT
from typing import Any

from . import WireError, messages
from .trust import Trust

Socket = socket.socket
Steps = Generator[int, None, None]

HEADER = struct.Struct("!ci")
READ_BYTES = 64 * 1024
WRITE_BYTES = 64 * 1024
WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
CLOSED = "server closed the connection unexpectedly"


class Transport:
    def __init__(self) -> None:
        self.socket: Socket | None = None
        self.input = bytearray()
        self.output = bytearray()
        self.is_encrypted = False

    def connect(self, family: int, address: tuple[Any, ...]) -> Steps:
        self.close()
        self.socket = socket.socket(family, socket.SOCK_STREAM)
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        code = self.socket.connect_ex(address)
        if code in (0, errno.EINPROGRESS):
            yield POLLOUT
            while not self.wait(POLLOUT, 0):
                yield POLLOUT
            code = self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if code == errno.EACCES:
            raise WireError("the service may not connect to this address: allow it with --egress")
        if code:
            raise OSError(code, os.strerror(code))

    def request_tls(self) -> Generator[int, None, bool]:
        """Returns whether the server offers TLS."""
        yield from self.send(messages.TLS_REQUEST)
        while not self.input:
            yield POLLIN
            self.receive()

        # Further bytes would later pass for encrypted ones.
        answer, self.input = bytes(self.input), bytearray()
        if answer not in (b"S", b"N"):
            raise WireError("received an invalid response to the request for SSL: check the host and the port")
        return answer == b"S"

    def start_tls(self, name: str, trusted: Trust | None) -> Steps:
        context = ssl.create_default_context()
        with trusted.applied() if trusted else contextlib.nullcontext():
            self.socket = secure = context.wrap_socket(self.open(), server_hostname=name, do_handshake_on_connect=False)

        while not self.is_encrypted:
            try:
                secure.do_handshake()
                self.is_encrypted = True
            except ssl.SSLWantReadError:
                yield POLLIN
            except ssl.SSLWantWriteError:
                yield POLLOUT

    def send(self, data: bytes) -> Steps:
        self.output += data
        while not self.flush():
            yield POLLOUT

    def flush(self) -> bool:
        """Returns whether nothing is left to send."""
        connection = self.open()
        try:
            while self.output:
                del self.output[: connection.send(self.output[:WRITE_BYTES])]
        except WOULD_BLOCK:
            return False
        except OSError:
            # The server can have sent its reason. `receive` reads that, and then reports the end.
            self.output.clear()
        return True

    def receive(self) -> None:
        try:
            data = self.open().recv(READ_BYTES)
        except WOULD_BLOCK:
            return
        except OSError as error:
            raise WireError(f"{CLOSED}: {error.strerror or error}") from None
        if not data:
            raise WireError(CLOSED)
        self.input += data

    def take(self) -> tuple[bytes, bytes] | None:
        """Returns the kind and the body of the next message, if it is complete."""
        data = self.input
        if len(data) < HEADER.size:
            return None
        kind, length = HEADER.unpack_from(data)
        if length < 4:
            raise WireError("lost synchronization with server")
        if len(data) <= length:
            return None

        body = bytes(data[HEADER.size : length + 1])
        del data[: length + 1]
        return kind, body

    def wait(self, events: int, seconds: float | None = None) -> bool:
        poller = select.poll()
        poller.register(self.open(), events)
        return bool(poller.poll(None if seconds is None else max(0, seconds) * 1000))

    def run(self, steps: Steps, timeout: float | None) -> None:
        """Blocks until the steps have ended. The timeout in seconds begins again with each new socket."""
        timed, deadline = None, 0.0
        try:
            event = next(steps)
            while True:
                if timeout and timed != self.open().fileno():
                    timed, deadline = self.open().fileno(), time.monotonic() + timeout
                if self.wait(event, deadline - time.monotonic() if timeout else None):
                    event = next(steps)
                else:
                    timed, event = None, steps.throw(TimeoutError("timeout expired"))
        except StopIteration:
            return

    def open(self) -> Socket:
        if self.socket is None:
            raise WireError("no connection to the server")
        return self.socket

    def close(self) -> None:
        connection, self.socket = self.socket, None
        self.input.clear()
        self.output.clear()
        self.is_encrypted = False
        if connection is not None:
            connection.close()
