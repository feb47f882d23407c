"""The futures of a thread pool whose functions have run in the calling thread.

A timeout expires as if the function had begun only after its future was returned.
"""

import concurrent.futures
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ALL_COMPLETED, Future
from typing import Any

real_wait, real_as_completed = concurrent.futures.wait, concurrent.futures.as_completed


class Finished(Future[Any]):
    ends_at = 0.0
    executor: Any = None

    def outlasts(self, timeout: float | None) -> bool:
        # Callers use the timeout 0 for a future that they know to be done.
        if timeout and time.monotonic() + timeout < self.ends_at and not self.executor._shutdown:
            self.ends_at -= timeout
            return True
        return False

    def result(self, timeout: float | None = None) -> Any:
        if self.outlasts(timeout):
            raise TimeoutError
        return super().result()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        if self.outlasts(timeout):
            raise TimeoutError
        return super().exception()

    def done(self) -> bool:
        self.ends_at = 0.0
        return True

    def add_done_callback(self, fn: Any) -> None:
        self.done()
        super().add_done_callback(fn)


def install() -> None:
    for module in (concurrent.futures, vars(concurrent.futures)["_base"]):
        vars(module).update(wait=wait, as_completed=as_completed)


def wait(fs: Iterable[Future[Any]], timeout: float | None = None, return_when: str = ALL_COMPLETED) -> Any:
    in_time, late = divide(fs, timeout)
    result = real_wait(in_time, timeout, return_when)
    result.not_done.update(late)
    return result


def as_completed(fs: Iterable[Future[Any]], timeout: float | None = None) -> Iterator[Future[Any]]:
    in_time, late = divide(fs, timeout)
    yield from real_as_completed(in_time, timeout)
    if late:
        raise TimeoutError(f"{len(late)} (of {len(in_time) + len(late)}) futures unfinished")


def divide(futures: Iterable[Future[Any]], timeout: float | None) -> tuple[list[Future[Any]], list[Future[Any]]]:
    """Returns the futures that end within the timeout, and the others."""
    in_time: list[Future[Any]] = []
    late: list[Future[Any]] = []
    for future in set(futures):
        if isinstance(future, Finished) and future.outlasts(timeout):
            late.append(future)
        else:
            # Its result must not time out afterwards.
            future.done()
            in_time.append(future)
    return in_time, late
