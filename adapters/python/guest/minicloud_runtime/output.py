"""Standard output and standard error, in whole lines, because all instances of a task write to one log."""

import io
import os
import sys
from typing import Any

LINE_BYTES_MAX = 16 * 1024

# What dependencies print while they are preloaded is discarded.
is_open = False
is_terminal = False


class Descriptor(io.RawIOBase):
    def __init__(self, number: int, name: str) -> None:
        self.number = number
        self.name = name
        self.mode = "wb"

    def fileno(self) -> int:
        return self.number

    def isatty(self) -> bool:
        return is_terminal

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        return os.write(self.number, data) if is_open else len(data)


def install() -> None:
    sys.stdout, sys.stderr = stdout, stderr


def resume() -> None:
    global is_open, is_terminal
    is_open = True
    is_terminal = os.environ.get("MINICLOUD_TERMINAL") == "1"
    vars(sys).update(__stdout__=stdout, __stderr__=stderr)


def lines(descriptor: Descriptor) -> io.TextIOWrapper:
    buffer = io.BufferedWriter(descriptor, LINE_BYTES_MAX)
    return io.TextIOWrapper(buffer, "utf-8", "backslashreplace", line_buffering=True)


def flush() -> None:
    for stream in (sys.stdout, sys.stderr, stdout, stderr):
        # A program can close or replace the streams.
        try:
            stream.flush()
        except (AttributeError, OSError, ValueError):
            continue


stdout = lines(Descriptor(1, "<stdout>"))
stderr = lines(Descriptor(2, "<stderr>"))
