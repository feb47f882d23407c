"""Serves an ASGI application with Uvicorn, or with the adapter's own server if the image lacks that package."""

import importlib
import importlib.util
import os
from typing import Any

from .. import asgi, keys, lifecycle, signals
from . import gunicorn_settings, installed, serving

DEFAULT_PORT = 8000


def is_installed() -> bool:
    return importlib.util.find_spec("uvicorn") is not None


def serve(application: Any, address: serving.Address, options: dict[str, Any]) -> None:
    if is_installed():
        serving.named_hosts.append(host := "127.0.0.1" if address.is_local else "0.0.0.0")
        importlib.import_module("uvicorn").run(application, host=host, port=address.port, **options)
        return

    if options.get("root_path"):
        raise SystemExit("root_path needs the real Uvicorn: add uvicorn to the dependencies")
    lifecycle.note(
        f"Uvicorn is not installed, so a simpler server listens on port {address.port}, which handles one request at a"
        " time in each instance, and no WebSockets: add uvicorn to the dependencies"
    )
    serve_simply(application, address, options.get("workers", 1))


def serve_simply(application: Any, address: serving.Address, processes: int) -> None:
    server = asgi.Server(application)
    if server.has_background_tasks() and not keys.is_skipped("asgi", "tasks"):
        server.shut_down()
        remedy = "it would run only during requests, so add uvicorn to the dependencies, and set no instances"
        raise SystemExit(keys.refusal("asgi", "tasks", "a task that the lifespan starts", remedy))
    serving.at_end.append(lambda is_last: server.shut_down())
    serving.offer(server, address, serving.Options(processes))


def run_without_package(arguments: list[str]) -> None:
    parser = gunicorn_settings.Parser("uvicorn", allow_abbrev=False)
    parser.add_argument("application")
    parser.add_argument("--host", default=os.environ.get("UVICORN_HOST", "0.0.0.0"))
    parser.add_argument("--port", default=os.environ.get("UVICORN_PORT", DEFAULT_PORT))
    parser.add_argument("--app-dir", default=".")
    parser.add_argument("--workers", default=os.environ.get("WEB_CONCURRENCY", "1"))
    parser.add_argument("--log-level")
    for flag in ("--factory", "--reload", "--proxy-headers", "--no-access-log"):
        parser.add_argument(flag, action="store_true")
    options, others = parser.parse_known_args(arguments)
    known = ("UVICORN_HOST", "UVICORN_PORT")
    others += [name for name in os.environ if name.startswith("UVICORN_") and name not in known]
    if others:
        raise SystemExit(f"uvicorn: {others[0]} needs the real Uvicorn: add uvicorn to the dependencies")

    if options.reload:
        lifecycle.note(serving.NO_RELOAD)
    address = serving.address_of(f"[{options.host}]:{options.port}", DEFAULT_PORT).unless_skipped("uvicorn", "host")
    installed.prepend([os.path.abspath(options.app_dir)])
    signals.leave_stop_to_node()
    application = serving.load(options.application + ("()" if options.factory else ""))
    serve(application, address, {"workers": serving.count_of("workers", options.workers)})
