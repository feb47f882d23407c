"""Replaces `socket.socket` for TCP.

`wasi:tls` needs the streams of a connection, and the C library does not give them out. UDP stays with the C library.
"""

import errno
import socket
import time
import weakref
from collections.abc import Callable
from contextlib import AbstractContextManager
from select import POLLIN, POLLOUT
from typing import TYPE_CHECKING, Any

from componentize_py_types import Err

from . import names, pair, polling
from .channel import Channel
from .listener import Listener
from .names import os_error

if TYPE_CHECKING:
    # The methods below accept fewer forms of their arguments than the type hints of the standard class.
    NativeSocket: Any
else:
    NativeSocket = socket.socket

# Libraries expect these names, and the C library lacks some of them. The numbers are those of Linux.
CONSTANTS = {"SO_KEEPALIVE": 9, "SO_ERROR": 4, "SO_REUSEADDR": 2, "SOL_TCP": 6, "TCP_NODELAY": 1, "MSG_PEEK": 2}
CONSTANTS |= {"AI_NUMERICHOST": 4, "EAI_NONAME": -2, "EAI_AGAIN": -3, "AI_PASSIVE": 1, "SOMAXCONN": 128}
CONSTANTS |= {"SO_REUSEPORT": 15, "IPPROTO_IPV6": 41, "IPV6_V6ONLY": 26}
TOKEN_BYTES = 32


class Upgrade:
    """The request of an `ssl.SSLObject` to start TLS on whichever socket sends its token."""

    def __init__(self, server_name: str, trusting: Callable[[], AbstractContextManager[None]]) -> None:
        self.trusting = trusting
        self.server_name = server_name
        self.channel: Channel | None = None


upgrades: weakref.WeakValueDictionary[bytes, Upgrade] = weakref.WeakValueDictionary()


class Socket(NativeSocket):  # type: ignore[misc]
    _channel: Channel | None = None
    _listener: Listener | None = None
    _is_inheritable = False

    def __new__(cls, family: int = -1, type: int = -1, proto: int = -1, fileno: int | None = None) -> Any:
        if fileno is None and type in (-1, socket.SOCK_STREAM) and family in (-1, socket.AF_INET, socket.AF_INET6):
            return super().__new__(cls)
        return NativeSocket(family, type, proto, fileno)

    def __init__(self, family: int = -1, type: int = -1, proto: int = -1, fileno: None = None) -> None:
        self._family = socket.AddressFamily(socket.AF_INET if family == -1 else family)
        self._timeout = socket.getdefaulttimeout()
        self._options: dict[tuple[int, int], Any] = {}
        self._local: Any = None
        self._io_refs = 0
        self._closed = False
        self._channel = Channel()

    family = property(lambda self: self._family)
    type = property(lambda self: socket.SOCK_STREAM)
    proto = property(lambda self: socket.IPPROTO_TCP)
    timeout = property(lambda self: self._timeout)

    def fileno(self) -> int:
        return self._channel.number if self._channel else -1

    def settimeout(self, seconds: float | None) -> None:
        if seconds is not None and seconds < 0:
            raise ValueError("Timeout value out of range")
        self._timeout = None if seconds is None else float(seconds)

    def gettimeout(self) -> float | None:
        return self._timeout

    def setblocking(self, flag: bool) -> None:
        self._timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return self._timeout != 0

    def setsockopt(self, level: int, option: int, value: Any, *_: int) -> None:
        """Only records the option. The node chooses the settings of the real connection."""
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int, *_: int) -> Any:
        if (level, option) == (socket.SOL_SOCKET, socket.SO_ERROR):
            error = self._open().error
            return error.errno if error else 0
        if (level, option) == (socket.SOL_SOCKET, socket.SO_TYPE):
            return socket.SOCK_STREAM
        return self._options.get((level, option), 0)

    def bind(self, address: tuple[Any, ...]) -> None:
        self._local = names.to_wasi(self._family, address)

    def listen(self, backlog: int = 0) -> None:
        self._bound().listen()
        polling.sources[self.fileno()] = self._bound()

    def accept(self) -> tuple["Socket", tuple[Any, ...]]:
        listener = self._listener
        if listener is None or not listener.is_listening:
            raise os_error(errno.EINVAL if self._channel else errno.EBADF)
        if not listener.ready(POLLIN):
            if self._timeout == 0:
                raise os_error(errno.EAGAIN)
            if not polling.wait({self.fileno(): POLLIN}, self._timeout):
                raise TimeoutError("timed out")

        accepted = Socket(self._family)
        channel = accepted._open()
        channel.socket, channel.input, channel.output = listener.take()
        channel.is_accepted = True
        try:
            return accepted, accepted.getpeername()
        except OSError:
            accepted.close()
            raise os_error(errno.ECONNABORTED) from None

    def set_inheritable(self, inheritable: bool) -> None:
        self._is_inheritable = inheritable

    def get_inheritable(self) -> bool:
        return self._is_inheritable

    def connect(self, address: tuple[Any, ...]) -> None:
        if self._listener and self._listener.is_listening:
            raise os_error(errno.EISCONN)
        self._unbind()
        self._open().connect(self._family, self._local, names.to_wasi(self._family, address))
        if self._timeout == 0:
            raise os_error(errno.EINPROGRESS)
        if error := self._wait(POLLOUT, self._timeout).error:
            raise error

    def connect_ex(self, address: tuple[Any, ...]) -> int:
        try:
            self.connect(address)
        except socket.gaierror:
            raise
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    def getsockname(self) -> tuple[Any, ...]:
        if self._open().socket is None:
            # The node chooses the port when it binds the socket.
            if self._local is not None and self._local.value.port == 0:
                self._bound()
            return names.from_wasi(self._local or names.to_wasi(self._family, ("", 0)))
        return self._address("local_address")

    def getpeername(self) -> tuple[Any, ...]:
        return self._address("remote_address")

    def recv(self, size: int, flags: int = 0) -> bytes:
        if size < 0:
            raise ValueError("negative buffersize in recv")
        return self._wait(POLLIN, self._timeout).take(size, flags) if size else b""

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        view = memoryview(buffer).cast("B")
        data = self.recv(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def send(self, data: Any, flags: int = 0) -> int:
        return self._send(memoryview(data).cast("B"), self._timeout)

    def sendall(self, data: Any, flags: int = 0) -> None:
        view = memoryview(data).cast("B")
        start, timeout = time.monotonic(), self._timeout
        while view:
            remaining = timeout and max(1e-9, start + timeout - time.monotonic())
            view = view[self._send(view, remaining) :]

    def shutdown(self, how: int) -> None:
        self._open().shutdown(how)

    def _real_close(self) -> None:
        self._unbind()
        channel, self._channel = self._channel, None
        if channel:
            channel.close()

    __del__ = _real_close

    def _bound(self) -> Listener:
        if self._open().socket is not None:
            raise os_error(errno.EINVAL)
        if self._listener is None:
            address = names.from_wasi(self._local or names.to_wasi(self._family, ("", 0)))
            self._listener = Listener(address[0], address[1])
            self._local = names.to_wasi(self._family, (address[0], self._listener.port))
        return self._listener

    def _unbind(self) -> None:
        listener, self._listener = self._listener, None
        if listener:
            listener.close()

    def _send(self, data: memoryview, timeout: float | None) -> int:
        if len(data) == TOKEN_BYTES and (upgrade := upgrades.pop(bytes(data), None)):
            with upgrade.trusting():
                self._open().start_tls(upgrade.server_name, notice=bytes(data))
            upgrade.channel = self._channel
            return TOKEN_BYTES
        return self._wait(POLLOUT, timeout).put(data)

    def _wait(self, event: int, timeout: float | None) -> Channel:
        channel = self._open()
        if not channel.ready(event):
            if timeout == 0:
                raise os_error(errno.EAGAIN)
            if not polling.wait({channel.number: event}, timeout):
                raise TimeoutError("timed out")
        return channel

    def _address(self, method: str) -> tuple[Any, ...]:
        if (resource := self._open().socket) is None:
            raise os_error(errno.ENOTCONN)
        try:
            return names.from_wasi(getattr(resource, method)())
        except Err as error:
            raise names.socket_error(error.value) from None

    def _open(self) -> Channel:
        if self._channel is None:
            raise os_error(errno.EBADF)
        return self._channel


def socketpair(family: int | None = None, type: int = socket.SOCK_STREAM, proto: int = 0) -> tuple[Socket, Socket]:
    if type != socket.SOCK_STREAM:
        raise os_error(errno.ENOTSUP)

    sockets = Socket(), Socket()
    for owner, end in zip(sockets, pair.make(), strict=True):
        owner._real_close()
        owner._channel = end
    return sockets


def install() -> None:
    for name, value in CONSTANTS.items():
        vars(socket).setdefault(name, value)
    vars(socket).update(socket=Socket, socketpair=socketpair)
