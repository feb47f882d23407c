"""What the node checks in one handshake, in place of its own roots."""

import contextlib
import importlib
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import WireError

# Only a task has these modules, and only while its snapshot is made.
try:
    NODE: Any = importlib.import_module("wit_world.imports.trust")
    FAILURE: Any = importlib.import_module("componentize_py_types").Err
except ImportError:
    NODE = FAILURE = None


class Trust(NamedTuple):
    # Both are `None` to accept any certificate.
    path: str | None = None
    authorities: str | None = None
    checks_name: bool = False

    @contextlib.contextmanager
    def applied(self) -> Iterator[None]:
        try:
            NODE.replace(self.authorities, self.checks_name)
        except FAILURE as error:
            raise WireError(f'could not read root certificate file "{self.path}": {error.value}') from None
        try:
            yield
        finally:
            NODE.reset()
