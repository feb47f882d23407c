"""Runs the work of thread pools in the calling thread, because WASI has no threads.

An event loop pauses while such a function runs.
"""

import _thread
import asyncio
import contextvars
import sys
import threading
import time
import types
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from . import futures, lifecycle, output, polling, preloaded, signals, workers

NO_THREADS = (
    "can't start new thread: WebAssembly has no threads; call the function directly, use asyncio.create_task,"
    " or run the work as a service of its own"
)
# A function that pauses the event loop for longer is reported.
PAUSE_SECONDS_MAX = 1.0

# The functions of thread pools that have begun, and have not returned.
submitted: list[object] = []
# The workers whose event loops wait for a function.
paused: list[workers.Worker] = []
# The places that have tried to start a thread.
refused: set[str] = set()


def install() -> None:
    workers.install()
    futures.install()
    replace(_thread, start_new_thread=refuse_start, start_new=refuse_start)
    replace(ThreadPoolExecutor, submit=submit)
    replace(threading.Thread, start=refuse_start)
    replace(threading.Condition, wait=wait_for_notice)
    replace(
        asyncio.SelectorEventLoop, add_signal_handler=add_signal_handler, remove_signal_handler=remove_signal_handler
    )

    # An event loop has a pair of sockets only so that other threads can wake it.
    replace(
        asyncio.selector_events.BaseSelectorEventLoop,
        _make_self_pipe=do_nothing,
        _close_self_pipe=do_nothing,
        _write_to_self=wake,
        shutdown_default_executor=shut_down_executor,
    )

    # Servers such as Uvicorn import `multiprocessing.connection` even if the application never starts them.
    sys.modules["_multiprocessing"] = types.ModuleType("_multiprocessing")


def replace(owner: object, **attributes: object) -> None:
    for name, value in attributes.items():
        setattr(owner, name, value)


def call(worker: workers.Worker, function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
    """Calls a function that expects a thread of its own, and therefore no running event loop."""
    loop = asyncio._get_running_loop()
    if loop is None:
        return worker.run(function, *arguments, **options)

    swap_task = vars(asyncio.tasks)["_swap_current_task"]
    task = swap_task(loop, None)
    asyncio._set_running_loop(None)
    paused.append(workers.current)
    started = time.monotonic()
    try:
        return worker.run(function, *arguments, **options)
    finally:
        paused.pop()
        asyncio._set_running_loop(loop)
        swap_task(loop, task)
        if time.monotonic() - started > PAUSE_SECONDS_MAX:
            lifecycle.note_once(
                f"synchronous code has paused the event loop for more than {PAUSE_SECONDS_MAX:g} s, because there are no"
                " threads: use async code for slow work, or add replicas"
            )


def call_alone(worker: workers.Worker, function: Callable[[], Any]) -> Any:
    """Like `call`, but without the context variables of the caller."""
    return contextvars.Context().run(call, worker, function)


def complete(awaitable: Awaitable[Any], context: contextvars.Context) -> Any:
    """Runs asynchronous code for a function that `call` has started. The paused event loop cannot do that."""

    async def main() -> Any:
        return await awaitable

    def run() -> Any:
        with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
            loop = runner.get_loop()
            return loop.run_until_complete(loop.create_task(main(), context=context))

    # On Linux, it runs in the thread of the event loop, or in a new one if there is no loop.
    return (paused[-1] if paused else workers.Worker("AsyncToSync")).run(run)


def submit(executor: Any, function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Future[Any]:
    if executor._shutdown:
        raise RuntimeError("cannot schedule new futures after shutdown")

    # A function that submits to its own pool needs another worker.
    idle: list[tuple[workers.Worker, contextvars.Context]] = vars(executor).setdefault("_idle_workers", [])
    future, started = futures.Finished(), time.monotonic()
    submitted.append(function)
    try:
        worker, context = idle.pop() if idle else new_worker(executor)
        try:
            future.set_result(context.run(call, worker, function, *arguments, **options))
        finally:
            idle.append((worker, context))
    except BaseException as error:  # noqa: BLE001 - the caller gets it from the future
        future.set_exception(error)
    submitted.pop()
    future.executor, future.ends_at = executor, 2 * time.monotonic() - started
    return future


def new_worker(executor: Any) -> tuple[workers.Worker, contextvars.Context]:
    worker, context = workers.Worker(f"{executor._thread_name_prefix}_{len(submitted) - 1}"), contextvars.Context()
    context.run(call, worker, executor._create_worker_context().initialize)
    return worker, context


def refuse_start(*_: object) -> None:
    """Also reports the place, because many packages catch the error and continue without their work."""
    # A package that tries this during the preload must try again in the task.
    preloaded.use("threads")

    # That file is in the standard library, or wraps it, as in Sentry.
    frame = sys._getframe(1)
    while frame.f_back and frame.f_code.co_filename.endswith("/threading.py"):
        frame = frame.f_back
    place = f"{frame.f_code.co_filename}:{frame.f_lineno}"
    if place not in refused and lifecycle.role:
        refused.add(place)
        output.stderr.write(f"minicloud: {place} cannot start a thread, so the work of that thread is not done\n")
    raise RuntimeError(NO_THREADS)


def wait_for_notice(condition: Any, timeout: float | None = None) -> bool:
    """Events and queues wait here. Only a signal handler can notify them, so the wait must deliver signals."""
    if not condition._is_owned():
        raise RuntimeError("cannot wait on un-acquired lock")
    if submitted and timeout is None:
        lifecycle.note_once(
            "a function of a thread pool waits for another thread, and pauses the program, because there are no threads:"
            " use asyncio, or run the work as a service of its own"
        )

    waiter = threading.Lock()
    waiter.acquire()
    condition._waiters.append(waiter)
    state = condition._release_save()
    try:
        deadline = polling.deadline_of(timeout)
        while waiter.locked() and time.monotonic() < deadline:
            polling.wait_once({}, deadline)
        return not waiter.locked()
    finally:
        condition._acquire_restore(state)
        if waiter in condition._waiters:
            condition._waiters.remove(waiter)


def add_signal_handler(loop: Any, number: int, callback: Callable[..., Any], *arguments: Any) -> None:
    context = contextvars.copy_context()
    signals.set_handler(number, lambda *_: loop.call_soon_threadsafe(callback, *arguments, context=context))
    loop._signal_handlers[number] = callback


def remove_signal_handler(loop: Any, number: int) -> bool:
    if loop._signal_handlers.pop(number, None) is None:
        return False
    signals.set_handler(number, signals.DEFAULT)
    return True


def wake(loop: object) -> None:
    signals.has_woken_loop = True


def do_nothing(loop: object) -> None:
    pass


async def shut_down_executor(loop: object, timeout: float | None = None) -> None:
    """Returns at once, because no work can be pending."""
