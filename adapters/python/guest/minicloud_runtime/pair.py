"""The two ends of `socket.socketpair`, in memory. Event loops use such a pair to wake themselves."""

import errno
import socket
from select import POLLIN, POLLOUT
from typing import Any

from .channel import READ_BYTES, Channel
from .names import os_error


class End(Channel):
    other: "End"
    is_shut = False

    def ready(self, events: int) -> int:
        readable = self.received or self.other.is_shut
        writable = len(self.other.received) < READ_BYTES or self.other.has_ended
        return events & ((POLLIN if readable else 0) | (POLLOUT if writable else 0))

    def pollables(self, events: int) -> list[Any]:
        return []

    def take(self, size: int, flags: int) -> bytes:
        return super().take(size, flags) if self.received else b""

    def put(self, data: memoryview) -> int:
        if self.is_shut or self.other.has_ended:
            raise os_error(errno.EPIPE)
        part = bytes(data[:READ_BYTES])
        self.other.received += part
        return len(part)

    def shutdown(self, how: int) -> None:
        self.is_shut |= how != socket.SHUT_RD
        self.has_ended |= how != socket.SHUT_WR

    def close(self) -> None:
        self.shutdown(socket.SHUT_RDWR)
        self.release()


def make() -> tuple[End, End]:
    first, second = End(), End()
    first.other, second.other = second, first
    return first, second
