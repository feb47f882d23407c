"""Keeps the position of each file that is open for appending.

The C library reports the end of such a file as its position, and does not move there after a write. A file in mode `a+`
would read as empty, and `truncate()` would do nothing. Writes still go through the library, so each is atomic.
"""

import errno
import gc
import io
import os
from collections.abc import Callable
from typing import Any

system = dict(vars(os))
raw = dict(vars(io.FileIO))


class Position:
    def __init__(self, descriptor: int, offset: int | None, *, is_readable: bool) -> None:
        self.descriptor, self.is_readable = descriptor, is_readable
        # None means the end. A log that is only written then needs no further call for each line.
        self.offset = offset

    def size(self) -> int:
        return os.fstat(self.descriptor).st_size

    def tell(self) -> int:
        return self.size() if self.offset is None else self.offset

    def seek(self, offset: int, whence: int) -> int:
        starts: dict[int, Callable[[], int]] = {os.SEEK_SET: int, os.SEEK_CUR: self.tell, os.SEEK_END: self.size}
        if whence not in starts or (offset := starts[whence]() + offset) < 0:
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
        self.offset = offset
        return offset

    def read(self, size: int) -> bytes:
        start = self.tell()
        data = os.pread(self.descriptor, size if size >= 0 else max(0, self.size() - start), start)
        self.offset = start + len(data)
        return data

    def read_into(self, buffer: Any) -> int:
        view = memoryview(buffer).cast("B")
        data = self.read(len(view))
        view[: len(data)] = data
        return len(data)

    def note_write(self) -> None:
        self.offset = self.size() if self.is_readable else None


positions: dict[int, Position] = {}


def install() -> None:
    vars(os).update(lseek=lseek, close=staticmethod(close))
    gc.get_referents(vars(io.FileIO))[0].update(seek=seek, tell=tell, truncate=truncate, close=close_file)


def note_open(descriptor: int, flags: int) -> None:
    positions.pop(descriptor, None)
    if flags & os.O_APPEND:
        positions[descriptor] = Position(descriptor, 0, is_readable=bool(flags & os.O_RDONLY))


def position_of(file: io.FileIO) -> Position | None:
    """`open` does not use `os.open`, so its files get their position here."""
    descriptor = file.fileno()
    if "a" in file.mode and descriptor > 2 and "_has_position" not in vars(file):
        vars(file)["_has_position"] = True
        positions[descriptor] = Position(descriptor, None, is_readable=file.readable())
        positions[descriptor].note_write()
    return positions.get(descriptor)


def lseek(descriptor: int, offset: int, whence: int, /) -> int:
    position = positions.get(descriptor)
    return position.seek(offset, whence) if position else int(system["lseek"](descriptor, offset, whence))


def seek(file: io.FileIO, offset: int, whence: int = os.SEEK_SET, /) -> int:
    position = position_of(file)
    return position.seek(offset, whence) if position else int(raw["seek"](file, offset, whence))


def tell(file: io.FileIO, /) -> int:
    position = position_of(file)
    return position.tell() if position else int(raw["tell"](file))


def truncate(file: io.FileIO, size: int | None = None, /) -> int:
    return int(raw["truncate"](file, tell(file) if size is None else size))


def close(fd: int) -> None:
    positions.pop(fd, None)
    system["close"](fd)


def close_file(file: io.FileIO, /) -> None:
    if positions and not file.closed and file.closefd:
        positions.pop(file.fileno(), None)
    raw["close"](file)
