"""Jobs for Celery, RQ and Huey."""

import time

from celery import Celery
from celery.exceptions import SoftTimeLimitExceeded
from huey import RedisHuey
from redis import Redis

app = Celery("jobs", broker="redis://redis/0", backend="redis://redis/0")
app.conf.beat_schedule = {"tick": {"task": "jobs.tick", "schedule": 1.0}}
store = Redis("redis", db=1)
huey = RedisHuey("jobs", host="redis", db=2)


def add(left, right):
    return left + right


def fail():
    raise ValueError("no milk")


def tick():
    store.incr("ticks")


def fail_once(key):
    if store.incr(key) == 1:
        raise ValueError("not yet")
    return "second attempt"


def slow(key, seconds):
    store.rpush(key, "started")
    time.sleep(seconds)
    store.rpush(key, "finished")


def stubborn():
    try:
        time.sleep(30)
    except SoftTimeLimitExceeded:
        store.rpush("stubborn", "warned")
        time.sleep(30)


for function in (add, fail, tick, slow, stubborn):
    app.task(function)
app.task(fail_once, autoretry_for=(ValueError,), default_retry_delay=1)
huey_add, huey_slow = huey.task()(add), huey.task()(slow)
