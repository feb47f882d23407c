"""The packages that send synchronous code to threads. Each function gets the module that it changes.

Such code runs in the event loop's only thread. It must therefore never wait for something that another request holds,
such as the last connection of a pool: that request could not continue.
"""

import asyncio
import contextvars
import functools
import sqlite3
import time
import weakref
from collections.abc import Callable
from typing import Any

from .. import lifecycle, threads, workers

# A request keeps the event loop for this long. The sooner it ends, the fewer connections are in use at a time.
TURN_SECONDS = 0.01
# A request waits this long for a connection before it starts its function, which may need none.
POOL_WAIT_SECONDS_MAX = 2.0
POOL_CHECK_SECONDS = 0.005

turn_ends_at = 0.0
# The task whose function runs now, the task that holds each connection, and the pools of those connections.
caller: asyncio.Task[Any] | None = None
holders: weakref.WeakKeyDictionary[Any, asyncio.Task[Any] | None] = weakref.WeakKeyDictionary()
pools: weakref.WeakSet[Any] = weakref.WeakSet()

# A task keeps its worker until it ends, so that no other request can change its thread-local values between two calls.
shared_pool = workers.Pool("AnyIO worker thread")
leased: dict[asyncio.Task[Any] | None, workers.Worker] = {}
# The worker that waits in `async_to_sync`. asgiref sends thread-sensitive functions back to it.
waiting: contextvars.ContextVar[workers.Worker | None] = contextvars.ContextVar("waiting", default=None)


def worker_of_task() -> workers.Worker:
    task = asyncio.current_task()
    if task not in leased:
        leased[task] = shared_pool.take()
        if task:
            task.add_done_callback(lambda task: shared_pool.put_back(leased.pop(task)))
    return leased[task]


async def call(worker: workers.Worker, context: contextvars.Context, function: Callable[[], Any]) -> Any:
    global caller, turn_ends_at
    if time.monotonic() > turn_ends_at:
        await asyncio.sleep(0)
        turn_ends_at = time.monotonic() + TURN_SECONDS

    task, deadline = asyncio.current_task(), time.monotonic() + POOL_WAIT_SECONDS_MAX
    while holders and would_wait(task) and time.monotonic() < deadline:
        await asyncio.sleep(POOL_CHECK_SECONDS)

    outer, caller = caller, task
    try:
        return context.run(threads.call, worker, function)
    finally:
        caller = outer


def would_wait(task: asyncio.Task[Any] | None) -> bool:
    """Returns whether other requests hold all connections of a pool, or the lock of a SQLite file."""
    writers = [holder for record, holder in holders.items() if is_writing(getattr(record, "dbapi_connection", None))]
    if writers:
        return task not in writers
    return any(map(is_exhausted, pools)) and task not in holders.values()


def is_writing(connection: object) -> bool:
    try:
        return isinstance(connection, sqlite3.Connection) and connection.in_transaction
    except sqlite3.ProgrammingError:
        return False


def is_exhausted(pool: Any) -> bool:
    return bool(-1 < pool._max_overflow <= pool._overflow and pool._pool.empty())


def sqlalchemy(module: Any) -> None:
    take, give_back = module.QueuePool._do_get, module.QueuePool._do_return_conn

    def take_without_waiting(pool: Any) -> Any:
        task = caller or (asyncio.current_task() if asyncio._get_running_loop() else None)
        if task is None or pool._is_asyncio:
            return take(pool)

        limit = pool._max_overflow
        if is_exhausted(pool):
            lifecycle.note_once("a pool of SQLAlchemy exceeds its size, because waiting would stop all requests")
            pool._max_overflow = -1
        try:
            record = take(pool)
        finally:
            pool._max_overflow = limit
        pools.add(pool)
        holders[record] = task
        return record

    def give_back_and_forget(pool: Any, record: Any) -> None:
        holders.pop(record, None)
        give_back(pool, record)

    threads.replace(module.QueuePool, _do_get=take_without_waiting, _do_return_conn=give_back_and_forget)


def anyio(module: Any) -> None:
    """Starlette sends synchronous endpoints, background tasks and file access to the worker threads of AnyIO."""
    # AnyIO 3 has functions where AnyIO 4 has a class.
    backend: Any = getattr(module, "AsyncIOBackend", module)

    async def run_in_worker(function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        await backend.checkpoint_if_cancelled()
        bound = functools.partial(function, *(arguments if backend is module else arguments[0]))
        return await call(worker_of_task(), contextvars.copy_context(), bound)

    backend.run_sync_in_worker_thread = run_in_worker if backend is module else staticmethod(run_in_worker)


def anyio_from_thread(module: Any) -> None:
    def run(function: Callable[..., Any], *arguments: Any, token: object = None) -> Any:
        return threads.complete(function(*arguments), contextvars.copy_context())

    threads.replace(module, run=run, run_sync=lambda function, *arguments, token=None: function(*arguments))
    module.check_cancelled = lambda: None


def asgiref(module: Any) -> None:
    """Django switches between synchronous and asynchronous code with these two classes."""
    single = workers.Worker("SyncToAsync")
    # Django gives each request such a context, and so a thread with its own connections.
    sensitive = getattr(module.SyncToAsync, "thread_sensitive_context", None)
    by_context: weakref.WeakKeyDictionary[Any, workers.Worker] = weakref.WeakKeyDictionary()

    def worker_for(wrapper: Any) -> workers.Worker:
        if not wrapper._thread_sensitive:
            return worker_of_task()
        if worker := waiting.get():
            return worker

        request = sensitive and sensitive.get(None)
        if request and request not in by_context:
            by_context[request] = workers.Worker("ThreadSensitiveContext")
        return by_context[request] if request else single

    async def call_sync(wrapper: Any, *arguments: Any, **options: Any) -> Any:
        own = getattr(wrapper, "context", None)
        context = contextvars.copy_context() if own is None else own
        try:
            return await call(worker_for(wrapper), context, functools.partial(wrapper.func, *arguments, **options))
        finally:
            if own is None:
                module._restore_context(context)

    def call_async(wrapper: Any, *arguments: Any, **options: Any) -> Any:
        if asyncio._get_running_loop():
            raise RuntimeError("You cannot use AsyncToSync in the same thread as an async event loop - just await it.")

        async def main() -> Any:
            return await wrapper.awaitable(*arguments, **options)

        context = contextvars.copy_context()
        token = context.run(waiting.set, workers.current)
        try:
            return threads.complete(main(), context)
        finally:
            context.run(waiting.reset, token)
            module._restore_context(context)

    module.SyncToAsync.__call__, module.AsyncToSync.__call__ = call_sync, call_async


CHANGES = {
    "anyio._backends._asyncio": anyio,
    "anyio.from_thread": anyio_from_thread,
    "asgiref.sync": asgiref,
    "sqlalchemy.pool.impl": sqlalchemy,
}
