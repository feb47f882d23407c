"""Collects the settings of Gunicorn from its file, from GUNICORN_CMD_ARGS and from its command line, in that order."""

import argparse
import importlib
import os
import runpy
import shlex
import sys
from typing import Any, NoReturn

from .. import keys

TABLE = keys.Table("gunicorn")
# Each has the name of a setting, which can end with its default, then its kind and its options.
OPTIONS = [line.split() for line in keys.lines_of("gunicorn.options")]
DEFAULTS = dict(words[0].partition("=")[::2] for words in OPTIONS)
KINDS: dict[str, dict[str, Any]] = {
    "value": {},
    "list": {"action": "append"},
    "flag": {"action": "store_true"},
    "optional": {"nargs": "?", "const": True},
}
DEFAULT_FILE = "gunicorn.conf.py"


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        print(f"{self.prog}: {message}", file=sys.stderr)
        raise SystemExit(2)


def make_parser() -> Parser:
    parser = Parser("gunicorn", argument_default=argparse.SUPPRESS)
    parser.add_argument("application", nargs="*")
    for name, kind, *options in OPTIONS:
        if options:
            parser.add_argument(*options, dest=name.partition("=")[0], **KINDS[kind])
    return parser


# Part of the snapshot.
PARSER = make_parser()


def read(arguments: list[str]) -> dict[str, Any]:
    """Also enters the folder of `chdir`, because Gunicorn looks for the file there."""
    try:
        inherited = shlex.split(os.environ.get("GUNICORN_CMD_ARGS", ""))
    except ValueError as error:
        raise SystemExit(f"invalid GUNICORN_CMD_ARGS: {str(error).lower()}") from None

    own = vars(PARSER.parse_args(arguments))
    given = vars(PARSER.parse_args(inherited)) | own
    start = os.getcwd()
    enter(start, own.get("chdir", "."))

    location = given.pop("config", DEFAULT_FILE if os.path.isfile(DEFAULT_FILE) else None)
    settings = (of_file(location) if location else {}) | given
    enter(start if "chdir" in own else os.getcwd(), settings.pop("chdir", "."))
    if applications := settings.pop("application", None):
        settings["wsgi_app"] = applications[0]
    return settings


def changed(settings: dict[str, Any]) -> list[str]:
    """Returns the names of the settings that are switched on, and do not have their default."""
    return [name for name, value in settings.items() if value and str(value) not in ("0", DEFAULTS[name])]


def enter(start: str, folder: str) -> None:
    try:
        os.chdir(os.path.join(start, folder))
    except OSError as error:
        raise SystemExit(f"gunicorn: cannot enter the folder {folder}: {error.strerror}") from None
    if os.getcwd() not in sys.path:
        sys.path.insert(0, os.getcwd())


def of_file(location: str) -> dict[str, Any]:
    if location.startswith("python:"):
        variables = vars(importlib.import_module(location.removeprefix("python:")))
    elif os.path.isfile(path := location.removeprefix("file:")):
        variables = runpy.run_path(os.path.abspath(path), run_name="__config__")
    elif path == os.devnull:
        return {}
    else:
        raise SystemExit(f"gunicorn: no such configuration file: {path}")
    return {name: value for name, value in variables.items() if name in DEFAULTS and value is not None}
