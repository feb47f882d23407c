"""File locks and free space, which WASI lacks. The node takes them as advice with a special offset.

`host/engine/src/guest/capability/files/requests.rs` is the other side.
"""

import errno
import functools
import os

PROBE = 1 << 62
LOCK, SPACE = PROBE + 1, PROBE + 3
RANGE = 1 << 58


def send(descriptor: int, request: int, argument: int) -> None:
    if not has_support():
        raise OSError(errno.ENOSYS, "file locks need minicloud 0.6: upgrade this node")
    os.posix_fadvise(descriptor, request, argument, os.POSIX_FADV_NORMAL)


def explain(error: OSError, descriptor: int, size: int) -> OSError:
    """The C library reports every failed write as EIO, also that to a full disk."""
    try:
        if error.errno == errno.EIO:
            send(descriptor, SPACE, size)
    except OSError as cause:
        return cause if cause.errno in (errno.ENOSPC, errno.EDQUOT) else error
    return error


@functools.cache
def has_support() -> bool:
    descriptor = os.open("/", os.O_RDONLY)
    try:
        os.posix_fadvise(descriptor, PROBE, 0, os.POSIX_FADV_NORMAL)
    except OSError as error:
        return error.errno == errno.EALREADY
    finally:
        os.close(descriptor)
    return False
