"""Loads modules from source, and shares their bytecode between the instances of a task.

The build cannot compile the user's modules, because the Python of its machine can have another version.
"""

import marshal
import os
import sys
from importlib.machinery import ExtensionFileLoader, FileFinder, ModuleSpec, SourceFileLoader
from importlib.util import source_hash, spec_from_loader
from types import CodeType, ModuleType
from typing import Any

from . import annotations, preloaded

CACHE = "/tmp/.python-bytecode"
# Smaller modules compile faster than a file can be read.
CACHED_BYTES_MIN = 512
# The folder in which componentize-py has found the extensions of the dependencies.
EXTENSIONS = "/0/extensions"

has_cache = False
# By their paths, the modules of packages that the snapshot has compiled, but cannot run without the application.
compiled: dict[str, CodeType] = {}


class Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        if preloaded.is_recording:
            preloaded.execute(name, self.path, self.get_code(name), vars(module))
        # The import system returns what `sys.modules` has afterwards.
        elif not (sys.modules.get(name) is module and preloaded.restore(name, self.path)):
            super().exec_module(module)

    def source_to_code(self, data: Any, path: Any, *_: Any, **options: Any) -> CodeType:  # type: ignore[override]
        if annotations.is_eager and isinstance(data, bytes) and not str(path).startswith("/python/"):
            data = annotations.rewritten(data, path)
        return super().source_to_code(data, path, **options)

    def get_code(self, fullname: str) -> CodeType:
        path = self.get_filename(fullname)
        if path in compiled:
            return compiled[path]

        source = self.get_data(path)
        if not has_cache or len(source) < CACHED_BYTES_MIN:
            return self.source_to_code(source, path)

        # The name depends on the content, because files of different images can have the same time and size.
        cached = f"{CACHE}/{source_hash(os.fsencode(path) + source).hex()}"
        try:
            with open(cached, "rb", buffering=0) as file:
                code: CodeType = marshal.loads(file.read())
        except (OSError, EOFError, ValueError):
            code = self.source_to_code(source, path)
            store(cached, marshal.dumps(code))
        return code


class Extensions:
    """Finds the native modules that are linked into the component. The path of their file has become their name."""

    def __init__(self) -> None:
        self.paths = {name.removesuffix(".abi3.so"): f"{EXTENSIONS}/{name}" for name in os.listdir(EXTENSIONS)}

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        return spec_from_loader(name, ExtensionFileLoader(name, self.paths[name])) if name in self.paths else None


def install() -> None:
    # It comes first, because a folder with type hints can have the name of the extension.
    sys.meta_path.insert(0, Extensions())
    sys.dont_write_bytecode = True
    sys.path_hooks[:] = [FileFinder.path_hook((Loader, [".py"]))]
    sys.path_importer_cache.clear()


def compile_ahead(stem: str) -> None:
    """Compiles the module at a path without its extension, if it exists."""
    for path in filter(os.path.isfile, (f"{stem}.py", f"{stem}/__init__.py")):
        loader = Loader(stem, path)
        compiled[path] = loader.source_to_code(loader.get_data(path), path)


def store(path: str, data: bytes) -> None:
    temporary = f"{path}.{preloaded.urandom(8).hex()}"
    try:
        if not os.path.isdir(CACHE):
            os.mkdir(CACHE)
        with open(temporary, "wb") as file:
            file.write(data)
        os.replace(temporary, path)
    except OSError:
        # Without a writable /tmp, each instance compiles for itself.
        return


def forget(names: list[str]) -> None:
    """Removes preloaded modules whose names the project uses for its own modules."""
    for name in names:
        preloaded.hidden.pop(name, None)
        if name in sys.modules and isinstance(getattr(sys.modules[name], "__loader__", None), SourceFileLoader):
            for loaded in [loaded for loaded in sys.modules if loaded.partition(".")[0] == name]:
                del sys.modules[loaded]
