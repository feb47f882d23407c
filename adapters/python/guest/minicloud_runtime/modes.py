"""The modes of files and folders. The node applies them, but always leaves its own user the right to read and write."""

import errno
import os
from typing import Any

from . import appending, file_requests, lifecycle

# What the node gives to new files anyway.
USUAL_MASK = 0o022

system = dict(vars(os))
mask = USUAL_MASK


def install() -> None:
    # Like functions in C, these must not become methods when a class refers to them.
    functions: dict[str, Any] = {"open": open_file, "mkdir": mkdir, "chmod": chmod, "fchmod": chmod, "umask": umask}
    for name, function in functions.items():
        vars(os)[name] = staticmethod(function)
        if system.get(name) in os.supports_dir_fd:
            os.supports_dir_fd.add(vars(os)[name])


def open_file(path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
    # On Linux, O_RDONLY is 0, and programs leave it out.
    if not flags & vars(os)["O_ACCMODE"]:
        flags |= os.O_RDONLY

    is_new = flags & os.O_CREAT and is_private(mode) and (flags & os.O_EXCL or not exists(path, dir_fd))
    descriptor: int = system["open"](path, flags, mode, dir_fd=dir_fd)
    appending.note_open(descriptor, flags)
    if is_new:
        try:
            chmod(descriptor, mode & ~mask)
        except OSError:
            os.close(descriptor)
            raise
    return descriptor


def mkdir(path: Any, mode: int = 0o777, *, dir_fd: int | None = None) -> None:
    system["mkdir"](path, mode, dir_fd=dir_fd)
    if is_private(mode):
        chmod(path, mode & ~mask, dir_fd=dir_fd)


def is_private(mode: int) -> bool:
    """Returns whether a new file must be closed to somebody who could otherwise read it."""
    return bool(lifecycle.role) and (mode & ~mask & 0o044) != 0o044


def exists(path: Any, folder: int | None) -> bool:
    try:
        os.stat(path, dir_fd=folder)
    except OSError:
        return False
    return True


def chmod(path: Any, mode: int, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> None:
    descriptor = path if isinstance(path, int) else system["open"](path, os.O_RDONLY, dir_fd=dir_fd)
    try:
        # `stat` reports no modes, so a program that copies or extends one passes none of the owner's bits.
        if lifecycle.role and mode & 0o400:
            file_requests.send(descriptor, file_requests.MODE, mode & 0o777)
    except OSError as error:
        # An older node is no reason to fail, because temporary files have a mode too.
        if error.errno != errno.ENOSYS:
            raise
        lifecycle.note_once(str(error.strerror))
    finally:
        if not isinstance(path, int):
            os.close(descriptor)


def umask(new: int, /) -> int:
    global mask
    previous, mask = mask, new & 0o777
    return previous
