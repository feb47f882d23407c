"""The workers of Celery and RQ, which run one job at a time in their own instance."""

import functools
import importlib
import signal
import types
from typing import Any

from .. import lifecycle, threads

# How long a worker of RQ waits for a job before it looks for scheduled ones.
SCHEDULER_SECONDS = 1


def celery_pools(module: Any) -> None:
    find = module.get_implementation
    module.get_implementation = lambda name: find("solo")


def celery_solo(module: Any) -> None:
    """This pool ignores time limits. An alarm raises their exceptions in the job."""
    errors, apply = importlib.import_module("celery.exceptions"), module.apply_target

    def apply_with_limits(pool: Any, job: Any, *arguments: Any, **options: Any) -> None:
        kinds = {"soft_timeout": errors.SoftTimeLimitExceeded, "timeout": errors.TimeLimitExceeded}
        limits = [
            (seconds, kind) for name, kind in kinds.items() if (seconds := options.get(name) or pool.options.get(name))
        ]
        apply(functools.partial(run_with_limits, limits, job) if limits else job, *arguments, **options)

    initialize = module.TaskPool.__init__

    def initialize_with_limits(pool: Any, *arguments: Any, **options: Any) -> None:
        initialize(pool, *arguments, **options)
        pool.on_apply = functools.partial(apply_with_limits, pool)

    module.TaskPool.__init__ = initialize_with_limits


def run_with_limits(limits: list[tuple[float, Any]], job: Any, /, *arguments: Any, **options: Any) -> Any:
    pending = sorted(limits, key=lambda limit: limit[0])

    def interrupt(*_: object) -> None:
        seconds, kind = pending.pop(0)
        if pending:
            signal.setitimer(signal.ITIMER_REAL, pending[0][0] - seconds)
        raise kind(seconds)

    previous = signal.signal(signal.SIGALRM, interrupt)
    signal.setitimer(signal.ITIMER_REAL, pending[0][0])
    try:
        return job(*arguments, **options)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


def celery(module: Any) -> None:
    """The option `--pool gevent` would change the standard library."""
    module.maybe_patch_concurrency = lambda *arguments, **options: None


def celery_worker(module: Any) -> None:
    set_up = module.WorkController.setup_instance

    @functools.wraps(set_up)
    def set_up_solo(worker: Any, *arguments: Any, **options: Any) -> None:
        if options.get("beat"):
            raise SystemExit("celery worker cannot start beat: remove -B, and run celery beat as a service of its own")
        lifecycle.note("celery runs one job at a time: add replicas to run more")
        worker.concurrency = 1
        set_up(worker, *arguments, **options | {"autoscale": None})

    module.WorkController.setup_instance = set_up_solo


def rq(module: Any) -> None:
    worker, simple = module.Worker, module.SimpleWorker
    base = next(kind for kind in worker.__mro__ if "subscribe" in vars(kind))
    threads.replace(worker, execute_job=simple.execute_job, get_heartbeat_ttl=simple.get_heartbeat_ttl)

    def subscribe(self: Any) -> None:
        lifecycle.note("rq runs jobs in the worker itself, and does not receive commands such as stop-job")

    # A process for the scheduler is not possible, so the worker does its work between jobs.
    heartbeat, timeout = base.heartbeat, base.dequeue_timeout

    def heartbeat_and_schedule(self: Any, *arguments: Any, **options: Any) -> None:
        heartbeat(self, *arguments, **options)
        if (scheduler := self.scheduler) and not arguments and not options:
            if scheduler.should_reacquire_locks:
                scheduler.acquire_locks()
            if scheduler.acquired_locks:
                scheduler.heartbeat()
                scheduler.enqueue_scheduled_jobs()

    threads.replace(
        base,
        subscribe=subscribe,
        heartbeat=heartbeat_and_schedule,
        dequeue_timeout=property(lambda self: SCHEDULER_SECONDS if vars(self).get("scheduler") else timeout.fget(self)),
        stop_scheduler=lambda self: self.scheduler.stop(),
    )


def rq_scheduler(module: Any) -> None:
    def start(scheduler: Any) -> None:
        scheduler._status = scheduler.Status.STARTED
        scheduler._process = types.SimpleNamespace(pid=None, is_alive=lambda: True)
        if hasattr(scheduler, "register_birth"):
            scheduler.register_birth()

    module.RQScheduler.start = start


def rq_pool(module: Any) -> None:
    def refuse(*arguments: Any, **options: Any) -> None:
        raise SystemExit("rq worker-pool cannot start processes: run rq worker, and add replicas")

    module.WorkerPool.start = refuse


CHANGES = {
    "celery": celery,
    "celery.concurrency": celery_pools,
    "celery.concurrency.solo": celery_solo,
    "celery.worker.worker": celery_worker,
    "rq.scheduler": rq_scheduler,
    "rq.worker": rq,
    "rq.worker_pool": rq_pool,
}
