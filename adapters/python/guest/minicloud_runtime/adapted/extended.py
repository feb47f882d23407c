"""Changes to packages that assume OpenSSL, start slowly, or get a driver. Each function gets the module that it changes."""

import functools
from collections.abc import Callable
from typing import Any

from .. import threads


def scramp(module: Any) -> None:
    """pg8000 binds its login to the certificate of the server, which `wasi:tls` does not reveal."""
    initialize = module.ScramClient.__init__

    def without_binding(
        client: Any, mechanisms: Any, username: Any, password: Any, channel_binding: Any = None, c_nonce: Any = None
    ) -> None:
        initialize(client, mechanisms, username, password, None, c_nonce)

    threads.replace(module.ScramClient, __init__=without_binding)
    threads.replace(module, make_channel_binding=lambda name, connection: None)


def sqlalchemy(module: Any) -> None:
    module.registry.register("sqlite.hrana", "hrana.dialect", "HranaDialect")


def werkzeug(module: Any) -> None:
    """Each route compiles two functions for `url_for`, in each new instance. Most are never called."""
    rule = module.Rule
    original = getattr(rule, "_compile_builder", None)
    if original is None:
        return

    def compile_later(route: Any, append_unknown: bool = True) -> Callable[..., Any]:
        compiled = functools.cache(lambda: original(route, append_unknown))
        return lambda route, /, **values: compiled()(route, **values)

    threads.replace(rule, _compile_builder=compile_later)


CHANGES = {"scramp": scramp, "sqlalchemy.dialects": sqlalchemy, "werkzeug.routing": werkzeug}
