"""The program `gunicorn`. Instances of the node take the place of its processes and threads."""

import logging
import os
import sys
import types
from typing import Any

from .. import lifecycle, signals
from . import access_log, gunicorn_settings, installed, serving, uvicorn

DEFAULT_PORT = 8000
REFUSED = {
    "certfile": "remove it, and let a route provide TLS",
    "keyfile": "remove it, and let a route provide TLS",
    "daemon": "remove it, and run the server as a service of its own",
    "paste": "name the application as MODULE:NAME",
    "proxy_protocol": "remove it; a route passes the address of the client in X-Forwarded-For",
}
LOG_FORMAT = "%(asctime)s [%(levelname)s] %(message)s"


def run(arguments: list[str]) -> None:
    settings = gunicorn_settings.read(arguments)
    if settings.get("version"):
        print("gunicorn (provided by minicloud)")
        return
    for name, remedy in REFUSED.items():
        if settings.pop(name, None):
            raise SystemExit(f"gunicorn: the setting {name} is not supported: {remedy}")
    if "wsgi_app" not in settings:
        raise SystemExit("gunicorn: no application is named: add it, as in gunicorn app:app")

    # The hooks get an object that stands for both the arbiter and the worker.
    owner = types.SimpleNamespace(cfg=types.SimpleNamespace(**settings), pid=os.getpid(), age=1)
    owner.log = set_up_log(settings)
    prepare_environment(settings)
    target, port, kind = settings.pop("wsgi_app"), take_port(settings), take_kind(settings)
    workers = serving.count_of("workers", settings.pop("workers", os.environ.get("WEB_CONCURRENCY", "1")))
    threads = serving.count_of("threads", settings.pop("threads", 1))
    if kind != "asgi":
        signals.leave_stop_to_node()

    for hook in (settings.pop("on_starting", None), settings.pop("when_ready", None)):
        if hook and not lifecycle.is_further():
            hook(owner)
    if hook := settings.pop("post_fork", None):
        hook(owner, owner)
    application = owner.wsgi = serving.load(target)
    if hook := settings.pop("post_worker_init", None):
        hook(owner)
    if settings.pop("check_config", False):
        return

    if settings.pop("reload", False):
        lifecycle.note(serving.NO_RELOAD)
    if kind == "asgi":
        options = take_uvicorn_options(settings) | {"workers": workers, "log_level": owner.log.level}
        serving.note_unused("gunicorn", unused(settings))
        uvicorn.serve(application, port, options)
        return

    if serving.is_asgi(application):
        raise SystemExit(f"gunicorn: {target} is an ASGI application: add -k uvicorn.workers.UvicornWorker")
    application = serving.mounted(application, os.environ.get("SCRIPT_NAME", ""))
    if place := settings.pop("accesslog", None):
        application = access_log.logged(application, place, settings.pop("access_log_format", access_log.FORMAT))
    serving.note_unused("gunicorn", unused(settings))
    instances = serving.UNLIMITED if kind == "green" else workers * threads
    serving.offer_wsgi("gunicorn", application, port, instances)


def prepare_environment(settings: dict[str, Any]) -> None:
    for entry in as_list(settings.pop("raw_env", [])):
        name, equals, value = entry.partition("=")
        if not name or not equals:
            raise SystemExit(f"gunicorn: invalid variable '{entry}': use NAME=VALUE")
        os.environ[name] = value
    os.environ["SERVER_SOFTWARE"] = "gunicorn"

    folders = [os.path.abspath(folder) for folder in settings.pop("pythonpath", "").split(",") if folder]
    installed.prepend([*reversed(folders), os.getcwd()])


def set_up_log(settings: dict[str, Any]) -> logging.Logger:
    """Applications take the handlers and the level of this logger for their own."""
    log = logging.getLogger("gunicorn.error")
    level = str(settings.pop("loglevel", "info")).upper()
    log.setLevel(logging.getLevelNamesMapping().get(level, logging.INFO))
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(logging.Formatter(LOG_FORMAT))
    log.addHandler(handler)
    log.propagate = False

    if settings.get("errorlog") in ("-", "/dev/stderr", "/dev/stdout"):
        del settings["errorlog"]
    return log


def take_port(settings: dict[str, Any]) -> int:
    addresses = as_list(settings.pop("bind", None) or f":{os.environ.get('PORT', DEFAULT_PORT)}")
    networked = [address for address in addresses if not address.startswith("unix:")] or addresses
    ports = list(dict.fromkeys(serving.port_of(address, DEFAULT_PORT) for address in networked))
    if len(ports) > 1 or networked != addresses:
        lifecycle.note(f"gunicorn has several addresses, and listens only on port {ports[0]}")
    return ports[0]


def take_kind(settings: dict[str, Any]) -> str:
    value = settings.pop("worker_class", "sync")
    name = f"{value.__module__}.{value.__name__}" if isinstance(value, type) else str(value)
    kinds = {"uvicorn": "asgi", "asgi": "asgi", "gevent": "green", "eventlet": "green", "gthread": "sync"}
    if name == "sync" or name.endswith("SyncWorker"):
        return "sync"
    for word, kind in kinds.items():
        if word in name.lower():
            return kind
    raise SystemExit(f"gunicorn: the worker class {name} is not supported: use sync, gthread, gevent or Uvicorn's")


def take_uvicorn_options(settings: dict[str, Any]) -> dict[str, Any]:
    options: dict[str, Any] = {"access_log": bool(settings.pop("accesslog", None))}
    if "keepalive" in settings:
        options["timeout_keep_alive"] = serving.count_of("seconds", settings.pop("keepalive"))
    if "forwarded_allow_ips" in settings:
        options["forwarded_allow_ips"] = settings.pop("forwarded_allow_ips")
    return options


def unused(settings: dict[str, Any]) -> list[str]:
    return sorted(name for name, value in settings.items() if value)


def as_list(value: Any) -> list[str]:
    return [value] if isinstance(value, str) else list(map(str, value))
