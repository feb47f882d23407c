"""The consumer of Huey. Its scheduler and one worker take turns, instead of running in threads."""

import signal
import time
import types
from typing import Any

from .. import lifecycle, threads

# An idle worker returns this often, for the scheduler and for SIGTERM.
IDLE_SECONDS_MAX = 1.0
NO_THREAD = types.SimpleNamespace(start=lambda: None)


def consumer(module: Any) -> None:
    initialize = module.Consumer.__init__

    def initialize_without_threads(self: Any, huey: Any, workers: int = 1, *arguments: Any, **options: Any) -> None:
        initialize(self, huey, 1, *arguments, **options | {"worker_type": "thread"})

    threads.replace(module.Consumer, __init__=initialize_without_threads, _create_process=lambda *_: NO_THREAD, run=run)

    # From Huey 3 on, a job can have a timeout. Only the one for processes uses an alarm.
    if timeout := getattr(module.ProcessEnvironment, "timeout", None):
        module.ThreadEnvironment.timeout = timeout


def run(consumer: Any) -> None:
    lifecycle.note("huey runs one job at a time, and its scheduler between jobs: add replicas to run more")
    consumer.start()
    signal.signal(signal.SIGTERM, lambda *_: consumer.stop_flag.set())

    worker, scheduler = consumer._create_worker(), consumer._create_scheduler()
    worker.max_delay, worker.max_tasks = min(worker.max_delay, IDLE_SECONDS_MAX), None
    scheduler.sleep_for_interval = lambda *_: None

    worker.initialize()
    try:
        while not consumer.stop_flag.is_set():
            schedule(scheduler)
            worker.loop()
    finally:
        worker.shutdown()


def schedule(scheduler: Any) -> None:
    now = time.monotonic()
    if now < scheduler._next_loop:
        return

    # After a long job, Huey would skip this turn, and then enqueue the periodic jobs of this minute several times.
    scheduler._next_loop = now
    while scheduler._next_periodic + scheduler.periodic_task_seconds <= now:
        scheduler._next_periodic += scheduler.periodic_task_seconds
    scheduler.loop()


CHANGES = {"huey.consumer": consumer}
