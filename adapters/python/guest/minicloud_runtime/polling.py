"""`select.poll` and `select.select` for streams of WASI that the C library does not know.

Such a stream gets a number that looks like a file descriptor. `selectors` and `asyncio` then work unchanged.
"""

import itertools
import math
import select
import signal
import time
from collections.abc import Callable, Iterable
from select import POLLIN, POLLNVAL, POLLOUT
from typing import Any, Protocol

from wit_world.imports import monotonic_clock, poll

from . import lifecycle, signals

# Above all descriptors of the C library.
NUMBER_MIN = 1_000_000
# The longest single wait, and the one while descriptors of the C library must be checked too.
WAIT_SECONDS_MAX = 3600.0
MIXED_WAIT_SECONDS = 0.005
# With more sources, one call to the node finds the ready ones faster than a call for each.
ASKED_SOURCES_MAX = 3


class Source(Protocol):
    def ready(self, events: int) -> int:
        """Returns those of the events for which an operation would not block."""

    def pollables(self, events: int) -> list[Any]:
        """Returns what to wait for until `ready` can give another answer."""


native_poll = select.poll
numbers = itertools.count(NUMBER_MIN)
sources: dict[int, Source] = {}
# Work that continues during waits. Each function returns whether it is done.
chores: list[Callable[[], bool]] = []


class Poll:
    def __init__(self) -> None:
        self.interests: dict[int, int] = {}

    def register(self, file: Any, eventmask: int = POLLIN | POLLOUT) -> None:
        self.interests[number_of(file)] = eventmask

    modify = register

    def unregister(self, file: Any) -> None:
        del self.interests[number_of(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        deadline = deadline_of(None if timeout is None or timeout < 0 else timeout / 1000)
        signals.has_woken_loop = False
        while True:
            ready = wait_once(self.interests, deadline)
            if ready or signals.has_woken_loop or time.monotonic() >= deadline:
                return ready


def install() -> None:
    vars(select).update(poll=Poll, select=select_files)
    # Like a function in C, this one must not become a method when a class refers to it.
    vars(time).update(sleep=staticmethod(sleep))
    vars(signal).update(pause=pause)


def register(source: Source) -> int:
    number = next(numbers)
    sources[number] = source
    return number


def wait(interests: dict[int, int], timeout: float | None) -> list[tuple[int, int]]:
    """Returns the descriptors that are ready with their events, or nothing after `timeout` seconds."""
    deadline = deadline_of(timeout)
    while not (ready := wait_once(interests, deadline)) and time.monotonic() < deadline:
        pass
    return ready


def sleep(seconds: float, /) -> None:
    if not seconds >= 0:
        raise ValueError("sleep length must be non-negative")
    wait({}, seconds)


def pause() -> None:
    count = signals.delivered
    while signals.delivered == count:
        wait_once({}, math.inf)


def deadline_of(timeout: float | None) -> float:
    return math.inf if timeout is None else time.monotonic() + timeout


def wait_once(interests: dict[int, int], deadline: float) -> list[tuple[int, int]]:
    """Can return nothing before the deadline. Every wait of a program ends up here, so this delivers the signals."""
    lifecycle.note_wait()
    if signals.deliver():
        return []
    for chore in chores.copy():
        if chore():
            chores.remove(chore)

    native = {number: events for number, events in interests.items() if number < NUMBER_MIN}
    ours = {number: events for number, events in interests.items() if number >= NUMBER_MIN} if native else interests
    limit = MIXED_WAIT_SECONDS if chores or (native and ours) else WAIT_SECONDS_MAX
    seconds = max(0.0, min(deadline - time.monotonic(), limit, signals.patience(), lifecycle.patience()))
    if native and not ours:
        return wait_natively(native, seconds * 1000)

    is_crowd = len(ours) > ASKED_SOURCES_MAX
    asked = [number for number in ours if number not in sources or not (is_crowd and is_quiet(sources[number]))]
    ready = (wait_natively(native, 0) if native else []) + ask(asked, ours)
    if not is_crowd and (ready or not seconds):
        return ready

    answered = {number for number, _ in ready}
    waits = [(number, item) for number in ours if number not in answered for item in pollables_of(number, ours)]
    with monotonic_clock.subscribe_duration(0 if ready else math.ceil(seconds * 1e9)) as timer:
        indexes = poll.poll([*(item for _, item in waits), timer])
    return ready + ask({waits[index][0] for index in indexes if index < len(waits)}, ours)


def is_quiet(source: Source) -> bool:
    """Returns whether the source is known to have no answer until one of its pollables is ready."""
    return bool(getattr(source, "is_quiet", False))


def pollables_of(number: int, interests: dict[int, int]) -> list[Any]:
    return sources[number].pollables(interests[number])


def ask(candidates: Iterable[int], interests: dict[int, int]) -> list[tuple[int, int]]:
    ready = []
    for number in candidates:
        if found := sources[number].ready(interests[number]) if number in sources else POLLNVAL:
            ready.append((number, found))
    return ready


def finish_chores() -> None:
    while chores:
        sleep(MIXED_WAIT_SECONDS)


def wait_natively(interests: dict[int, int], timeout_ms: float | None) -> list[tuple[int, int]]:
    poller = native_poll()
    for number, events in interests.items():
        poller.register(number, events)
    return poller.poll(timeout_ms)


def select_files(
    readers: Iterable[Any], writers: Iterable[Any], exceptional: Iterable[Any], timeout: float | None = None, /
) -> tuple[list[Any], list[Any], list[Any]]:
    readers, writers = list(readers), list(writers)
    interests = {number_of(file): POLLIN for file in readers}
    for file in writers:
        interests[number_of(file)] = interests.get(number_of(file), 0) | POLLOUT

    ready = dict(wait(interests, timeout))
    readable = [file for file in readers if ready.get(number_of(file), 0) & ~POLLOUT]
    writable = [file for file in writers if ready.get(number_of(file), 0) & ~POLLIN]
    return readable, writable, []


def number_of(file: Any) -> int:
    number: int = file if isinstance(file, int) else file.fileno()
    if number < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({number})")
    return number


def drop(*resources: Any) -> None:
    """Releases resources of WASI in the given order. A parent that goes before its child makes the instance trap."""
    for resource in resources:
        if resource is not None:
            resource.__exit__(None, None, None)
