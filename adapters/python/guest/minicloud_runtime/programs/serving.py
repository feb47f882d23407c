"""Hands an application to the node, which listens for it. All WSGI servers end here."""

import dis
import importlib
import inspect
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

from .. import asgi, library, lifecycle, signals, wsgi

UNLIMITED = 0
INSTANCES_MAX = 10_000
NO_RELOAD = "the server does not reload changed files: use minicloud compose up --watch"


class Offer(NamedTuple):
    server: wsgi.Server | asgi.Server
    port: int
    instances: int


class Serve(BaseException):
    """Unwinds the program, because the node can send requests only after `start` has returned."""


offered: Offer | None = None
# While a server imports the application, a call such as `app.run()` returns at once.
is_loading = False


def offer(server: wsgi.Server | asgi.Server, port: int, instances: int) -> NoReturn:
    global offered
    signals.leave_stop_to_node()
    lifecycle.expect_server()
    offered = Offer(server, port, min(instances, INSTANCES_MAX))
    raise Serve


def offer_wsgi(name: str, application: Callable[..., Any], port: int, instances: int) -> NoReturn:
    counts = {
        UNLIMITED: "with an instance for each concurrent request; instances share no global variables",
        1: "with one instance, which handles one request at a time",
    }
    usual = f"with up to {instances} instances, which handle one request each and share no global variables"
    lifecycle.note(f"{name} listens on port {port} {counts.get(instances, usual)}")

    if place := guarded_caller():
        lifecycle.note(f"the server starts inside 'try' or 'with' at {place}: that block ends before the first request")
    offer(wsgi.Server(application), port, instances)


def guarded_caller() -> str | None:
    """Returns the place in the project whose cleanup the unwinding would run."""
    frame = inspect.currentframe()
    while frame := frame and frame.f_back:
        code = frame.f_code
        if not code.co_filename.startswith((*library.ROOTS, "<frozen")):
            entries: Any = vars(dis.Bytecode(code))["exception_entries"]
            if any(entry.start <= frame.f_lasti < entry.end for entry in entries):
                return f"{code.co_filename}:{frame.f_lineno}"
    return None


def load(target: str, default: str = "application") -> Any:
    """Returns the application for a text such as `shop.wsgi`, `app:app` or `shop:create_app('production')`."""
    global is_loading
    name, _, expression = target.partition(":")
    expression = expression or default
    is_loading = True
    try:
        module = importlib.import_module(name)
        if expression.isidentifier() and not hasattr(module, expression):
            raise SystemExit(f"the module {name} has no '{expression}': name the application as MODULE:NAME")
        scope = {expression: getattr(module, expression)} if expression.isidentifier() else vars(module)
        application = eval(compile(expression, target, "eval"), scope)
        if inspect.isfunction(application) and accepts(application, 0) and not accepts(application, 2):
            application = application()
    finally:
        is_loading = False

    if not callable(application):
        raise SystemExit(f"{target} is not a WSGI or ASGI application: name the application as MODULE:NAME")
    return application


def server_for(application: Any) -> wsgi.Server | asgi.Server:
    return asgi.Server(application) if is_asgi(application) else wsgi.Server(application)


def is_asgi(application: Any) -> bool:
    is_async = inspect.iscoroutinefunction(application) or inspect.iscoroutinefunction(type(application).__call__)
    return is_async or not accepts(application, 2)


def accepts(function: Any, count: int) -> bool:
    try:
        inspect.signature(function).bind(*[None] * count)
    except TypeError:
        return False
    except ValueError:
        # Code in C has no signature.
        return True
    return True


def mounted(application: Callable[..., Any], prefix: str) -> Callable[..., Any]:
    """Moves the prefix from the path of each request to SCRIPT_NAME."""
    prefix = "/" + prefix.strip("/")
    if prefix == "/":
        return application

    def call(environ: dict[str, Any], start_response: Any) -> Any:
        environ["SCRIPT_NAME"] = prefix
        if (environ["PATH_INFO"] + "/").startswith(prefix + "/"):
            environ["PATH_INFO"] = environ["PATH_INFO"].removeprefix(prefix)
        return application(environ, start_response)

    return call


def port_of(address: object, default: int) -> int:
    """Returns the port of an address such as `:8000`, `[::]:8000` or `0.0.0.0`."""
    text = str(address).removeprefix("tcp://")
    if text.startswith(("unix:", "fd://", "/")):
        raise SystemExit(f"cannot listen on {text}: use a TCP port, such as 0.0.0.0:8000")

    _, colon, port = text.rpartition("]")[2].rpartition(":")
    if not colon:
        return default
    if not (port.isascii() and port.isdigit() and 0 < int(port) <= 65535):
        raise SystemExit(f"invalid address '{text}': use a port from 1 to 65535, as in 0.0.0.0:8000")
    return int(port)


def count_of(name: str, value: object) -> int:
    if not (str(value).isascii() and str(value).isdigit() and int(str(value)) > 0):
        raise SystemExit(f"invalid number of {name} '{value}': use a positive number")
    return int(str(value))


def note_unused(program: str, names: list[str]) -> None:
    if names:
        lifecycle.note(f"these settings of {program} have no effect: {', '.join(names)}")
