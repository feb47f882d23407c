"""The program `gunicorn`. Instances of the node take the place of its processes."""

import os
import random
from typing import Any

from .. import keys, lifecycle, signals
from . import access_log, gunicorn_logs, gunicorn_settings, installed, proxies, request_limits, serving, uvicorn
from .gunicorn_hooks import Hooks
from .gunicorn_settings import TABLE

DEFAULT_PORT = 8000
WORKER_CLASSES = {name: kind for kind, *names in map(str.split, keys.lines_of("gunicorn.workers")) for name in names}


def run(arguments: list[str]) -> None:
    master = serving.Master()
    settings = gunicorn_settings.read(arguments)
    if settings.get("version"):
        print("gunicorn (provided by minicloud)")
        return
    TABLE.check(gunicorn_settings.changed(settings))
    if "wsgi_app" not in settings:
        raise SystemExit("gunicorn: no application is named: add it, as in gunicorn app:app")

    log = gunicorn_logs.set_up(settings)
    prepare_environment(settings)
    address, kind, hooks = address_of(settings), kind_of(settings), Hooks(settings, log)
    workers = serving.count_of("workers", settings.get("workers", os.environ.get("WEB_CONCURRENCY", "1")))
    if kind != "asgi":
        signals.leave_stop_to_node()

    application = serving.load(settings["wsgi_app"]) if settings.get("preload_app") else None
    hooks.start_master()
    has_state = master.has_drawn() or hooks.may_leave_state()
    hooks.fork()
    application = application or serving.load(settings["wsgi_app"])
    hooks.start_worker(application)
    if settings.get("check_config"):
        return

    serving.at_end.append(hooks.end)
    if kind == "asgi":
        uvicorn.serve(application, address, uvicorn_options(settings) | {"workers": workers, "log_level": log.level})
        return

    if serving.is_asgi(application):
        target = settings["wsgi_app"]
        raise SystemExit(f"gunicorn: {target} is an ASGI application: add -k uvicorn.workers.UvicornWorker")
    options = serving.Options(workers, timeout_of(settings, kind), requests_of(settings))
    application = hooks.around_requests(wrapped(application, settings))
    serving.offer_wsgi("gunicorn", application, address, options.for_one_process() if has_state else options)


def prepare_environment(settings: dict[str, Any]) -> None:
    for entry in as_list(settings.get("raw_env", [])):
        name, equals, value = entry.partition("=")
        if not name or not equals:
            raise SystemExit(f"gunicorn: invalid variable '{entry}': use NAME=VALUE")
        os.environ[name] = value
    os.environ["SERVER_SOFTWARE"] = "gunicorn"
    if mask := settings.get("umask"):
        os.umask(serving.mask_of(mask))

    folders = [os.path.abspath(folder) for folder in settings.get("pythonpath", "").split(",") if folder]
    installed.prepend([*reversed(folders), os.getcwd()])


def address_of(settings: dict[str, Any]) -> serving.Address:
    texts = as_list(settings.get("bind") or f":{os.environ.get('PORT', DEFAULT_PORT)}")
    networked = [text for text in texts if not text.startswith("unix:")] or texts
    addresses = sorted((serving.address_of(text, DEFAULT_PORT) for text in networked), key=lambda it: it.is_local)
    if networked != texts:
        lifecycle.note("gunicorn does not listen on its Unix socket, which no other program of a task could use")
    if len({address.port for address in addresses}) > 1:
        TABLE.refuse("bind", f"bind = {', '.join(texts)}", "listen on one port")
    return addresses[0].unless_skipped("gunicorn", "bind")


def kind_of(settings: dict[str, Any]) -> str:
    value = settings.get("worker_class", "sync")
    name = f"{value.__module__}.{value.__name__}" if isinstance(value, type) else str(value)
    kind = WORKER_CLASSES.get(name)
    if kind is None:
        TABLE.refuse("worker_class", f"worker_class = {name}", "use sync, gthread, gevent or the class of Uvicorn")
        return "asgi" if "uvicorn" in name.lower() else "sync"
    return "threads" if kind == "sync" and serving.count_of("threads", settings.get("threads", 1)) > 1 else kind


def timeout_of(settings: dict[str, Any], kind: str) -> int | None:
    """With threads, the timeout is no limit for a request, so it can only extend that of the node."""
    if "timeout" not in settings:
        return None
    seconds = serving.number_of("timeout", settings["timeout"])
    return None if kind == "threads" and 0 < seconds < serving.NODE_TIMEOUT_SECONDS else seconds


def requests_of(settings: dict[str, Any]) -> int:
    count, jitter = (serving.number_of(name, settings.get(name, 0)) for name in ("max_requests", "max_requests_jitter"))
    return count and count + random.SystemRandom().randint(0, jitter)


def wrapped(application: Any, settings: dict[str, Any]) -> Any:
    application = serving.mounted(application, os.environ.get("SCRIPT_NAME", ""))
    application = proxies.trusting(application, settings)
    names = ("limit_request_line", "limit_request_fields", "limit_request_field_size")
    limits = request_limits.Limits(*(serving.number_of(name, settings.get(name, 0)) for name in names))
    application = request_limits.limited(application, limits)
    if gunicorn_logs.has_access_log(settings):
        return access_log.logged(application, settings.get("access_log_format", access_log.FORMAT))
    return application


def uvicorn_options(settings: dict[str, Any]) -> dict[str, Any]:
    options: dict[str, Any] = {"access_log": gunicorn_logs.has_access_log(settings)}
    if "keepalive" in settings:
        options["timeout_keep_alive"] = serving.number_of("keepalive", settings["keepalive"])
    return options | {name: settings[name] for name in ("forwarded_allow_ips", "root_path") if name in settings}


def as_list(value: Any) -> list[str]:
    return [value] if isinstance(value, str) else list(map(str, value))
