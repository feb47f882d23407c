"""The life of an instance: it wakes from the snapshot, imports the user's application, and handles requests."""

import gc
import importlib
import inspect
import json
import logging
import os
import random
import sys
import tempfile
import time
import traceback
import uuid
from typing import Any

from componentize_py_types import Err

from . import advice, asgi, clock, finalizer, imports, library, output, wsgi
from .exchange import ClientDisconnected, Exchange

ROOT = "/app"
# The build writes this folder; see `builder/files.py`.
SUPPORT = f"{ROOT}/__minicloud__"

generators: list[random.Random] = []
server: wsgi.Server | asgi.Server | None = None


class WitWorld:
    def prepare(self) -> None:
        try:
            start()
        except BaseException as error:  # noqa: BLE001 - any other exception would make the instance trap
            report(error)
            raise Err(advice.explain(error)) from None
        finally:
            output.flush()


class IncomingHandler:
    def handle(self, request: Any, outparam: Any) -> None:
        exchange = Exchange(request, outparam)
        try:
            (server or start()).handle(exchange)
        except ClientDisconnected:
            exchange.fail()
        except BaseException as error:  # noqa: BLE001 - any exception would make the instance trap
            report(error)
            exchange.fail()
        finally:
            exchange.close()
            output.flush()

        if server is None:
            # Half of the application is imported. The next request gets a new instance, which tries again.
            os._exit(1)


def start() -> wsgi.Server | asgi.Server:
    global server
    resume()
    server = load_server()
    return server


def freeze() -> None:
    """Prepares the interpreter for the snapshot."""
    sys.path[:] = [library.STANDARD, library.PACKAGES]
    library.archive.location = f"{SUPPORT}/library"
    tempfile.tempdir = None
    vars(uuid).update(_node=None)
    output.flush()

    gc.collect()
    generators.extend(value for value in gc.get_objects() if issubclass(type(value), random.Random))
    # A collection would write to every object, and so copy all pages of the snapshot into each instance.
    gc.freeze()
    clock.pause()
    finalizer.install()


def resume() -> None:
    finalizer.restore()
    output.is_open = True
    imports.has_cache = True
    clock.resume()
    vars(logging).update(_startTime=time.time_ns())
    for generator in generators:
        random.Random.seed(generator)
    if not sys.argv:
        sys.argv.append("minicloud")


def load_server() -> wsgi.Server | asgi.Server:
    with open(f"{SUPPORT}/application.json", "rb", buffering=0) as file:
        settings = json.loads(file.read())
    os.chdir(ROOT)
    sys.path[:0] = [os.path.normpath(f"{ROOT}/{folder}") for folder in settings["folders"]]
    imports.forget(settings["modules"])

    name = f"{settings['module']}:{settings['expression']}"
    module = importlib.import_module(settings["module"])
    application = eval(compile(settings["expression"], name, "eval"), vars(module))
    if inspect.isfunction(application) and accepts(application, 0) and not accepts(application, 2):
        application = application()
    if not callable(application):
        raise TypeError(f"{name} is not a WSGI or ASGI application: set `app` in [tool.minicloud] of pyproject.toml")

    is_async = inspect.iscoroutinefunction(application) or inspect.iscoroutinefunction(type(application).__call__)
    return asgi.Server(application) if is_async or not accepts(application, 2) else wsgi.Server(application)


def accepts(function: Any, count: int) -> bool:
    try:
        inspect.signature(function).bind(*[None] * count)
    except TypeError:
        return False
    return True


def report(error: BaseException) -> None:
    """Logs a traceback in one write, without the frames of the import system."""
    summary = traceback.TracebackException.from_exception(error)
    summary.stack[:] = [frame for frame in summary.stack if not frame.filename.startswith("<frozen importlib")]
    sys.stderr.write("".join(summary.format()))
