"""Adds extensions for WebAssembly to installed packages. `guest/minicloud_runtime/imports.py` finds them."""

import csv
import importlib
from pathlib import Path

from . import packages
from .substitutes import row_of

GUEST = Path(__file__).resolve().parent.parent / "guest"


def assemble(text: str) -> bytes:
    return bytes(importlib.import_module("wasmtime").wat2wasm(text))


def add_extension(info: Path, module: str, library: bytes) -> None:
    """The name of a library that is no module has a hyphen."""
    add_file(info, f"{packages.EXTENSIONS}/{module}.abi3.so", library)


def add_file(info: Path, name: str, data: bytes) -> None:
    """Adds a file to the package that has the folder `info`."""
    (info.parent / name).parent.mkdir(exist_ok=True)
    (info.parent / name).write_bytes(data)
    with open(info / "RECORD", "a", encoding="utf-8", newline="") as file:
        csv.writer(file).writerow(row_of(name, data))
