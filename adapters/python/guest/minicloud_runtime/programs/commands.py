"""Chooses the program for a command line."""

import importlib
import os
import re
import sys
from collections.abc import Callable

from .. import lifecycle
from . import gunicorn, installed, interpreter, serving, uvicorn, uwsgi

# `builder/programs.py` lists the programs that need no package.
OWN: dict[str, Callable[[list[str]], None]] = {"gunicorn": gunicorn.run, "uwsgi": uwsgi.run}
# These are ready when they listen. Other console scripts are ready when they start.
SERVERS = ("daphne", "fastapi", "hypercorn", "uvicorn", "waitress", "waitress-serve", "http.server")
SERVER_COMMANDS = {"run", "runserver", "serve"}
WORKERS = ("alembic", "celery", "django", "flask", "rq")
DETECTED_PORT = 80


def run(words: list[str]) -> None:
    if not words:
        raise SystemExit("the task has no command: name a program, such as python app.py")
    name, arguments = os.path.basename(words[0]), words[1:]
    sys.argv[:] = sys.orig_argv[:] = words
    interpreter.check_variables()
    customize()

    if re.fullmatch(r"python(3(\.\d+)?)?", name):
        run_python(interpreter.parse(arguments))
    elif name == "minicloud-serve":
        serve_detected()
    elif own := replacement_of(name):
        own(arguments)
    else:
        expect(name, arguments)
        installed.run_script(name)


def customize() -> None:
    """Python imports this module before any program."""
    folders = os.environ.get("PYTHONPATH", "").split(":")
    if any(folder and os.path.isfile(f"{folder}/sitecustomize.py") for folder in folders):
        try:
            importlib.import_module("sitecustomize")
        except Exception as error:  # noqa: BLE001 - Python continues after any error
            print(f"Error in sitecustomize: {type(error).__name__}: {error}", file=sys.stderr)


def run_python(command: interpreter.Command) -> None:
    if command.kind == "-m" and (own := replacement_of(command.target)):
        installed.prepend([os.getcwd()])
        own(command.arguments)
        return

    is_known = command.kind == "-m" and command.target in (*SERVERS, *WORKERS)
    if is_known or os.path.basename(command.target) == "manage.py":
        expect(command.target, command.arguments)
    else:
        lifecycle.expect_wait(0)
    interpreter.run(command)


def replacement_of(name: str) -> Callable[[list[str]], None] | None:
    if name == "uvicorn" and not uvicorn.is_installed():
        return uvicorn.run_without_package
    return OWN.get(name)


def expect(name: str, arguments: list[str]) -> None:
    if name in SERVERS:
        lifecycle.expect_server()
    elif SERVER_COMMANDS & set(arguments):
        lifecycle.expect_wait(lifecycle.SUSPECTED_SERVER_SECONDS)
    else:
        lifecycle.expect_worker()


def serve_detected() -> None:
    found = installed.settings["application"]
    if found is None:
        raise SystemExit(installed.settings["problem"])

    lifecycle.expect_server()
    os.chdir("/app")
    installed.prepend([os.path.normpath(f"/app/{folder}") for folder in found["folders"]])
    application, address = serving.load(f"{found['module']}:{found['expression']}"), serving.Address(DETECTED_PORT)
    if not serving.is_asgi(application):
        serving.offer_wsgi("the application", application, address, serving.Options())
    elif lifecycle.has_instances:
        uvicorn.serve_simply(application, address, 1)
    else:
        uvicorn.serve(application, address, {})
