"""Changes to packages that assume threads, OpenSSL or a server of their own, or start slowly.

Each function is named after its package.
"""

import contextvars
import functools
import importlib
from collections.abc import Callable
from typing import Any

from . import threads


def anyio() -> None:
    """Starlette sends synchronous endpoints, background tasks and file access to the worker threads of AnyIO."""
    module: Any = importlib.import_module("anyio._backends._asyncio")
    # AnyIO 3 has functions where AnyIO 4 has a class.
    backend: Any = getattr(module, "AsyncIOBackend", module)

    async def run_in_worker(function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        await backend.checkpoint()
        return contextvars.copy_context().run(
            threads.call, function, *(arguments if backend is module else arguments[0])
        )

    backend.run_sync_in_worker_thread = run_in_worker if backend is module else staticmethod(run_in_worker)


def flask() -> None:
    """Many scripts end with `app.run()`, even when they are imported. The node is their server."""
    threads.replace(importlib.import_module("flask").Flask, run=lambda *arguments, **options: None)


def scramp() -> None:
    """pg8000 binds its login to the certificate of the server, which `wasi:tls` does not reveal."""
    module = importlib.import_module("scramp")
    initialize = module.ScramClient.__init__

    def without_binding(
        client: Any, mechanisms: Any, username: Any, password: Any, channel_binding: Any = None, c_nonce: Any = None
    ) -> None:
        initialize(client, mechanisms, username, password, None, c_nonce)

    threads.replace(module.ScramClient, __init__=without_binding)
    threads.replace(module, make_channel_binding=lambda name, connection: None)


def sqlalchemy() -> None:
    importlib.import_module("hrana.dialect")
    importlib.import_module("sqlalchemy.dialects").registry.register("sqlite.hrana", "hrana.dialect", "HranaDialect")


def uvicorn() -> None:
    """See `flask`."""
    threads.replace(importlib.import_module("uvicorn"), run=lambda *arguments, **options: None)


def werkzeug() -> None:
    """Each route compiles two functions for `url_for`, in each new instance. Most are never called."""
    rule = importlib.import_module("werkzeug.routing").Rule
    original = getattr(rule, "_compile_builder", None)
    if original is None:
        return

    def compile_later(route: Any, append_unknown: bool = True) -> Callable[..., Any]:
        compiled = functools.cache(lambda: original(route, append_unknown))
        return lambda route, /, **values: compiled()(route, **values)

    threads.replace(rule, _compile_builder=compile_later)


PATCHES = [anyio, flask, scramp, sqlalchemy, uvicorn, werkzeug]
