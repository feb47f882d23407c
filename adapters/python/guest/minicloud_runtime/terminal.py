"""Standard input and the prompts for passwords."""

import getpass
import io
import os
import sys
from typing import Any, TextIO

from . import lifecycle, output

# The client turns the echo off between these.
CONCEAL = "\x1b[8m"
REVEAL = "\x1b[28m"


class Input(io.RawIOBase):
    name = "<stdin>"
    mode = "rb"

    def fileno(self) -> int:
        return 0

    def isatty(self) -> bool:
        return output.is_terminal

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        output.flush()
        lifecycle.note_wait()
        data = os.read(0, len(buffer)) if output.is_open else b""
        buffer[: len(data)] = data
        return len(data)


def install() -> None:
    stdin = io.TextIOWrapper(io.BufferedReader(Input()), "utf-8", "surrogateescape", newline="\n")
    vars(sys).update(stdin=stdin, __stdin__=stdin)
    vars(getpass).update(getpass=ask_password)


def ask_password(prompt: str = "Password: ", stream: TextIO | None = None, *, echo_char: str | None = None) -> str:
    stream = stream or (output.stdout if output.is_terminal else output.stderr)
    stream.write(prompt + (CONCEAL if output.is_terminal else ""))
    stream.flush()
    try:
        line = sys.stdin.readline()
    finally:
        stream.write((REVEAL if output.is_terminal else "") + "\n")
        stream.flush()

    if not line:
        raise EOFError
    return line.removesuffix("\n")
