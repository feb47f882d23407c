"""A TCP port on which a program accepts connections. It owns the resources of WASI.

A socket of WASI has one address family, so the address `::` takes two of them.
"""

import socket
from select import POLLIN
from typing import Any

from componentize_py_types import Err
from wit_world.imports import instance_network, network, tcp_create_socket

from . import lifecycle, names
from .polling import drop

BACKLOG = 1024


class Listener:
    def __init__(self, host: str, port: int) -> None:
        self.port = port
        # Each socket with its pollable.
        self.sockets: list[tuple[Any, Any]] = []
        self.is_listening = False
        self.accepted: Any = None
        self.error: OSError | None = None

        if host != "::":
            self.bind(host)
            return

        self.bind("0.0.0.0")
        try:
            self.bind("::")
        except OSError:
            # The networks of a cluster use IPv4.
            return

    @property
    def is_quiet(self) -> bool:
        return self.accepted is None and self.error is None

    def bind(self, host: str) -> None:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        kind = network.IpAddressFamily.IPV6 if ":" in host else network.IpAddressFamily.IPV4
        resource = pollable = None
        try:
            resource = tcp_create_socket.create_tcp_socket(kind)
            pollable = resource.subscribe()
            with instance_network.instance_network() as handle:
                resource.start_bind(handle, names.to_wasi(family, (host, self.port)))
            finish(resource.finish_bind, pollable)
            self.port = self.port or resource.local_address().value.port
        except Err as error:
            drop(pollable, resource)
            raise names.socket_error(error.value) from None
        self.sockets.append((resource, pollable))

    def listen(self) -> None:
        if self.is_listening:
            return
        try:
            for resource, pollable in self.sockets:
                resource.set_listen_backlog_size(BACKLOG)
                resource.start_listen()
                finish(resource.finish_listen, pollable)
        except Err as error:
            raise names.socket_error(error.value) from None

        self.is_listening = True
        lifecycle.ready()

    def ready(self, events: int) -> int:
        for resource, pollable in self.sockets:
            if self.is_quiet and pollable.ready():
                try:
                    self.accepted = resource.accept()
                except Err as error:
                    if error.value != network.ErrorCode.WOULD_BLOCK:
                        self.error = names.socket_error(error.value)
        return 0 if self.is_quiet else events & POLLIN

    def pollables(self, events: int) -> list[Any]:
        return [pollable for _, pollable in self.sockets] if events & POLLIN else []

    def take(self) -> Any:
        """Returns a socket and its two streams. Call it only if the listener is ready."""
        accepted, error = self.accepted, self.error
        self.accepted = self.error = None
        if error:
            raise error
        return accepted

    def close(self) -> None:
        drop(*reversed(self.accepted or ()))
        for resource, pollable in self.sockets:
            drop(pollable, resource)
        self.accepted, self.sockets = None, []


def finish(operation: Any, pollable: Any) -> None:
    while True:
        try:
            operation()
        except Err as error:
            if error.value != network.ErrorCode.WOULD_BLOCK:
                raise
            pollable.block()
        else:
            return
