"""The access log of Gunicorn, with the fields of its setting `access_log_format`."""

import base64
import logging
import os
import re
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

FORMAT = '%(h)s %(l)s %(u)s %(t)s "%(r)s" %(s)s %(b)s "%(f)s" "%(a)s"'
CONTROL = re.compile(r"[\x00-\x1f\x7f]")
VARIABLES = {"h": "REMOTE_ADDR", "m": "REQUEST_METHOD", "U": "PATH_INFO", "q": "QUERY_STRING", "H": "SERVER_PROTOCOL"}
VARIABLES |= {"f": "HTTP_REFERER", "a": "HTTP_USER_AGENT"}


def logged(application: Callable[..., Any], pattern: str) -> Callable[..., Any]:
    log = logging.getLogger("gunicorn.access")

    def call(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
        entry = Entry(environ, start_response, lambda: log.info("%s", pattern % entry))
        return entry.run(application)

    return call


class Entry:
    """The body of a response, which writes the line when it is closed. The pattern takes its fields from it."""

    def __init__(self, environ: dict[str, Any], start_response: Any, finish: Callable[[], None]) -> None:
        self.environ, self.start_response, self.finish = environ, start_response, finish
        self.started = time.monotonic()
        self.status, self.size = "500", 0
        self.headers: list[tuple[str, str]] = []
        self.chunks: Iterable[bytes] = ()

    def run(self, application: Callable[..., Any]) -> Iterable[bytes]:
        try:
            self.chunks = application(self.environ, self.start)
        except Exception:
            self.close()
            raise
        return self

    def start(self, status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], None]:
        write = self.start_response(status, headers, exc_info)
        self.status, self.headers = status[:3], headers
        return lambda data: write(self.count(data))

    def count(self, data: bytes) -> bytes:
        self.size += len(data) if data and self.environ["REQUEST_METHOD"] != "HEAD" else 0
        return data

    def __iter__(self) -> Iterator[bytes]:
        return map(self.count, self.chunks)

    def close(self) -> None:
        try:
            if hasattr(self.chunks, "close"):
                self.chunks.close()
        finally:
            self.finish()

    def __getitem__(self, key: str) -> object:
        value = self.field(key)
        if isinstance(value, str):
            # A client must not be able to end a field or the line.
            return CONTROL.sub(lambda match: f"\\x{ord(match[0]):02x}", value.replace('"', '\\"'))
        return "-" if value is None else value

    def field(self, key: str) -> object:
        environ, seconds = self.environ, time.monotonic() - self.started
        if named := re.fullmatch(r"\{(.*)\}([ioe])", key):
            name = named[1].lower()
            if named[2] == "o":
                return next((value for other, value in self.headers if other.lower() == name), None)
            wanted = (name,) if named[2] == "e" else (f"http_{name}".replace("-", "_"), name.replace("-", "_"))
            return next((value for other, value in environ.items() if other.lower() in wanted), None)

        fields: dict[str, Callable[[], object]] = {
            "r": lambda: f"{environ['REQUEST_METHOD']} {environ['RAW_URI']} {environ['SERVER_PROTOCOL']}",
            "u": lambda: user_of(environ.get("HTTP_AUTHORIZATION", "")),
            "t": lambda: time.strftime("[%d/%b/%Y:%H:%M:%S +0000]", time.gmtime()),
            "s": lambda: self.status,
            "b": lambda: str(self.size),
            "B": lambda: self.size,
            "T": lambda: int(seconds),
            "M": lambda: int(seconds * 1e3),
            "D": lambda: int(seconds * 1e6),
            "L": lambda: f"{seconds:.6f}",
            "p": lambda: f"<{os.getpid()}>",
        }
        return fields[key]() if key in fields else environ.get(VARIABLES.get(key, ""))


def user_of(authorization: str) -> str | None:
    scheme, _, value = authorization.partition(" ")
    try:
        return base64.b64decode(value).partition(b":")[0].decode() if scheme.lower() == "basic" else None
    except ValueError:
        return None
