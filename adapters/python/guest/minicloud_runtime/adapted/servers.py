"""The servers that applications start themselves. Each function gets the module that it changes."""

import asyncio
import functools
import importlib
import logging
import sys
from typing import Any

from .. import keys, library, lifecycle, output
from ..programs import request_limits, serving

WAITRESS_PORT = 8080
UVICORN, WAITRESS, WERKZEUG = keys.Table("uvicorn"), keys.Table("waitress"), keys.Table("werkzeug")


def werkzeug(module: Any) -> None:
    """`flask run` and `app.run()` end here."""

    def run_simple(hostname: str, port: int, application: Any, *_: Any, **options: Any) -> None:
        if serving.is_loading:
            return
        note_host(hostname)
        WERKZEUG.check(name for name, value in options.items() if value)
        if options.get("use_reloader"):
            lifecycle.note(serving.NO_RELOAD)
        if files := options.get("static_files"):
            middleware = importlib.import_module("werkzeug.middleware.shared_data")
            application = middleware.SharedDataMiddleware(application, files)

        address = serving.address_of(hostname if hostname.startswith("unix:") else f":{port}", 0)
        address = address._replace(is_local=serving.is_chosen_loopback(hostname)).unless_skipped("werkzeug", "hostname")
        # With `processes`, each request would start from the memory of the one server process.
        serving.offer_wsgi("the development server", application, address, serving.Options())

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
        own = serving.Address(port, serving.is_chosen_loopback(address)).unless_skipped("runserver", "address")
        serving.offer_wsgi("runserver", handler, own, serving.Options())

    module.Command.run, module.run = run, serve


def waitress(module: Any) -> None:
    def serve(application: Any, **options: Any) -> None:
        if serving.is_loading:
            return
        WAITRESS.check(name for name, value in options.items() if value)

        texts = options.get("listen", "").split() or [
            f"[{options.get('host', '')}]:{options.get('port', WAITRESS_PORT)}"
        ]
        addresses = [serving.address_of(text, WAITRESS_PORT) for text in texts]
        if len({address.port for address in addresses}) > 1:
            WAITRESS.refuse("listen", f"listen = {' '.join(texts)}", "listen on one port")
        address = min(addresses, key=lambda address: address.is_local).unless_skipped("waitress", "listen")

        application = serving.mounted(application, options.get("url_prefix", ""))
        if scheme := options.get("url_scheme"):
            application = functools.partial(with_scheme, application, scheme)
        body_bytes = serving.number_of("max_request_body_size", options.get("max_request_body_size", 0))
        application = request_limits.limited(application, request_limits.Limits(body_bytes=body_bytes))

        logging.basicConfig()
        serving.offer_wsgi("waitress", application, address, serving.Options())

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
        # The descriptor 0 is a value too.
        used = [name for name, value in options.items() if value is not None]
        UVICORN.check(used)
        note_host(options.get("host"))

        entries = {name: UVICORN.find(name) for name in options}
        kept = [name for name, entry in entries.items() if entry and entry.verdict != "refused"]
        options = {name: options[name] for name in kept if not name.startswith("reload")}
        for name, native in (("loop", "uvloop"), ("http", "httptools")):
            if options.get(name) == native:
                lifecycle.note(f"uvicorn runs without {native}, which is native code")
                options[name] = "auto"
        initialize(config, *arguments, **options)

        if config.workers > 1:
            lifecycle.note(f"uvicorn runs one worker instead of {config.workers}: add replicas to use more processors")
            # Its supervisor would replace a worker that has reached this limit. Without one, the server would end.
            config.workers, config.limit_max_requests = 1, None
        address = serving.Address(config.port, serving.is_chosen_loopback(config.host))
        if serving.is_loopback(config.host) and not address.unless_skipped("uvicorn", "host").is_local:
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


def uvicorn_server(module: Any) -> None:
    """Uvicorn waits for its requests, but not for the tasks that they have started. Those of the lifespan start again."""
    main_loop = module.Server.main_loop

    async def serve_and_report(server: Any) -> None:
        of_lifespan = asyncio.all_tasks()
        await main_loop(server)
        if asyncio.all_tasks() - of_lifespan - server.server_state.tasks:
            # The node passes this on only if the task is falling asleep.
            output.stderr.write("minicloud: the program stops with tasks of asyncio\n")

    module.Server.main_loop = serve_and_report


def uvicorn_main(module: Any) -> None:
    module.run = unless_loading(module.run)


def unless_loading(run: Any) -> Any:
    @functools.wraps(run)
    def run_unless_loading(*arguments: Any, **options: Any) -> None:
        if not serving.is_loading:
            note_host(options.get("host", arguments[1] if len(arguments) > 1 else None))
            run(*arguments, **options)

    return run_unless_loading


def note_host(host: object) -> None:
    """Call this in the function that has received the host."""
    if not sys._getframe(2).f_code.co_filename.startswith(library.ROOTS):
        serving.named_hosts.append(host)


CHANGES = {
    "django.core.management.commands.runserver": django,
    "flask.app": flask,
    "uvicorn.config": uvicorn_config,
    "uvicorn.main": uvicorn_main,
    "uvicorn.protocols.http.h11_impl": uvicorn_http,
    "uvicorn.server": uvicorn_server,
    "waitress": waitress,
    "werkzeug.serving": werkzeug,
}
