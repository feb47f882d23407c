"""Serves an ASGI application with Uvicorn, or with the adapter's own server if the image lacks that package."""

import importlib
import importlib.util
import os
from typing import Any

from .. import asgi, lifecycle, signals
from . import gunicorn_settings, installed, serving

DEFAULT_PORT = 8000


def serve(application: Any, port: int, options: dict[str, Any]) -> None:
    if importlib.util.find_spec("uvicorn") is not None:
        importlib.import_module("uvicorn").run(application, host="0.0.0.0", port=port, **options)
        return

    lifecycle.note(
        f"Uvicorn is not installed, so a simpler server listens on port {port}, with an instance for each concurrent"
        " request and without WebSockets: add uvicorn to the dependencies"
    )
    serving.offer(asgi.Server(application), port, serving.UNLIMITED)


def run_without_package(arguments: list[str]) -> None:
    parser = gunicorn_settings.Parser("uvicorn", allow_abbrev=False)
    parser.add_argument("application")
    parser.add_argument("--host")
    parser.add_argument("--port", default=os.environ.get("UVICORN_PORT", DEFAULT_PORT))
    parser.add_argument("--app-dir", default=".")
    parser.add_argument("--workers")
    parser.add_argument("--log-level")
    for flag in ("--factory", "--reload", "--proxy-headers", "--no-access-log"):
        parser.add_argument(flag, action="store_true")
    options, others = parser.parse_known_args(arguments)
    if others:
        raise SystemExit(f"uvicorn: {others[0]} needs the real Uvicorn: add uvicorn to the dependencies")

    serving.note_unused("uvicorn", [name for name in ("workers", "reload", "log_level") if getattr(options, name)])
    port = serving.port_of(f":{options.port}", DEFAULT_PORT)
    installed.prepend([os.path.abspath(options.app_dir)])
    signals.leave_stop_to_node()
    serve(serving.load(options.application + ("()" if options.factory else "")), port, {})
