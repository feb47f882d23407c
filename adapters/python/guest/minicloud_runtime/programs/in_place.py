"""Runs a tool inside the program that asks for it with `os.system` or `subprocess`, because there are no processes.

Only tools that read and write files, and leave nothing behind in the interpreter, can run like this.
"""

import errno
import os
import pkgutil
import re
import shlex
import subprocess
import sys
from typing import Any

from . import ending, installed

TOOLS = ("pybabel",)
SHELL_SYNTAX = re.compile(r"[|&;<>()$`*?~#\n]")

original_call, original_run = subprocess.call, subprocess.run


def install() -> None:
    vars(os).update(system=system)
    vars(subprocess).update(call=call, run=run)


def system(command: str) -> int:
    if words := words_of(command, shell=True):
        return status_of(words) << 8
    raise OSError(errno.ENOTSUP, "WebAssembly does not support processes")


def call(args: Any, *arguments: Any, **options: Any) -> int:
    words = not arguments and words_of(args, **options)
    return status_of(words) if words else original_call(args, *arguments, **options)


def run(args: Any, *arguments: Any, check: bool = False, **options: Any) -> Any:
    words = not arguments and words_of(args, **options)
    if not words:
        return original_run(args, *arguments, check=check, **options)

    result: subprocess.CompletedProcess[bytes] = subprocess.CompletedProcess(args, status_of(words))
    if check:
        result.check_returncode()
    return result


def words_of(command: Any, shell: bool = False, **others: Any) -> list[str]:
    """Returns no words unless the command is a tool with plain arguments, and without redirections."""
    words: list[str] = []
    if shell and isinstance(command, str) and not SHELL_SYNTAX.search(command):
        words = shlex.split(command)
    elif not shell and isinstance(command, list | tuple):
        words = [os.fsdecode(word) for word in command]
    is_tool = words and words[0] in TOOLS and words[0] in installed.settings.get("scripts", {})
    return words if is_tool and not others else []


def status_of(words: list[str]) -> int:
    own = sys.argv[:]
    sys.argv[:] = words
    try:
        sys.exit(pkgutil.resolve_name(installed.settings["scripts"][words[0]])())
    except (Exception, SystemExit) as error:  # noqa: BLE001 - a process would end with a status
        return ending.status_of(error)
    finally:
        sys.argv[:] = own
