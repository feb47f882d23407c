"""The modes of files and folders. The node applies them, but always leaves its own user the right to read and write.

They travel in the times of a file. `host/engine/src/guest/capability/files/modes.rs` describes that.
"""

import gc
import os
from collections.abc import Callable
from typing import Any

from . import appending, lifecycle

MASK = 9_000_000_000
NEXT, CHANGE = MASK + 1, MASK + 2
# For requests that concern no file.
NO_FILE = "/dev/null"

system = dict(vars(os))
mask = 0o022
# False during the build, and on a node older than 0.6.
has_support = False


def install() -> None:
    # Like functions in C, these must not become methods when a class refers to them.
    functions: dict[str, Any] = {"open": open_file, "mkdir": mkdir, "chmod": chmod, "fchmod": chmod, "umask": umask}
    functions["fstat"] = reporting(os.fstat)
    for name, function in functions.items():
        vars(os)[name] = staticmethod(function)
        if system.get(name) in os.supports_dir_fd:
            os.supports_dir_fd.add(vars(os)[name])

    # These are switches of `library`, to which other modules refer already.
    for switch in (os.stat, os.lstat):
        vars(switch)["__wrapped__"] = reporting(vars(switch)["__wrapped__"])
    gc.get_referents(vars(os.DirEntry))[0]["stat"] = reporting(vars(os.DirEntry)["stat"])


def resume() -> None:
    global has_support, mask
    mask = int(os.environ.pop("MINICLOUD_UMASK", "22"), 8)
    try:
        os.utime(NO_FILE, (MASK, mask))
        has_support = True
    except OSError:
        has_support = False


def reporting(function: Callable[..., os.stat_result]) -> Callable[..., os.stat_result]:
    def stat(*arguments: Any, **options: Any) -> os.stat_result:
        found = function(*arguments, **options)
        if not has_support:
            return found
        reduced: Any = found.__reduce__()
        (mode, *others), named = reduced[1]
        return os.stat_result((mode & ~0o777 | found.st_ctime_ns % 10_000, *others), named)

    return stat


def open_file(path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
    # On Linux, O_RDONLY is 0, and programs leave it out.
    if not flags & vars(os)["O_ACCMODE"]:
        flags |= os.O_RDONLY

    path = os.fspath(path)
    if flags & os.O_CREAT and mode != 0o666:
        send(NO_FILE, NEXT, mode)
    descriptor: int = system["open"](path, flags, mode, dir_fd=dir_fd)
    appending.note_open(descriptor, flags)
    return descriptor


def mkdir(path: Any, mode: int = 0o777, *, dir_fd: int | None = None) -> None:
    path = os.fspath(path)
    if mode != 0o777:
        send(NO_FILE, NEXT, mode)
    system["mkdir"](path, mode, dir_fd=dir_fd)


def chmod(path: Any, mode: int, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> None:
    # The C library would take an empty path for the working directory.
    if not has_support or path in ("", b""):
        os.stat(path, dir_fd=dir_fd)
    send(path, CHANGE, mode, dir_fd=dir_fd, follow_symlinks=follow_symlinks)


def umask(new: int, /) -> int:
    global mask
    previous, mask = mask, new & 0o777
    send(NO_FILE, MASK, mask)
    return previous


def send(path: Any, request: int, mode: int, **options: Any) -> None:
    if has_support:
        os.utime(path, (request, mode & 0o7777), **options)
    else:
        # An older node is no reason to fail, because temporary files have a mode too.
        lifecycle.note_once("the modes of files need minicloud 0.6: upgrade this node")
