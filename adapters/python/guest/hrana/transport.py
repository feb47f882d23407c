"""Sends a POST request: with `wasi:http` in a task, where the node keeps the connections, and natively elsewhere."""

import http.client
import os
import re
import selectors
import sys
import time
from typing import Any
from urllib.parse import SplitResult

RESPONSE_BYTES_MAX = 64 * 1024 * 1024
READ_BYTES = 256 * 1024
TOO_LARGE = f"the response exceeds {RESPONSE_BYTES_MAX >> 20} MiB: select fewer rows"
# Servers close an idle connection after five seconds or more. A request is never repeated, so it must not meet that moment.
IDLE_SECONDS_MAX = 2.0

# The unused connections with the time of their last response, by process, scheme and server. Threads share the lists
# without a lock, because `append` and `pop` are atomic.
idle: dict[tuple[int, str, str], list[tuple[http.client.HTTPConnection, float]]] = {}


def post_natively(url: SplitResult, headers: dict[str, str], body: bytes, timeout: float) -> tuple[int, bytes]:
    kept = idle.setdefault((os.getpid(), url.scheme, url.netloc), [])
    kind = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    connection = take_open(kept, timeout) or kind(url.netloc, timeout=timeout)

    is_reusable = False
    try:
        connection.request("POST", url.path, body, headers)
        response = connection.getresponse()
        data = response.read(RESPONSE_BYTES_MAX + 1)
        is_reusable = response.isclosed() and not response.will_close
    except http.client.HTTPException as error:
        raise OSError(repr(error)) from error
    finally:
        if is_reusable:
            kept.append((connection, time.monotonic()))
        else:
            connection.close()

    if len(data) > RESPONSE_BYTES_MAX:
        raise OSError(TOO_LARGE)
    return response.status, data


def take_open(
    kept: list[tuple[http.client.HTTPConnection, float]], timeout: float
) -> http.client.HTTPConnection | None:
    while True:
        try:
            connection, since = kept.pop()
        except IndexError:
            return None

        # A connection that is readable without a request was closed by the server.
        with selectors.DefaultSelector() as selector:
            selector.register(connection.sock, selectors.EVENT_READ)
            is_closed = bool(selector.select(0))
        if not is_closed and time.monotonic() - since < IDLE_SECONDS_MAX:
            connection.sock.settimeout(timeout)
            return connection
        connection.close()


def post_by_node(url: SplitResult, headers: dict[str, str], body: bytes, timeout: float) -> tuple[int, bytes]:
    try:
        with send(url, headers, body, timeout) as future:
            with future.subscribe() as pollable:
                pollable.block()
            outcome = future.get().value
        if isinstance(outcome, Err):
            raise outcome

        with outcome.value as response, response.consume() as incoming, incoming.stream() as stream:
            return response.status(), read_all(stream)
    except Err as error:
        # `ErrorCode_ConnectionRefused` becomes "connection refused".
        words = re.findall("[A-Z][a-z]+", type(error.value).__name__.rpartition("_")[2])
        raise OSError(" ".join(words).lower().replace("dns error", "no such host") or "invalid URL") from None


def send(url: SplitResult, headers: dict[str, str], body: bytes, timeout: float) -> Any:
    fields = [(name, value.encode()) for name, value in headers.items()] + [("content-length", b"%d" % len(body))]
    request = types.OutgoingRequest(types.Fields.from_list(fields))
    request.set_method(types.Method_Post())
    request.set_scheme(types.Scheme_Https() if url.scheme == "https" else types.Scheme_Http())
    request.set_authority(url.netloc)
    request.set_path_with_query(url.path)

    options = types.RequestOptions()
    for set_timeout in (options.set_connect_timeout, options.set_first_byte_timeout, options.set_between_bytes_timeout):
        set_timeout(int(timeout * 1e9))

    outgoing = request.body()
    future = outgoing_handler.handle(request, options)
    try:
        with outgoing.write() as stream:
            write_all(stream, body)
        types.OutgoingBody.finish(outgoing, None)
    except Err:
        # The response, or its absence, says why the server did not read the body.
        return future
    return future


def write_all(stream: Any, data: bytes) -> None:
    offset = 0
    while offset < len(data):
        if size := stream.check_write():
            stream.write(data[offset : offset + size])
            offset += size
        else:
            with stream.subscribe() as pollable:
                pollable.block()


def read_all(stream: Any) -> bytes:
    data = bytearray()
    try:
        while len(data) <= RESPONSE_BYTES_MAX:
            data += stream.blocking_read(READ_BYTES)
    except Err as error:
        if isinstance(error.value, streams.StreamError_Closed):
            return bytes(data)
        raise OSError(error.value.value.to_debug_string()) from None
    raise OSError(TOO_LARGE)


post = post_natively
IS_TASK = sys.platform == "wasi"
if IS_TASK:
    from componentize_py_types import Err
    from wit_world.imports import outgoing_handler, streams
    from wit_world.imports import wasi_http_types as types

    post = post_by_node
