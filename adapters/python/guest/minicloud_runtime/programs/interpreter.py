"""The command line of `python`."""

import builtins
import code
import os
import re
import runpy
import sys
import types
import warnings
from typing import Any, NamedTuple

from .. import imports, keys, lifecycle
from . import installed

# These flags are about buffers, bytecode and `site`, or only add diagnostics.
HARMLESS_FLAGS = "bBdqRsSuv"
TABLE = keys.Table("python")
DEFAULTS = keys.lines_of("python.defaults")
SERVER_CALL = re.compile(rb"\b(?:app|application|server|socketio|uvicorn)\.run\(|\b(?:serve|serve_forever|run_app)\(")


class Command(NamedTuple):
    # `-c`, `-m`, `-` for standard input, `-V` or `file`.
    kind: str
    target: str
    arguments: list[str]
    has_own_folder: bool = True


def parse(words: list[str]) -> Command:
    words, has_own_folder = list(words), not os.environ.get("PYTHONSAFEPATH")
    filters = [text for text in os.environ.get("PYTHONWARNINGS", "").split(",") if text]
    kind = target = ""
    while not kind and words and words[0].startswith("-") and words[0] != "-":
        word = words.pop(0)
        if word == "--":
            break
        flags = "V" if word == "--version" else word[1:]
        while flags:
            flag, flags = flags[0], flags[1:]
            if flag in "cmWX":
                if not flags and not words:
                    raise usage_error(f"the option -{flag} needs a value")
                value, flags = flags or words.pop(0), ""
                if flag == "W":
                    filters.append(value)
                elif flag != "X":
                    kind, target = f"-{flag}", value
            elif flag == "V":
                kind = "-V"
            elif flag in "EIOPi":
                has_own_folder &= flag not in "IP"
                if flag in "Oi" or (flag in "EI" and os.environ.get("PYTHONPATH")):
                    TABLE.check([f"-{flag}"])
            elif flag not in HARMLESS_FLAGS:
                raise usage_error(f"unknown option {word}")

    vars(warnings)["_processoptions"](filters)
    if not kind:
        target = words.pop(0) if words else "-"
        kind = "-" if target == "-" else "file"
    return Command(kind, target, words, has_own_folder)


def check_variables() -> None:
    """Python itself ignores a variable that it does not know, such as PYTHON_VERSION."""
    known = [name for name in os.environ if name.startswith("PYTHON") and TABLE.find(name)]
    TABLE.check(name for name in known if f"{name}={os.environ[name]}" not in DEFAULTS and os.environ[name])


def usage_error(text: str) -> SystemExit:
    print(f"python: {text}: use python [-c CODE | -m MODULE | FILE | -] [ARGUMENTS]", file=sys.stderr)
    return SystemExit(2)


def run(command: Command) -> None:
    if command.kind == "-V":
        print(f"Python {sys.version.split()[0]}")
        return

    main = sys.modules["__main__"] = types.ModuleType("__main__")
    variables = vars(main)
    variables["__builtins__"] = builtins
    sys.argv[:] = [command.target if command.kind == "file" else command.kind, *command.arguments]
    path = os.path.abspath(command.target)
    if command.kind == "file" and os.path.isdir(path):
        installed.prepend([path])
        vars(runpy)["_run_module_as_main"]("__main__", alter_argv=False)
        return

    if command.has_own_folder:
        folders = {"file": os.path.dirname(os.path.realpath(path)), "-m": os.getcwd()}
        installed.prepend([folders.get(command.kind, "")])

    if command.kind == "file":
        run_file(path, variables)
    elif command.kind == "-m":
        run_module(command.target)
    elif command.kind == "-c":
        run_text(os.fsencode(command.target), "<string>", variables)
    elif sys.stdin.isatty():
        code.interact(f"Python {sys.version.split()[0]} on {sys.platform}", local=variables, exitmsg="")
    else:
        run_text(sys.stdin.buffer.read(), "<stdin>", variables)


def run_text(source: bytes, name: str, variables: dict[str, Any]) -> None:
    exec(imports.Loader("__main__", name).source_to_code(source, name), variables)  # noqa: S102


def run_file(path: str, variables: dict[str, Any]) -> None:
    loader = imports.Loader("__main__", path)
    try:
        source = loader.get_data(path)
    except OSError as error:
        print(f"python: can't open file {path!r}: {error.strerror}", file=sys.stderr)
        raise SystemExit(2) from None

    if SERVER_CALL.search(source):
        lifecycle.expect_wait(lifecycle.SUSPECTED_SERVER_SECONDS)
    variables.update(__file__=path, __loader__=loader, __cached__=None)
    exec(loader.get_code("__main__"), variables)  # noqa: S102


def run_module(name: str) -> None:
    if name in ("pip", "venv", "ensurepip"):
        raise SystemExit(
            f"python -m {name} cannot run in a task: add the packages to the dependencies, and build again"
        )

    # The snapshot can contain the module.
    warnings.filterwarnings("ignore", r".* found in sys\.modules after import of package", RuntimeWarning)
    vars(runpy)["_run_module_as_main"](name)
