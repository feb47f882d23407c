"""Shows the archive as the read-only folders `/python` and `/site-packages`.

Packages find their templates and data with `__file__` and ordinary file functions, which fails for an imported ZIP
file. So this module replaces those functions. The import system, `importlib.metadata` and tracebacks use them too.
The replacement of `open` also knows names such as `/dev/stdout`.
"""

import errno
import io
import os
import stat
import sys
import time
from collections.abc import Callable
from typing import Any

from .archive import Archive, error

STANDARD = "/python"
PACKAGES = "/site-packages"
ROOTS = (STANDARD, PACKAGES)
BUILD_TIME = int(time.time())
STREAMS = {"/dev/stdin": 0, "/dev/stdout": 1, "/dev/stderr": 2}
STREAMS |= {
    f"{folder}/{number}": number for folder in ("/dev/fd", "/proc/self/fd", "/proc/1/fd") for number in range(3)
}

archive = Archive("")


class Switch:
    """Calls one function for paths in the archive, and the original for all others."""

    def __init__(self, original: Callable[..., Any], replacement: Callable[..., Any]) -> None:
        self.__wrapped__ = original
        self.__name__ = self.__qualname__ = original.__name__
        self.replacement = replacement

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        path: Any = arguments[0] if arguments else options.get("file", options.get("path"))
        if not isinstance(path, str) and hasattr(path, "__fspath__"):
            path = os.fspath(path)

        # The C library would take it for the working directory.
        if isinstance(path, str) and not path:
            if self.replacement is access:
                return False
            raise error(errno.ENOENT, path)
        if isinstance(path, str) and path in STREAMS and self.replacement is open_file:
            options.pop("file", None)
            return open_stream(self.__wrapped__, STREAMS[path], *arguments[1:], **options)
        if isinstance(path, str) and path.startswith(ROOTS):
            path = os.path.normpath(path)
            if "/" + path.split("/")[1] in ROOTS:
                return self.replacement(path, *arguments[1:], **options)
        return self.__wrapped__(*arguments, **options)


class Content(io.BytesIO):
    name = ""
    mode = "rb"


class Entry:
    """The counterpart of `os.DirEntry`."""

    def __init__(self, folder: str, name: str) -> None:
        self.name = name
        self.path = f"{folder}/{name}"

    def __fspath__(self) -> str:
        return self.path

    def is_dir(self, *, follow_symlinks: bool = True) -> bool:
        return self.path in archive.folders

    def is_file(self, *, follow_symlinks: bool = True) -> bool:
        return self.path in archive.files

    def is_symlink(self) -> bool:
        return False

    is_junction = is_symlink

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return status(self.path)


class Listing:
    """The counterpart of `os.scandir`."""

    def __init__(self, folder: str, /, **_: Any) -> None:
        self.entries = iter([Entry(folder, name) for name in archive.names(folder)])

    def __iter__(self) -> "Listing":
        return self

    __enter__ = __iter__

    def __next__(self) -> Entry:
        return next(self.entries)

    def close(self, *_: object) -> None:
        self.entries = iter([])

    __exit__ = close


def install(location: str, folders: list[tuple[str, str]]) -> None:
    """Writes the archive from pairs of a real folder and its name, and replaces the functions in all modules."""
    archive.location = location
    for folder, path in folders:
        archive.add(folder, path)

    replacements: list[tuple[Callable[..., Any], Callable[..., Any]]] = [
        (open, open_file),
        (os.access, access),
        (os.listdir, lambda folder, /, **_: archive.names(folder)),
        (os.lstat, status),
        (os.scandir, Listing),
        (os.stat, status),
    ]
    switches = {id(original): Switch(original, replacement) for original, replacement in replacements}

    for module in list(sys.modules.values()):
        variables = vars(module)
        variables.update({name: switches[id(value)] for name, value in variables.items() if id(value) in switches})
    for functions in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        functions.update([switches[id(function)] for function in functions if id(function) in switches])


def open_file(
    path: str,
    /,
    mode: str = "r",
    buffering: int = -1,
    encoding: str | None = None,
    errors: str | None = None,
    newline: str | None = None,
    *_: Any,
    **__: Any,
) -> io.IOBase:
    if not set(mode) <= set("rbt"):
        raise error(errno.EROFS, path)

    content = Content(archive.read(path))
    content.name = path
    binary = io.BufferedReader(content, 8192)
    return binary if "b" in mode else io.TextIOWrapper(binary, encoding, errors, newline)


def open_stream(original: Callable[..., Any], number: int, mode: str = "r", *arguments: Any, **options: Any) -> Any:
    # Appending would seek.
    return original(number, mode.replace("a", "w").replace("+", ""), *arguments[:4], **options | {"closefd": False})


def status(path: str, /, **_: Any) -> os.stat_result:
    if path in archive.files:
        mode, size = stat.S_IFREG | 0o444, archive.files[path][2]
    elif path in archive.folders:
        mode, size = stat.S_IFDIR | 0o555, 0
    else:
        raise error(errno.ENOENT, path)

    times = {f"st_{kind}time_ns": BUILD_TIME * 10**9 for kind in "amc"}
    return os.stat_result((mode, abs(hash(path)), 0, 1, 0, 0, size, BUILD_TIME, BUILD_TIME, BUILD_TIME), times)


def access(path: str, /, mode: int, **_: Any) -> bool:
    return not mode & os.W_OK and (path in archive.files or path in archive.folders)
