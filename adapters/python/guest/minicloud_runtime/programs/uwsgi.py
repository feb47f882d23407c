"""The program `uwsgi`, for a WSGI application that is served by HTTP."""

import email.utils
import mimetypes
import os
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

from .. import imports, signals
from . import installed, request_limits, serving, uwsgi_settings
from .uwsgi_settings import TABLE

HTTP_KEYS = ("http", "http-socket", "http11-socket")
CHUNK_BYTES = 64 * 1024


def run(arguments: list[str]) -> None:
    settings = uwsgi_settings.read(arguments)
    TABLE.check(uwsgi_settings.switched_on(settings))
    headers = uwsgi_settings.take_headers(settings)
    for rule in settings.get("route", []):
        TABLE.refuse("route", f"route = {rule}", "do that in the application or in a route")

    def take(name: str, default: str = "") -> str:
        return settings.get(name, [default])[-1]

    address = address_of(settings)
    timeout = serving.number_of("harakiri", take("harakiri")) if "harakiri" in settings else None
    requests = serving.number_of("max-requests", take("max-requests", "0"))
    options = serving.Options(serving.count_of("processes", take("processes", "1")), timeout, requests)
    limits = request_limits.Limits(body_bytes=uwsgi_settings.size_of(take("limit-post", "0")))

    folder = take("chdir", ".")
    if not os.path.isdir(folder):
        raise SystemExit(f"uwsgi: no such folder: {folder}")
    os.chdir(folder)
    if mask := take("umask"):
        os.umask(serving.mask_of(f"0{mask}"))
    os.environ.update(entry.partition("=")[::2] for entry in settings.pop("env", []))
    installed.prepend([os.path.abspath(folder) for folder in (*settings.pop("pythonpath", []), ".")])
    signals.leave_stop_to_node()

    master = serving.Master()
    module = load_file(path) if (path := take("wsgi-file")) else take("module")
    if not module:
        raise SystemExit("uwsgi: no application is named: set module or wsgi-file")
    application = serving.load(module, take("callable", "application"))
    maps = [("/", folder) for folder in settings.pop("check-static", [])]
    maps += [entry.partition("=")[::2] for entry in settings.pop("static-map", [])]

    if master.has_drawn() and not {"lazy", "lazy-apps"} & set(uwsgi_settings.switched_on(settings)):
        options = options.for_one_process()
    application = request_limits.limited(with_files(application, maps) if maps else application, limits)
    serving.offer_wsgi("uwsgi", with_headers(application, headers) if headers else application, address, options)


def address_of(settings: uwsgi_settings.Settings) -> serving.Address:
    texts = [text for key in HTTP_KEYS for text in settings.get(key, [])]
    sockets = settings.get("socket", [])
    if settings.get("protocol", [""])[-1] == "http":
        texts, sockets = texts + sockets, []
    if not texts:
        raise SystemExit("uwsgi: the uwsgi protocol is not supported: set http = :8000, and use a route as the proxy")

    # Other sockets only connect the processes of uWSGI.
    for text in sockets:
        if ":" in text and not serving.is_loopback(text.rpartition(":")[0]):
            TABLE.refuse("socket", f"socket = {text}", "use HTTP, with a route as the proxy")
    addresses = [serving.address_of(text if ":" in text else f":{text}", 0) for text in texts]
    if len({address.port for address in addresses}) > 1:
        TABLE.refuse("http", f"http = {', '.join(texts)}", "listen on one port")
    return min(addresses, key=lambda address: address.is_local).unless_skipped("uwsgi", "http")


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
