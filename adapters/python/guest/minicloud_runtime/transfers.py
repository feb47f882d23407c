"""Makes a read or write without a buffer transfer as much as on Linux.

There, a file takes or gives everything at once, and programs rely on that: `os.write(fd, data)` is rarely in a loop.
The node limits the size of each call, which would cut off such data without an error.

The C library also keeps reporting the end of a file once it has met it, even if the file grows.
"""

import contextlib
import gc
import io
import os
import sys
from collections.abc import Callable
from typing import Any

from . import appending, file_requests

# All limits of the node are multiples of this. Another count means the end of the file, which saves a call.
PAGE_BYTES = 4096

system = dict(vars(os))
raw = dict(vars(io.FileIO))


def install() -> None:
    vars(os).update(write=write, pwrite=pwrite, read=read, pread=pread, readinto=readinto)

    # `open` creates this class in C, so a subclass would not do. Its attributes cannot be set in the usual way.
    methods = gc.get_referents(vars(io.FileIO))[0]
    methods.update(write=write_file, read=read_file, readall=read_rest, readinto=read_file_into)
    appending.install()
    sys._clear_internal_caches()


def write(descriptor: int, data: Any, /) -> int:
    count = put(descriptor, data, lambda rest, _: system["write"](descriptor, rest))
    if position := appending.positions.get(descriptor):
        position.note_write()
    return count


def pwrite(descriptor: int, data: Any, offset: int, /) -> int:
    return put(descriptor, data, lambda rest, done: system["pwrite"](descriptor, rest, offset + done))


def write_file(file: io.FileIO, data: Any, /) -> int | None:
    count = put(file.fileno(), data, lambda rest, _: raw["write"](file, rest))
    if position := appending.position_of(file):
        position.note_write()
    return count


def put(descriptor: int, data: Any, step: Callable[[Any, int], int]) -> int:
    try:
        count = step(data, 0)
        return finish(count, data, step) if count else count
    except OSError as error:
        raise file_requests.explain(error, descriptor, memoryview(data).nbytes) from None


def read(descriptor: int, size: int, /) -> bytes:
    if position := appending.positions.get(descriptor):
        return position.read(size)

    data = gather(descriptor, size, lambda left, _: system["read"](descriptor, left))
    if len(data) < size:
        forget_end(descriptor)
    return data


def pread(descriptor: int, size: int, offset: int, /) -> bytes:
    return gather(descriptor, size, lambda left, done: system["pread"](descriptor, left, offset + done))


def read_file(file: io.FileIO, size: int | None = -1, /) -> bytes | None:
    if size is None or size < 0:
        return read_rest(file)
    if file.readable() and (position := appending.position_of(file)):
        return position.read(size)

    data = gather(file.fileno(), size, lambda left, _: raw["read"](file, left))
    if len(data or b"") < size:
        forget_end(file.fileno())
    return data


def read_rest(file: io.FileIO, /) -> bytes | None:
    if file.readable() and (position := appending.position_of(file)):
        return position.read(-1)

    data: bytes | None = raw["readall"](file)
    forget_end(file.fileno())
    return data


def readinto(descriptor: int, buffer: Any, /) -> int:
    if position := appending.positions.get(descriptor):
        return position.read_into(buffer)
    return fill(descriptor, buffer, lambda rest, _: system["readinto"](descriptor, rest))


def read_file_into(file: io.FileIO, buffer: Any, /) -> int | None:
    if file.readable() and (position := appending.position_of(file)):
        return position.read_into(buffer)
    return fill(file.fileno(), buffer, lambda rest, _: raw["readinto"](file, rest))


def gather(descriptor: int, size: int, step: Callable[[int, int], bytes]) -> bytes:
    """`step` gets the number of bytes that are left, and of those that are done."""
    part = step(size, 0)
    if not part or not is_cut(descriptor, len(part), size):
        return part

    parts, done = [part], len(part)
    while done < size and (part := step(size - done, done)):
        parts.append(part)
        done += len(part)
    return b"".join(parts)


def fill(descriptor: int, buffer: Any, step: Callable[[Any, int], int]) -> int:
    count = step(buffer, 0)
    wanted = memoryview(buffer).nbytes
    if count and is_cut(descriptor, count, wanted):
        count = finish(count, buffer, step)
    if (count or 0) < wanted:
        forget_end(descriptor)
    return count


def forget_end(descriptor: int) -> None:
    """The C library asks the node again only after the position has changed."""
    if descriptor != 0:
        with contextlib.suppress(OSError):
            os.lseek(descriptor, os.lseek(descriptor, 1, os.SEEK_CUR) - 1, os.SEEK_SET)


def is_cut(descriptor: int, count: int, wanted: int) -> bool:
    """Standard input gives what it has, as on Linux. A task has no other pipes."""
    return count < wanted and count % PAGE_BYTES == 0 and descriptor != 0


def finish(done: int, buffer: Any, step: Callable[[Any, int], int]) -> int:
    """`step` gets the rest of the buffer, and its position. A full disk raises an error, also after a part."""
    with memoryview(buffer) as view:
        while done < view.nbytes:
            try:
                count = step(view.cast("B")[done:], done)
            except BlockingIOError:
                break
            if not count:
                break
            done += count
    return done
