"""Changes to the packages whose native code the build supplies."""

import os
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, Self

MISSING_FORMATS = {"AVIF": "AVIF", ".avif": "AVIF", "WEBP": "WebP", ".webp": "WebP"}


class Formats(dict[str, Any]):
    def __missing__(self, key: str) -> Any:
        if key in MISSING_FORMATS:
            raise KeyError(f"Pillow for WebAssembly has no {MISSING_FORMATS[key]}: use JPEG or PNG")
        raise KeyError(key)


class FileCopy(bytes):
    """Takes the place of a file that is mapped for reading."""

    def __new__(cls, descriptor: int, length: int, access: object) -> Self:
        return super().__new__(cls, os.pread(descriptor, length or os.fstat(descriptor).st_size, 0))

    def close(self) -> None:
        pass


def read_without_mmap(module: Any) -> None:
    module.mmap = SimpleNamespace(mmap=FileCopy, ACCESS_READ=None)


def name_missing_formats(module: Any) -> None:
    for table in ("EXTENSION", "SAVE", "SAVE_ALL"):
        setattr(module, table, Formats(getattr(module, table)))


def allow_lanes(module: Any) -> None:
    """The library computes the lanes one after the other, so the parameters and the hashes can be those of Linux."""
    module._is_wasm = lambda: False


CHANGES: dict[str, Callable[[Any], None]] = {
    "PIL.Image": name_missing_formats,
    "PIL.PdfParser": read_without_mmap,
    "argon2._utils": allow_lanes,
}
