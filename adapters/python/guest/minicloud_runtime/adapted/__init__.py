"""Changes to packages that assume threads, processes or a server of their own.

A change applies when its module is imported, during the preload or later. So no other module sees the original.
"""

import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

from . import concurrency, queues, servers

CHANGES: dict[str, Callable[[Any], None]] = concurrency.CHANGES | queues.CHANGES | servers.CHANGES


class Finder:
    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in CHANGES else None
        # A module of the project can have the name of a package.
        if spec is None or not (spec.origin or "").startswith("/site-packages/"):
            return None

        loader: Any = spec.loader
        execute = loader.exec_module

        def execute_and_change(module: ModuleType) -> None:
            execute(module)
            CHANGES[name](module)

        loader.exec_module = execute_and_change
        return spec


def install() -> None:
    sys.meta_path.insert(0, Finder())
