"""Sentry sends its reports from threads, and hides that they cannot start. Here, the caller sends each report itself."""

import functools
import time
from collections.abc import Callable
from typing import Any

from .. import threads, workers


def worker(module: Any) -> None:
    sender = workers.Worker("sentry-sdk.BackgroundWorker")

    def submit(queue: object, callback: Callable[[], Any]) -> bool:
        try:
            threads.call_alone(sender, callback)
        except Exception:
            module.logger.exception("Failed processing job")
        return True

    module.BackgroundWorker.submit = submit


def monitor(module: Any) -> None:
    """Its thread only lowers the sample rate while the queue of reports is full, and there is no queue."""
    module.Monitor._ensure_running = lambda monitor: None


def sessions(module: Any) -> None:
    """Each request is a session, so a new one sends the counts only after their interval. So does the exit."""

    def flush_if_due(flusher: Any) -> None:
        if time.monotonic() >= vars(flusher).setdefault("flushed_at", time.monotonic()) + flusher.flush_interval:
            flusher.flushed_at = time.monotonic()
            flusher.flush()

    module.SessionFlusher._ensure_running = flush_if_due


def batches(name: str, module: Any) -> None:
    """Logs and metrics leave at once, and spans with the root of their trace."""
    kind = getattr(module, name)
    add = kind.add

    def add_and_flush(batcher: Any, item: Any) -> None:
        batcher._flusher = batcher
        add(batcher, item)

        is_part = name == "SpanBatcher" and isinstance(item, dict) and item.get("is_segment") is False
        # Sending can log, which adds to the batch.
        if not is_part and not vars(batcher).get("is_flushing"):
            batcher.is_flushing = True
            try:
                batcher.flush()
            finally:
                batcher.is_flushing = False

    threads.replace(kind, add=add_and_flush, _ensure_thread=lambda batcher: True)


CHANGES: dict[str, Callable[[Any], None]] = {
    "sentry_sdk._log_batcher": functools.partial(batches, "LogBatcher"),
    "sentry_sdk._metrics_batcher": functools.partial(batches, "MetricsBatcher"),
    "sentry_sdk._span_batcher": functools.partial(batches, "SpanBatcher"),
    "sentry_sdk.monitor": monitor,
    "sentry_sdk.sessions": sessions,
    "sentry_sdk.worker": worker,
}
