"""The servers that applications start themselves. Each function gets the module that it changes."""

import functools
import logging
import sys
from typing import Any

from .. import lifecycle
from ..programs import serving

LOCAL_HOSTS = ("127.0.0.1", "localhost", "::1")
WAITRESS_PORT, WAITRESS_THREADS = 8080, 4


def werkzeug(module: Any) -> None:
    """`flask run` and `app.run()` end here. Their threads share global variables, so there is one instance."""

    def run_simple(hostname: str, port: int, application: Any, *_: Any, **options: Any) -> None:
        if serving.is_loading:
            return
        if options.get("ssl_context"):
            raise SystemExit("the server cannot use a certificate: remove it, and let a route provide TLS")
        if options.get("use_reloader"):
            lifecycle.note(serving.NO_RELOAD)
        serving.note_unused("the server", [name for name in ("use_debugger", "static_files") if options.get(name)])

        port = serving.port_of(hostname if hostname.startswith("unix:") else f":{port}", 0)
        serving.offer_wsgi("the development server", application, port, 1)

    module.run_simple = run_simple


def flask(module: Any) -> None:
    """Many scripts end with `app.run()`, even when they are imported."""
    module.Flask.run = unless_loading(module.Flask.run)


def django(module: Any) -> None:
    """The command `runserver`. That of `staticfiles` derives from it."""

    def run(command: Any, **options: Any) -> None:
        if lifecycle.is_further():
            serve(command.addr, int(command.port), command.get_handler(**options))
        if options["use_reloader"]:
            lifecycle.note(serving.NO_RELOAD)
        command.inner_run(None, **options)

    def serve(address: str, port: int, handler: Any, **_: Any) -> None:
        serving.offer_wsgi("runserver", handler, serving.port_of(f":{port}", 0), serving.UNLIMITED)

    module.Command.run, module.run = run, serve


def waitress(module: Any) -> None:
    def serve(application: Any, **options: Any) -> None:
        if serving.is_loading:
            return
        if options.get("unix_socket") or options.get("sockets"):
            raise SystemExit("waitress can listen only on a TCP port: set listen to *:8080")

        options.pop("host", None)
        listen = options.pop("listen", None) or f":{options.pop('port', WAITRESS_PORT)}"
        port = serving.port_of(listen.split()[0], WAITRESS_PORT)
        # A script can keep state in global variables, as with `app.run()`.
        is_program = sys.argv[0].endswith(("waitress-serve", "/waitress/__main__.py"))
        instances = serving.count_of("threads", options.pop("threads", WAITRESS_THREADS)) if is_program else 1
        application = serving.mounted(application, options.pop("url_prefix", ""))
        if scheme := options.pop("url_scheme", None):
            application = functools.partial(with_scheme, application, scheme)

        logging.basicConfig()
        serving.note_unused("waitress", sorted(options))
        serving.offer_wsgi("waitress", application, port, instances)

    module.serve = serve


def with_scheme(application: Any, scheme: str, environ: dict[str, Any], start_response: Any) -> Any:
    return application(environ | {"wsgi.url_scheme": scheme}, start_response)


def uvicorn_config(module: Any) -> None:
    """The real Uvicorn runs, with one event loop."""
    initialize = module.Config.__init__

    @functools.wraps(initialize)
    def initialize_for_task(config: Any, *arguments: Any, **options: Any) -> None:
        lifecycle.expect_server()
        if options.get("reload"):
            lifecycle.note(serving.NO_RELOAD)
        for name in ("uds", "fd", "ssl_certfile"):
            if options.get(name):
                raise SystemExit(f"uvicorn: {name} is not supported: use a TCP port, and let a route provide TLS")

        options = {name: value for name, value in options.items() if not name.startswith("reload")}
        for name, native in (("loop", "uvloop"), ("http", "httptools")):
            if options.get(name) == native:
                lifecycle.note(f"uvicorn runs without {native}, which is native code")
                options[name] = "auto"
        initialize(config, *arguments, **options)

        if config.workers > 1:
            lifecycle.note(f"uvicorn runs one worker instead of {config.workers}: add replicas to use more processors")
            config.workers = 1
        if config.host in LOCAL_HOSTS:
            lifecycle.note(f"uvicorn listens on all addresses of the task instead of {config.host}")
            config.host = "0.0.0.0"

    module.Config.__init__ = initialize_for_task


def uvicorn_http(module: Any) -> None:
    """After an exception, Uvicorn closes the connection unannounced. The next request of a route would fail on it."""
    send = module.RequestResponseCycle.send

    def send_and_announce(cycle: Any, message: Any) -> Any:
        if message.get("status") == 500:
            message = {**message, "headers": [*message.get("headers", ()), (b"connection", b"close")]}
        return send(cycle, message)

    module.RequestResponseCycle.send = send_and_announce


def uvicorn_main(module: Any) -> None:
    module.run = unless_loading(module.run)


def unless_loading(run: Any) -> Any:
    @functools.wraps(run)
    def run_unless_loading(*arguments: Any, **options: Any) -> None:
        if not serving.is_loading:
            run(*arguments, **options)

    return run_unless_loading


CHANGES = {
    "django.core.management.commands.runserver": django,
    "flask.app": flask,
    "uvicorn.config": uvicorn_config,
    "uvicorn.main": uvicorn_main,
    "uvicorn.protocols.http.h11_impl": uvicorn_http,
    "waitress": waitress,
    "werkzeug.serving": werkzeug,
}
