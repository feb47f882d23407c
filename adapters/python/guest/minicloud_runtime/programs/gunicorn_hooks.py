"""The hooks of Gunicorn. Those of its master process run in the first instance, or in the last one at a stop."""

import os
import types
from collections.abc import Callable, Iterable
from typing import Any

from .. import lifecycle
from . import access_log, serving

OF_MASTER = ("on_starting", "when_ready")
PLAIN_NAMES = {"log", "logger", "logging", "debug", "info", "warning", "error", "print", "format", "str", "len"}
PLAIN_NAMES |= {"cfg", "address", "bind", "workers", "threads", "num_workers", "worker_class", "pid", "os", "getpid"}
PLAIN_NAMES |= {"open", "close", "write", "Path", "pathlib", "touch"}


class Hooks:
    def __init__(self, settings: dict[str, Any], log: object) -> None:
        self.settings = settings
        # It stands for both the arbiter and the worker.
        self.owner = types.SimpleNamespace(cfg=types.SimpleNamespace(**settings), pid=os.getpid(), age=1, log=log)

    def call(self, name: str, *arguments: object) -> None:
        if hook := self.settings.get(name):
            hook(self.owner, *arguments)

    def start_master(self) -> None:
        # A further instance then replaces the only one, and needs what the hooks leave in memory.
        if not lifecycle.is_further() or (self.may_leave_state() and not lifecycle.has_instances):
            for name in OF_MASTER:
                self.call(name)

    def may_leave_state(self) -> bool:
        """Returns whether a hook of the master does more than to log, or to touch a file."""
        hooks = [self.settings[name] for name in OF_MASTER if self.settings.get(name)]
        return not all(hasattr(hook, "__code__") and set(hook.__code__.co_names) <= PLAIN_NAMES for hook in hooks)

    def fork(self) -> None:
        self.call("pre_fork", self.owner)
        self.call("post_fork", self.owner)

    def start_worker(self, application: object) -> None:
        self.owner.wsgi = application
        self.call("post_worker_init")

    def end(self, is_last: bool) -> None:
        self.call("worker_exit", self.owner)
        self.call("child_exit", self.owner)
        if is_last:
            self.call("on_exit")

    def around_requests(self, application: Callable[..., Any]) -> Callable[..., Any]:
        after = self.settings.get("post_request")
        if not after and not self.settings.get("pre_request"):
            return application
        # The hook can leave out its last two parameters.
        count = next((count for count in (4, 3) if after and serving.accepts(after, count)), 2)

        def call(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
            def finish() -> None:
                response = types.SimpleNamespace(status=entry.status, status_code=int(entry.status), sent=entry.size)
                response.headers = entry.headers
                self.call("post_request", *(request, environ, response)[: count - 1])

            request, entry = request_of(environ), access_log.Entry(environ, start_response, finish)
            self.call("pre_request", request)
            return entry.run(application)

        return call


def request_of(environ: dict[str, Any]) -> types.SimpleNamespace:
    names = [name for name in environ if name.startswith(("HTTP_", "CONTENT_"))]
    return types.SimpleNamespace(
        method=environ["REQUEST_METHOD"],
        uri=environ["RAW_URI"],
        path=environ["RAW_URI"].partition("?")[0],
        query=environ["QUERY_STRING"],
        scheme=environ["wsgi.url_scheme"],
        remote_addr=(environ["REMOTE_ADDR"], 0),
        headers=[(name.removeprefix("HTTP_").replace("_", "-"), environ[name]) for name in names],
    )
