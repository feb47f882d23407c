"""The workers of Celery and RQ, which run one job at a time in their own instance."""

import functools
import types
from typing import Any

from .. import lifecycle, threads

# How long a worker of RQ waits for a job before it looks for scheduled ones.
SCHEDULER_SECONDS = 1


def celery_pools(module: Any) -> None:
    find = module.get_implementation
    module.get_implementation = lambda name: find("solo")


def celery(module: Any) -> None:
    """The option `--pool gevent` would change the standard library."""
    module.maybe_patch_concurrency = lambda *arguments, **options: None


def celery_worker(module: Any) -> None:
    set_up = module.WorkController.setup_instance

    @functools.wraps(set_up)
    def set_up_solo(worker: Any, *arguments: Any, **options: Any) -> None:
        if options.get("beat"):
            raise SystemExit("celery worker cannot start beat: remove -B, and run celery beat as a service of its own")
        lifecycle.note("celery runs one job at a time, without time limits: add replicas to run more")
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


CHANGES = {
    "celery": celery,
    "celery.concurrency": celery_pools,
    "celery.worker.worker": celery_worker,
    "rq.scheduler": rq_scheduler,
    "rq.worker": rq,
}
