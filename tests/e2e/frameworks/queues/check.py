"""Gives jobs to the workers, from a task of its own: `python -m unittest check.CLASS`."""

import datetime
import time
import unittest

import jobs
from celery.exceptions import TimeLimitExceeded
from huey.exceptions import TaskException
from jobs import app, store
from rq import Queue, Retry

WAIT_SECONDS = 60
SLOW_SECONDS = 6
queue = Queue(connection=store)


def wait_until(condition):
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the worker has not done it"
        time.sleep(0.1)


def steps(key):
    return [step.decode() for step in store.lrange(key, 0, -1)]


class Celery(unittest.TestCase):
    def result(self, name, *arguments, **options):
        return app.send_task(f"jobs.{name}", arguments, **options).get(WAIT_SECONDS)

    def test_results_and_failures(self):
        with self.assertRaisesRegex(ValueError, "no milk"):
            self.result("fail")
        self.assertEqual(self.result("add", 2, 3), 5)

    def test_later_and_again(self):
        started = time.monotonic()
        self.assertEqual(self.result("add", 1, 1, countdown=2), 2)
        self.assertGreater(time.monotonic() - started, 1.9)
        self.assertEqual(self.result("fail_once", "celery attempts"), "second attempt")

    def test_one_job_at_a_time(self):
        for result in [app.send_task("jobs.slow", ["celery order", 0.3]) for _ in range(2)]:
            result.get(WAIT_SECONDS)
        self.assertEqual(steps("celery order"), ["started", "finished"] * 2)

    def test_time_limits(self):
        with self.assertRaises(TimeLimitExceeded):
            self.result("stubborn", soft_time_limit=1, time_limit=2)
        self.assertEqual(steps("stubborn"), ["warned"])

    def test_beat(self):
        store.set("ticks", 0)
        wait_until(lambda: int(store.get("ticks")) >= 2)

    def test_ping(self):
        self.assertEqual(len(app.control.ping(timeout=WAIT_SECONDS, limit=1)), 1)


class Rq(unittest.TestCase):
    def result(self, job):
        wait_until(lambda: job.is_finished or job.is_failed)
        return job.latest_result()

    def test_results_and_failures(self):
        self.assertIn("ValueError: no milk", self.result(queue.enqueue(jobs.fail)).exc_string)
        self.assertEqual(self.result(queue.enqueue(jobs.add, 2, 3)).return_value, 5)

    def test_later_and_again(self):
        later = queue.enqueue_in(datetime.timedelta(seconds=2), jobs.add, 1, 1)
        again = queue.enqueue(jobs.fail_once, "rq attempts", retry=Retry(1, interval=1))
        self.assertEqual([self.result(job).return_value for job in (later, again)], [2, "second attempt"])

    def test_timeout(self):
        job = queue.enqueue(jobs.slow, "rq timeout", 30, job_timeout=1)
        self.assertIn("JobTimeoutException", self.result(job).exc_string)


class Huey(unittest.TestCase):
    def test_now_and_later(self):
        results = [jobs.huey_add(2, 3), jobs.huey_add.schedule((1, 1), delay=2)]
        self.assertEqual([result.get(blocking=True, timeout=WAIT_SECONDS) for result in results], [5, 2])

    def test_timeout(self):
        with self.assertRaisesRegex(TaskException, "timeout"):
            jobs.huey_slow("huey timeout", 30, timeout=1).get(blocking=True, timeout=WAIT_SECONDS)


class BeforeStop(unittest.TestCase):
    def test_all_workers_are_in_a_job(self):
        store.set("celery job", app.send_task("jobs.slow", ["celery stop", SLOW_SECONDS]).id)
        store.set("rq job", queue.enqueue(jobs.slow, "rq stop", SLOW_SECONDS).id)
        jobs.huey_slow("huey stop", SLOW_SECONDS)
        wait_until(lambda: steps("celery stop") == steps("rq stop") == steps("huey stop") == ["started"])


class AfterStop(unittest.TestCase):
    def test_all_jobs_have_finished(self):
        self.assertEqual([steps("celery stop"), steps("rq stop"), steps("huey stop")], [["started", "finished"]] * 3)
        self.assertEqual(app.AsyncResult(store.get("celery job").decode()).state, "SUCCESS")
        self.assertTrue(queue.fetch_job(store.get("rq job").decode()).is_finished)
