"""The package `limits`, which Flask-Limiter and SlowAPI use. Its storage in memory removes old counters in a thread."""

import threading
import time
import types
from collections.abc import Callable
from typing import Any

PAUSE_SECONDS = 1.0


class Cleanup:
    """Takes the place of `threading.Timer`. It runs at once, and the storage starts no other one while it is alive."""

    def __init__(self, interval: float, function: Callable[[], None]) -> None:
        self.function, self.ends_at = function, 0.0

    def start(self) -> None:
        self.ends_at = time.monotonic() + PAUSE_SECONDS
        self.function()

    def is_alive(self) -> bool:
        return time.monotonic() < self.ends_at

    def cancel(self) -> None:
        self.ends_at = 0.0


def limits(module: Any) -> None:
    module.threading = types.SimpleNamespace(**vars(threading) | {"Timer": Cleanup})


CHANGES = {"limits.storage.memory": limits}
