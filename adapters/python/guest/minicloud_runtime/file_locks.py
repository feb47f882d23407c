"""The module `fcntl`. Its locks are those of Linux on the node, so they hold between instances, tasks and programs."""

import errno
import os
import time
from typing import Any, NoReturn

from . import file_requests, lifecycle, polling, system

# The values of Linux.
CONSTANTS = {"LOCK_SH": 1, "LOCK_EX": 2, "LOCK_NB": 4, "LOCK_UN": 8, "FD_CLOEXEC": 1}
CONSTANTS |= {"F_DUPFD": 0, "F_GETFD": 1, "F_SETFD": 2, "F_GETFL": 3, "F_SETFL": 4}
RANGE_KINDS = {CONSTANTS["LOCK_SH"]: 1, CONSTANTS["LOCK_EX"]: 2, CONSTANTS["LOCK_UN"]: 3}
# The node never waits for a lock, so a blocking call asks again after this time.
RETRY_SECONDS = 0.005

# By the inode of its file, the descriptor that has the lock of `lockf`. Such a lock belongs to the whole process.
holders: dict[int, int] = {}


def install() -> None:
    system.add_module("fcntl", flock=flock, lockf=lockf, fcntl=fcntl, ioctl=ioctl, **CONSTANTS)


def flock(file: Any, operation: int, /) -> None:
    lock(polling.number_of(file), operation, file_requests.LOCK, operation & ~CONSTANTS["LOCK_NB"])


def lock(descriptor: int, operation: int, request: int, argument: int) -> None:
    while True:
        try:
            return file_requests.send(descriptor, request, argument)
        except BlockingIOError:
            if operation & CONSTANTS["LOCK_NB"]:
                raise
        except OSError as error:
            if error.errno not in (errno.ENOLCK, errno.ENOSYS):
                raise
            # Some callers take any error for a lock that another process holds.
            lifecycle.note_once(
                "a file cannot be locked: mount its folder instead of the file, on a node of 0.6 or later"
            )
            raise
        time.sleep(RETRY_SECONDS)


def lockf(file: Any, operation: int, length: int = 0, start: int = 0, whence: int = 0, /) -> None:
    descriptor = polling.number_of(file)
    if whence:
        start += os.fstat(descriptor).st_size if whence == os.SEEK_END else os.lseek(descriptor, 0, os.SEEK_CUR)
    start, length = start + min(length, 0), abs(length)
    kind = RANGE_KINDS.get(operation & ~CONSTANTS["LOCK_NB"])
    if kind is None or not 0 <= start < file_requests.RANGE:
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))

    inode = os.fstat(descriptor).st_ino
    try:
        holder = holders[inode] if os.fstat(holders[inode]).st_ino == inode else descriptor
    except (KeyError, OSError):
        holder = descriptor
    lock(holder, operation, file_requests.PROBE + kind * file_requests.RANGE + start, length)
    holders[inode] = holder
    if operation & CONSTANTS["LOCK_UN"] and not (start or length):
        del holders[inode]


def fcntl(file: Any, command: int, argument: Any = 0, /) -> int:
    """A task starts no programs, so it does not matter whether they would inherit a descriptor."""
    if command not in (CONSTANTS["F_GETFD"], CONSTANTS["F_SETFD"]):
        refuse(f"fcntl with the command {command}")
    return CONSTANTS["FD_CLOEXEC"] if command == CONSTANTS["F_GETFD"] else 0


def ioctl(*arguments: object) -> NoReturn:
    raise OSError(errno.ENOTTY, os.strerror(errno.ENOTTY))


def refuse(what: str) -> NoReturn:
    lifecycle.note_once(f"the program has called {what}, which fails in WebAssembly")
    raise OSError(errno.ENOTSUP, f"Python for WebAssembly lacks {what}")
