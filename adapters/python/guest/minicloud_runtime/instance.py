"""The life of an instance: it wakes from the snapshot and runs a program. A server then handles requests."""

import gc
import logging
import os
import random
import sys
import tempfile
import time
import uuid
from typing import Any

import wit_world
from wit_world.imports import environment

from . import clock, finalizer, imports, library, lifecycle, modes, output, system, zone
from .exchange import ClientDisconnected, Exchange
from .programs import commands, ending, installed, serving

generators: list[random.Random] = []


class WitWorld:
    def start(self) -> Any:
        try:
            resume()
            commands.run(list(environment.get_arguments()))
            status = 0
        except serving.Serve:
            status = 0
        except BaseException as error:  # noqa: BLE001 - any exception would make the instance trap
            status = ending.status_of(error)

        if status == 0 and (offer := serving.offered):
            output.flush()
            return wit_world.Outcome_Serve(wit_world.Server(offer.address.port, offer.options.processes))
        ending.finish()
        return wit_world.Outcome_Exit(status)

    def server_limits(self) -> Any:
        assert serving.offered, "the node asks only a server"
        _, address, options = serving.offered
        return wit_world.Limits(options.timeout_seconds, min(options.requests, serving.NUMBER_MAX), address.is_local)

    def end_server(self, is_last: bool) -> None:
        ending.finish(is_last)


class IncomingHandler:
    def handle(self, request: Any, outparam: Any) -> None:
        exchange = Exchange(request, outparam)
        try:
            if serving.offered is None:
                raise RuntimeError("the node has sent a request to a program that is not a server")
            serving.offered.server.handle(exchange)
        except ClientDisconnected:
            exchange.fail()
        except BaseException as error:  # noqa: BLE001 - any exception would make the instance trap
            ending.report(error)
            exchange.fail()
        finally:
            exchange.close()
            output.flush()


def freeze() -> None:
    """Prepares the interpreter for the snapshot."""
    sys.path[:] = [library.STANDARD, library.PACKAGES]
    library.archive.location = f"{installed.SUPPORT}/library"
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
    output.resume()
    lifecycle.resume()
    modes.resume()
    system.resume()
    imports.has_cache = True
    clock.resume()
    vars(logging).update(_startTime=time.time_ns())
    for generator in generators:
        random.Random.seed(generator)

    zone.tzset()
    folder = os.environ.get("PWD", "/")
    try:
        os.chdir(folder)
    except OSError as error:
        raise SystemExit(f"cannot use the working directory {folder}: {error.strerror}") from None
    installed.load()
