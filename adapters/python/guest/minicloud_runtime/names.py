"""The look-up of host names and the conversion of addresses, on `wasi:sockets`."""

import _socket
import errno
import ipaddress
import os
import socket
from typing import Any

from componentize_py_types import Err
from wit_world.imports import instance_network, ip_name_lookup, network

ERRORS = {
    "ACCESS_DENIED": errno.EACCES,
    "ADDRESS_IN_USE": errno.EADDRINUSE,
    "ADDRESS_NOT_BINDABLE": errno.EADDRNOTAVAIL,
    "CONNECTION_ABORTED": errno.ECONNABORTED,
    "CONNECTION_REFUSED": errno.ECONNREFUSED,
    "CONNECTION_RESET": errno.ECONNRESET,
    "INVALID_ARGUMENT": errno.EINVAL,
    "INVALID_STATE": errno.ENOTCONN,
    "NEW_SOCKET_LIMIT": errno.EMFILE,
    "NOT_SUPPORTED": errno.ENOTSUP,
    "OUT_OF_MEMORY": errno.ENOMEM,
    "REMOTE_UNREACHABLE": errno.EHOSTUNREACH,
    "TIMEOUT": errno.ETIMEDOUT,
}


def install() -> None:
    for module in (_socket, socket):
        vars(module).update(gethostname=gethostname, gethostbyname=gethostbyname, gethostbyaddr=gethostbyaddr)
        vars(module).update(gethostbyname_ex=gethostbyname_ex)
    vars(_socket).update(getaddrinfo=getaddrinfo)


def gethostname() -> str:
    return os.environ.get("HOSTNAME", "localhost")


def gethostbyname(host: str) -> str:
    return str(getaddrinfo(host, 0, socket.AF_INET)[0][4][0])


def gethostbyname_ex(host: str) -> tuple[str, list[str], list[str]]:
    return host, [], [str(found[4][0]) for found in getaddrinfo(host, 0, socket.AF_INET)]


def gethostbyaddr(host: str) -> tuple[str, list[str], list[str]]:
    raise socket.herror(1, f"cannot find the name of {host}: WASI has no reverse look-up")


def getaddrinfo(
    host: str | bytes | None, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0
) -> list[tuple[int, int, int, str, tuple[Any, ...]]]:
    everywhere, loopback = ("::", "::1") if family == socket.AF_INET6 else ("0.0.0.0", "127.0.0.1")
    default = everywhere if flags & socket.AI_PASSIVE else loopback
    name = (host.decode() if isinstance(host, bytes) else host) or default
    service = port.decode() if isinstance(port, bytes) else port or 0
    number = socket.getservbyname(service) if isinstance(service, str) and not service.isdigit() else int(service)
    try:
        addresses = [str(ipaddress.ip_address(name))]
    except ValueError:
        addresses = [] if flags & socket.AI_NUMERICHOST else resolve(name)

    results: list[tuple[int, int, int, str, tuple[Any, ...]]] = []
    for address in addresses:
        found = socket.AF_INET6 if ":" in address else socket.AF_INET
        if family in (socket.AF_UNSPEC, found):
            target = (address, number, 0, 0) if ":" in address else (address, number)
            results.append((found, type or socket.SOCK_STREAM, proto, "", target))
    if not results:
        raise socket.gaierror(socket.EAI_NONAME, f"cannot resolve {name}: it has no suitable address")
    return results


def resolve(name: str) -> list[str]:
    addresses = []
    try:
        with (
            instance_network.instance_network() as handle,
            ip_name_lookup.resolve_addresses(handle, name) as stream,
            stream.subscribe() as pollable,
        ):
            pollable.block()
            while (address := stream.resolve_next_address()) is not None:
                addresses.append(format_host(address.value))
    except Err as error:
        reason = error.value.name
        code = socket.EAI_AGAIN if reason == "TEMPORARY_RESOLVER_FAILURE" else socket.EAI_NONAME
        raise socket.gaierror(code, f"cannot resolve {name}: {reason.lower().replace('_', ' ')}") from None
    return addresses


def format_host(parts: tuple[int, ...]) -> str:
    if len(parts) == 4:
        return ".".join(map(str, parts))
    return str(ipaddress.IPv6Address(":".join(f"{part:x}" for part in parts)))


def from_wasi(address: Any) -> tuple[Any, ...]:
    host, port = format_host(address.value.address), address.value.port
    return (host, port, 0, 0) if ":" in host else (host, port)


def to_wasi(family: int, address: tuple[Any, ...]) -> Any:
    if not 0 <= address[1] <= 65535:
        raise OverflowError("port must be 0-65535")

    host = address[0] or ("::" if family == socket.AF_INET6 else "0.0.0.0")
    packed = ipaddress.ip_address(getaddrinfo(host, 0, family)[0][4][0]).packed
    if family == socket.AF_INET:
        return network.IpSocketAddress_Ipv4(network.Ipv4SocketAddress(address[1], tuple(packed)))
    parts = tuple(int.from_bytes(packed[start : start + 2], "big") for start in range(0, 16, 2))
    return network.IpSocketAddress_Ipv6(network.Ipv6SocketAddress(address[1], 0, parts, 0))


def os_error(number: int) -> OSError:
    return OSError(number, os.strerror(number))


def socket_error(code: Any) -> OSError:
    return os_error(ERRORS.get(code.name, errno.EIO))
