"""The limits with which a WSGI server rejects a request before the application sees it. 0 means no limit."""

import io
from collections.abc import Callable
from typing import Any, NamedTuple

from ..wsgi import BUFFER_BYTES


class Limits(NamedTuple):
    line_bytes: int = 0
    fields: int = 0
    field_bytes: int = 0
    body_bytes: int = 0


def limited(application: Callable[..., Any], limits: Limits) -> Callable[..., Any]:
    if not any(limits):
        return application

    def call(environ: dict[str, Any], start_response: Any) -> Any:
        if status := rejection(environ, limits):
            start_response(status, [("Content-Type", "text/plain")])
            return [status[4:].encode() + b"\n"]
        return application(environ, start_response)

    return call


def rejection(environ: dict[str, Any], limits: Limits) -> str | None:
    if 0 < limits.line_bytes < len(f"{environ['REQUEST_METHOD']} {environ['RAW_URI']} HTTP/1.1"):
        return "400 Bad Request"

    # The node adds the headers that begin with X-Forwarded.
    names = [name for name in environ if name.startswith(("HTTP_", "CONTENT_")) and "X_FORWARDED" not in name]
    longest = max(len(f"{name.removeprefix('HTTP_')}: {environ[name]}\r\n") for name in names)
    if 0 < limits.fields < len(names) or 0 < limits.field_bytes < longest:
        return "431 Request Header Fields Too Large"

    if limits.body_bytes and body_bytes(environ, limits.body_bytes) > limits.body_bytes:
        return "413 Request Entity Too Large"
    return None


def body_bytes(environ: dict[str, Any], limit: int) -> int:
    """Reads a body without a length into the memory, until it exceeds the limit."""
    if environ.get("CONTENT_LENGTH", "").isdigit():
        return int(environ["CONTENT_LENGTH"])

    body = io.BytesIO()
    while body.tell() <= limit and (data := environ["wsgi.input"].read(BUFFER_BYTES)):
        body.write(data)
    environ["wsgi.input"] = io.BytesIO(body.getvalue())
    return body.tell()
