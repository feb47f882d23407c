"""The identity of the threads that a program would have on Linux.

All code runs in one real thread. A function for a thread pool still runs as a `Worker`, which has its own id, `Thread`
object and thread-local values. Two requests therefore share such values only if they would share a thread.
"""

import _thread
import itertools
import sys
import threading
import types
import weakref
from collections.abc import Callable
from typing import Any, Self

from . import keys, output

# As many as AnyIO has threads. A pool drops further idle workers, with their thread-local values.
IDLE_WORKERS_MAX = 40

idents = itertools.count(_thread.get_ident() + 1)
active: dict[int, threading.Thread] = vars(threading)["_active"]


class Worker:
    def __init__(self, name: str, thread: threading.Thread | None = None) -> None:
        if thread is None:
            thread = threading.Thread(name=name)
            vars(thread)["_ident"] = next(idents)
            vars(thread)["_started"].set()
        self.thread, self.ident = thread, thread.ident or 0

    def run(self, function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        global current
        outer, current = current, self
        is_new = self.ident not in active
        active[self.ident] = self.thread
        try:
            return function(*arguments, **options)
        finally:
            current = outer
            if is_new:
                del active[self.ident]


class Pool:
    """Reuses the worker that became idle last, as the real pools do."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.idle: list[Worker] = []

    def take(self) -> Worker:
        return self.idle.pop() if self.idle else Worker(self.name)

    def put_back(self, worker: Worker) -> None:
        if len(self.idle) < IDLE_WORKERS_MAX:
            self.idle.append(worker)


class Values:
    """The attributes of one `local` for each worker. `ident` is the worker whose attributes are its `__dict__`."""

    def __init__(self, arguments: tuple[Any, ...], options: dict[str, Any]) -> None:
        self.arguments, self.options = arguments, options
        self.by_worker: weakref.WeakKeyDictionary[Worker, dict[str, Any]] = weakref.WeakKeyDictionary()
        self.ident = current.ident


class local:
    """Takes the place of `threading.local`."""

    __slots__ = ("__dict__", "__weakref__", "_minicloud_values")

    def __new__(cls, /, *arguments: Any, **options: Any) -> Self:
        if (arguments or options) and cls.__init__ is object.__init__:
            raise TypeError("Initialization arguments are not supported")

        self, values = object.__new__(cls), Values(arguments, options)
        object.__setattr__(self, "_minicloud_values", values)
        values.by_worker[current] = attribute_of(self, "__dict__")
        return self

    def __getattribute__(self, name: str) -> Any:
        if values_of(self).ident != current.ident:
            switch(self)
        return attribute_of(self, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if values_of(self).ident != current.ident:
            switch(self)
        object.__setattr__(self, name, value)

    def __delattr__(self, name: str) -> None:
        switch(self)
        object.__delattr__(self, name)

    def __reduce__(self) -> Any:
        raise TypeError(f"cannot pickle '{type(self).__name__}' object")


class RLock(_thread.RLock):  # type: ignore[misc]  # Only its stub is final.
    """Excludes other workers. They cannot wait, because the owner continues only after they have returned."""

    __slots__ = ("_minicloud_owner",)
    _minicloud_owner: int

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if is_held(self) and self._minicloud_owner != current.ident and not keys.is_skipped("python", "RLock"):
            if not blocking or timeout >= 0:
                return False
            remedy = "a task has no threads, so release the lock before the call to a thread pool"
            message = keys.refusal("python", "RLock", "waiting for an RLock", remedy)
            # A pool keeps the exception in a future, which nobody may read.
            output.stderr.write(f"minicloud: {message}\n")
            raise RuntimeError(message)

        self._minicloud_owner = current.ident
        return take(self, blocking, timeout)

    __enter__ = acquire


is_held: Callable[[RLock], bool] = vars(_thread.RLock)["_is_owned"]
take: Callable[[RLock, bool, float], bool] = _thread.RLock.acquire
attribute_of = object.__getattribute__
values_of: Callable[[local], Values] = vars(local)["_minicloud_values"].__get__
current = Worker("", threading.main_thread())


def install() -> None:
    # The locks of the import system belong to the real thread. A worker could otherwise wait for its own caller.
    vars(sys.modules["_frozen_importlib"]).update(_thread=types.SimpleNamespace(**vars(_thread)))
    # Like a function in C, this one must not become a method when a class refers to it.
    get_ident = staticmethod(lambda: current.ident)
    vars(_thread).update(_local=local, get_ident=get_ident)
    vars(threading).update(local=local, _CRLock=RLock, get_ident=get_ident)


def switch(owner: local) -> None:
    """Shows the attributes of the current worker. A subclass is initialised once for each worker."""
    values = values_of(owner)
    is_new = current not in values.by_worker
    values.ident = current.ident
    object.__setattr__(owner, "__dict__", values.by_worker.setdefault(current, {}))
    if not is_new:
        return

    try:
        type(owner).__init__(owner, *values.arguments, **values.options)
    except BaseException:
        del values.by_worker[current]
        values.ident = 0
        raise
