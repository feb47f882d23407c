"""The program `uwsgi`, for a WSGI application that is served by HTTP."""

import email.utils
import mimetypes
import os
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

from .. import imports, signals
from . import installed, serving, uwsgi_settings

# Without these, the application would lack a function or a protection. The names are prefixes.
REFUSED = {
    ("attach-daemon", "smart-attach", "cron", "unique-cron", "mule", "spooler"): "run that work as a service or a job",
    ("exec-", "hook-"): "put that command before uwsgi in the command of the service",
    ("route", "mount", "error-route", "response-route"): "do that in the application or in a route",
    ("https", "ssl-"): "let a route provide TLS",
    ("emperor", "daemonize"): "run each application as a service of its own",
}
# These describe what the adapter does anyway.
IMPLIED = {"ini", "master", "die-on-term", "need-app", "lazy-apps", "single-interpreter", "plugin", "plugins", "strict"}
HTTP_KEYS = ("http", "http-socket", "http11-socket")
CHUNK_BYTES = 64 * 1024


def run(arguments: list[str]) -> None:
    settings = uwsgi_settings.read(arguments)
    headers = uwsgi_settings.take_headers(settings)
    for prefixes, remedy in REFUSED.items():
        if names := [name for name in settings if name.startswith(prefixes)]:
            raise SystemExit(f"uwsgi: the setting {names[0]} is not supported: {remedy}")

    def take(name: str, default: str = "") -> str:
        return settings.pop(name, [default])[-1]

    addresses = [address for key in HTTP_KEYS for address in settings.pop(key, [])]
    addresses += settings.pop("socket", []) if take("protocol") == "http" else []
    if not addresses:
        raise SystemExit("uwsgi: the uwsgi protocol is not supported: set http = :8000, and use a route as the proxy")
    port = serving.port_of(addresses[0] if ":" in addresses[0] else f":{addresses[0]}", 0)
    instances = serving.count_of("processes", take("processes", "1")) * serving.count_of(
        "threads", take("threads", "1")
    )

    folder = take("chdir", ".")
    if not os.path.isdir(folder):
        raise SystemExit(f"uwsgi: no such folder: {folder}")
    os.chdir(folder)
    os.environ.update(entry.partition("=")[::2] for entry in settings.pop("env", []))
    installed.prepend([os.path.abspath(folder) for folder in (*settings.pop("pythonpath", []), ".")])
    signals.leave_stop_to_node()

    module = load_file(path) if (path := take("wsgi-file")) else take("module")
    if not module:
        raise SystemExit("uwsgi: no application is named: set module or wsgi-file")
    application = serving.load(module, take("callable", "application"))
    maps = [("/", folder) for folder in settings.pop("check-static", [])]
    maps += [entry.partition("=")[::2] for entry in settings.pop("static-map", [])]

    serving.note_unused("uwsgi", sorted(set(settings) - IMPLIED))
    application = with_files(application, maps) if maps else application
    serving.offer_wsgi("uwsgi", with_headers(application, headers) if headers else application, port, instances)


def load_file(path: str) -> str:
    if not os.path.isfile(path):
        raise SystemExit(f"uwsgi: no such file: {path}")
    module = sys.modules["uwsgi_file"] = types.ModuleType("uwsgi_file")
    module.__file__ = os.path.abspath(path)
    imports.Loader("uwsgi_file", module.__file__).exec_module(module)
    return module.__name__


def with_headers(application: Callable[..., Any], headers: list[uwsgi_settings.Header]) -> Callable[..., Any]:
    def call(environ: dict[str, Any], start_response: Any) -> Any:
        added = [(header.name, header.value) for header in headers if header.paths.search(environ["PATH_INFO"])]
        return application(environ, lambda status, own, *rest: start_response(status, [*own, *added], *rest))

    return call


def with_files(application: Callable[..., Any], maps: list[tuple[str, str]]) -> Callable[..., Any]:
    roots = [(prefix.strip().rstrip("/"), os.path.realpath(folder.strip())) for prefix, folder in maps]

    def call(environ: dict[str, Any], start_response: Any) -> Any:
        wanted = os.fsdecode(environ["PATH_INFO"].encode("latin-1"))
        for prefix, root in roots if environ["REQUEST_METHOD"] in ("GET", "HEAD") and "\0" not in wanted else []:
            if (wanted + "/").startswith(prefix + "/"):
                path = os.path.realpath(root + wanted.removeprefix(prefix))
                if (path + "/").startswith(root + "/") and os.path.isfile(path):
                    return send_file(path, environ, start_response)
        return application(environ, start_response)

    return call


def send_file(path: str, environ: dict[str, Any], start_response: Any) -> Iterator[bytes]:
    status = os.stat(path)
    modified = email.utils.formatdate(status.st_mtime, usegmt=True)
    if environ.get("HTTP_IF_MODIFIED_SINCE") == modified:
        start_response("304 Not Modified", [])
        return

    kind = mimetypes.guess_file_type(path)[0] or "application/octet-stream"
    with open(path, "rb") as file:
        headers = [("Content-Type", kind), ("Content-Length", str(status.st_size)), ("Last-Modified", modified)]
        start_response("200 OK", headers)
        while chunk := file.read(CHUNK_BYTES):
            yield chunk
