"""The server side of WSGI (PEP 3333)."""

import functools
import io
import sys
from collections.abc import Callable, Iterator
from select import POLLIN
from typing import Any
from urllib.parse import unquote

from .exchange import Exchange

BUFFER_BYTES = 16 * 1024
CONSTANTS = {
    "SCRIPT_NAME": "",
    "SERVER_PROTOCOL": "HTTP/1.1",
    "SERVER_SOFTWARE": "minicloud",
    "wsgi.version": (1, 0),
    "wsgi.multithread": False,
    "wsgi.multiprocess": True,
    "wsgi.run_once": False,
    # Allows frameworks to read a body that has no Content-Length.
    "wsgi.input_terminated": True,
}
BINARY_TYPES = (bytes, bytearray, memoryview)
UNPREFIXED = {"content-type": "CONTENT_TYPE", "content-length": "CONTENT_LENGTH"}


class Server:
    def __init__(self, application: Callable[..., Any]) -> None:
        self.application = application

    def handle(self, exchange: Exchange) -> None:
        response = Response(exchange)
        chunks = self.application(environ_of(exchange), response.start)
        try:
            for chunk in chunks:
                if chunk:
                    response.write(chunk)
                if not exchange.has_body:
                    break
            response.send_head()
            exchange.finish()
        finally:
            if hasattr(chunks, "close"):
                chunks.close()


class Response:
    """Holds the head back until the first data, because an application can replace it after an error."""

    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange
        self.head: tuple[int, list[tuple[str, bytes]]] | None = None

    def start(self, status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], None]:
        if exc_info and self.exchange.has_started:
            raise exc_info[1].with_traceback(exc_info[2])
        if self.head and not exc_info:
            raise RuntimeError("the application has called start_response twice")

        self.head = int(status[:3]), [(name, value.encode("latin-1").strip(b" \t")) for name, value in headers]
        return self.write

    def send_head(self) -> None:
        if self.head is None:
            raise RuntimeError("the application has not called start_response")
        if not self.exchange.has_started:
            self.exchange.start(*self.head)

    def write(self, data: bytes) -> None:
        if not isinstance(data, BINARY_TYPES):
            raise TypeError(f"the body of a response must consist of bytes, not of {type(data).__name__}")
        self.send_head()
        self.exchange.write_all(bytes(data))


class Input:
    """Creates its buffer only when the application reads, because most requests have no body."""

    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange

    @functools.cached_property
    def reader(self) -> io.BufferedReader:
        return io.BufferedReader(Body(self.exchange), BUFFER_BYTES)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self.reader, name)

    def __iter__(self) -> Iterator[bytes]:
        return self.reader


class Body(io.RawIOBase):
    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while (data := self.exchange.read(len(buffer))) == b"" and len(buffer):
            self.exchange.block(POLLIN)
        if not data:
            return 0
        buffer[: len(data)] = data
        return len(data)


def environ_of(exchange: Exchange) -> dict[str, Any]:
    environ: dict[str, Any] = CONSTANTS.copy()
    for name, value in exchange.headers:
        # `X_Forwarded_For` would get the same key as `X-Forwarded-For`, so a client could forge that header.
        if "_" in name:
            continue
        key = UNPREFIXED.get(name) or "HTTP_" + name.upper().replace("-", "_")
        text = value.decode("latin-1")
        environ[key] = environ[key] + ("; " if name == "cookie" else ",") + text if key in environ else text

    # The node has appended the address of its peer. Behind another proxy, ProxyFix would take that for the client.
    if "," in (forwarded := environ.get("HTTP_X_FORWARDED_FOR", "")):
        environ["HTTP_X_FORWARDED_FOR"] = forwarded.rpartition(",")[0]

    # WSGI passes the bytes of the target as Latin-1 text.
    path, query = exchange.path.encode().decode("latin-1"), exchange.query.encode().decode("latin-1")
    host, port = exchange.server()
    environ["REQUEST_METHOD"] = exchange.method
    environ["PATH_INFO"] = unquote(path, "latin-1")
    environ["QUERY_STRING"] = query
    environ["RAW_URI"] = environ["REQUEST_URI"] = f"{path}?{query}" if query else path
    environ["HTTP_HOST"] = exchange.authority or host
    environ["SERVER_NAME"] = host
    environ["SERVER_PORT"] = str(port)
    environ["REMOTE_ADDR"] = exchange.client()
    environ["wsgi.url_scheme"] = exchange.scheme
    environ["wsgi.input"] = Input(exchange)
    environ["wsgi.errors"] = sys.stderr
    return environ
