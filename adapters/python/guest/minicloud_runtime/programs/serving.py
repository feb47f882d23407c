"""Hands an application to the node, which listens for it. All WSGI servers end here."""

import dis
import importlib
import inspect
import os
import random
import sys
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

from .. import asgi, keys, library, lifecycle, preloaded, signals, wsgi

# The largest number that the node accepts.
NUMBER_MAX = 2**32 - 1
# The default request timeout of a service.
NODE_TIMEOUT_SECONDS = 60
NO_RELOAD = "the server does not reload changed files: use minicloud compose up --watch"
HOST_VARIABLES = ("FLASK_RUN_HOST", "UVICORN_HOST")


class Address(NamedTuple):
    port: int
    # Only the task itself can connect.
    is_local: bool = False

    def unless_skipped(self, tool: str, key: str) -> "Address":
        """A user who accepts the obstacle wants the server to be reachable."""
        if self.is_local and not keys.is_skipped(tool, key):
            lifecycle.note(f"{tool} listens on a loopback address, which only its task can reach: use 0.0.0.0")
            return self
        return Address(self.port)


class Options(NamedTuple):
    # Threads share their memory, so only processes become instances.
    processes: int = 1
    # None leaves it to the service, and 0 means no limit.
    timeout_seconds: int | None = None
    # An instance ends after so many requests, unless this is 0.
    requests: int = 0

    def for_one_process(self) -> "Options":
        if self.processes > 1 or self.requests:
            lifecycle.note(
                "the server keeps one instance, because its workers would inherit random values or the work of hooks"
                " from their master: load the application in each worker, and take keys from variables"
            )
        return Options(1, self.timeout_seconds)


class Master:
    """Watches what a server does before it would fork. Each instance repeats that, and would draw other values."""

    def __init__(self) -> None:
        self.draws, self.state = preloaded.draws, random.getstate()

    def has_drawn(self) -> bool:
        return (self.draws, self.state) != (preloaded.draws, random.getstate())


class Offer(NamedTuple):
    server: wsgi.Server | asgi.Server
    address: Address
    options: Options


class Serve(BaseException):
    """Unwinds the program, because the node can send requests only after `start` has returned."""


offered: Offer | None = None
# While a server imports the application, a call such as `app.run()` returns at once.
is_loading = False
# The hosts that the project has passed to a server itself.
named_hosts: list[object] = []
# These run when the instance ends, and learn whether it is the last one of its task.
at_end: list[Callable[[bool], None]] = []


def offer(server: wsgi.Server | asgi.Server, address: Address, options: Options) -> NoReturn:
    global offered
    signals.leave_stop_to_node()
    lifecycle.expect_server()
    offered = Offer(server, address, options)
    raise Serve


def offer_wsgi(name: str, application: Callable[..., Any], address: Address, options: Options) -> NoReturn:
    counts = {1: "with one instance, which handles one request at a time; --instances adds more"}
    usual = f"with up to {options.processes} instances, which handle one request each and share no global variables"
    shown = "with the instances of its service" if lifecycle.has_instances else counts.get(options.processes, usual)
    lifecycle.note(f"{name} listens on port {address.port} {shown}")

    if place := guarded_caller():
        lifecycle.note(f"the server starts inside 'try' or 'with' at {place}: that block ends before the first request")
    offer(wsgi.Server(application), address, options)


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


def address_of(address: object, default_port: int) -> Address:
    """Reads an address such as `:8000`, `[::]:8000` or `0.0.0.0`."""
    text = str(address).removeprefix("tcp://")
    if text.startswith(("unix:", "fd://", "/")):
        raise SystemExit(f"cannot listen on {text}: use a TCP port, such as 0.0.0.0:8000")

    _, colon, port = text.rpartition("]")[2].rpartition(":")
    if not colon:
        return Address(default_port, is_loopback(text))
    if not (port.isascii() and port.isdigit() and 0 < int(port) <= 65535):
        raise SystemExit(f"invalid address '{text}': use a port from 1 to 65535, as in 0.0.0.0:8000")
    return Address(int(port), is_loopback(text.rpartition(":")[0]))


def is_loopback(host: str) -> bool:
    return host.strip("[]") in ("localhost", "::1") or host.startswith("127.")


def is_chosen_loopback(host: str) -> bool:
    """A server also gets a loopback address by default, with which no container could serve anybody."""
    words = (*sys.argv[1:], *map(os.environ.get, HOST_VARIABLES), *named_hosts)
    return is_loopback(host) and any(isinstance(word, str) and host in word for word in words)


def count_of(name: str, value: object) -> int:
    if not (str(value).isascii() and str(value).isdigit() and int(str(value)) > 0):
        raise SystemExit(f"invalid number of {name} '{value}': use a positive number")
    return min(int(str(value)), NUMBER_MAX)


def mask_of(value: object) -> int:
    """A text that begins with 0 is octal."""
    text = str(value)
    try:
        return int(text, 8 if text.isdigit() and text.startswith("0") else 0)
    except ValueError:
        raise SystemExit(f"invalid umask '{value}': use an octal number, such as 027") from None


def number_of(name: str, value: object) -> int:
    if not (str(value).isascii() and str(value).isdigit()):
        raise SystemExit(f"invalid {name} '{value}': use a whole number")
    return min(int(str(value)), NUMBER_MAX)
