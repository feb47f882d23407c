"""Changes to packages that assume threads, processes, a server of their own or an older Python.

A change applies when its module is imported, during the preload or later. So no other module sees the original.
"""

import errno
import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

from .. import translations
from . import concurrency, extended, huey, limiters, native, outdated, queues, samples, sentry, servers

CHANGES: dict[str, Callable[[Any], None]] = {
    **concurrency.CHANGES,
    **extended.CHANGES,
    **huey.CHANGES,
    **limiters.CHANGES,
    **native.CHANGES,
    **outdated.CHANGES,
    **queues.CHANGES,
    **samples.CHANGES,
    **sentry.CHANGES,
    **servers.CHANGES,
    "django.core.management.commands.compilemessages": translations.django,
}
# These modules import what WASI lacks, for functions that a task does not need. Only they get a placeholder, because
# other code tests for such a module by importing it.
PLACEHOLDERS = {
    "PIL.PdfParser": ("mmap",),
    "billiard.compat": ("_posixsubprocess",),
    "billiard.util": ("ctypes",),
    "prometheus_client.mmap_dict": ("mmap",),
    "rq.timeouts": ("ctypes",),
    "willow.plugins.wand": ("ctypes",),
}


class Placeholder(ModuleType):
    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)

        def refuse(*arguments: object, **options: object) -> None:
            raise OSError(errno.ENOTSUP, f"Python for WebAssembly lacks {self.__name__}.{name}")

        return refuse


class Finder:
    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in CHANGES or name in PLACEHOLDERS else None
        # A module of the project can have the name of a package.
        if spec is None or not (spec.origin or "").startswith("/site-packages/"):
            return None

        loader: Any = spec.loader
        execute = loader.exec_module

        def execute_and_change(module: ModuleType) -> None:
            lacking = [other for other in PLACEHOLDERS.get(name, ()) if other not in sys.modules]
            sys.modules.update({other: Placeholder(other) for other in lacking})
            try:
                execute(module)
            finally:
                for other in lacking:
                    del sys.modules[other]
            # A module that has returned from the snapshot has its change already.
            if name in CHANGES and sys.modules.get(name) is module:
                CHANGES[name](module)

        loader.exec_module = execute_and_change
        return spec


def install() -> None:
    sys.meta_path.insert(0, Finder())
