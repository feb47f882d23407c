"""Prints the same in a task as on Linux. The arguments are the names of the parts to run."""

import asyncio
import concurrent.futures
import datetime
import fcntl
import locale
import os
import platform
import socket
import sqlite3
import ssl
import sys
import tempfile
import threading
import time

MOMENTS = (1767913200, 1783548000, 1792888200, 1792891800)
ZONES = ("Europe/Berlin", "America/St_Johns", "JST-9", "CET-1CEST,M3.5.0,M10.5.0/3", ":Asia/Kolkata", "UTC")


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except Exception as error:  # noqa: BLE001
        return type(error).__name__


def thread_locals():
    class Counted(threading.local):
        def __init__(self, start):
            self.numbers = [start]

    def job():
        before = getattr(local, "user", None)
        local.user = "bob"
        counted.numbers.append(2)
        return before, counted.numbers.copy(), threading.current_thread() is threading.main_thread()

    local, counted = threading.local(), Counted(1)
    local.user = "ann"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        print(pool.submit(job).result(), pool.submit(job).result())
        print(pool.submit(threading.get_ident).result() == threading.get_ident())
        print(attempt(pool.submit(time.sleep, 0.5).result, 0.01), attempt(pool.submit(time.sleep, 0.01).result, 9))
        print([done.result(0.01) for done in concurrent.futures.as_completed([pool.submit(time.sleep, 0.5)])])
        print([len(part) for part in concurrent.futures.wait([pool.submit(time.sleep, 0.5)], 0.01)])
        print(attempt(list, concurrent.futures.as_completed([pool.submit(time.sleep, 0.5)], 0.01)))
        with (lock := threading.RLock()), lock:
            print(pool.submit(lock.acquire, False).result(), pool.submit(lock.acquire, True, 0.01).result())
        last = pool.submit(time.sleep, 0.5)
    print(last.result(0.01))
    with concurrent.futures.ThreadPoolExecutor(1, initializer=setattr, initargs=(local, "user", "eve")) as pool:
        print(pool.submit(job).result())
    print(asyncio.run(asyncio.to_thread(job)), vars(local), counted.numbers)


def asgiref():
    from asgiref.sync import ThreadSensitiveContext, async_to_sync, sync_to_async

    local = threading.local()

    async def request(user):
        async with ThreadSensitiveContext():
            await sync_to_async(setattr)(local, "user", user)
            await asyncio.sleep(0.01)
            return await sync_to_async(async_to_sync(inner))()

    async def inner():
        return getattr(local, "user", None), await sync_to_async(getattr)(local, "user")

    async def main():
        return await asyncio.gather(*map(request, "abc"))

    print(asyncio.run(main()))
    local.user = "caller"
    print(async_to_sync(inner)())


def appending():
    with tempfile.TemporaryDirectory() as folder:
        path = f"{folder}/file"
        for _ in range(40):
            with open(path, "a+") as file:
                file.seek(0)
                count = int(file.read() or 0) + 1
                file.truncate(0)
                file.write(str(count))
        print(count)

        for buffering in (0, -1):
            with open(path, "a+b", buffering) as file:
                print(file.tell(), file.read(), file.seek(1), file.read(1), file.write(b"ab\n"), file.flush())
                print(file.read(), file.seek(-2, os.SEEK_END), file.readline(), file.seek(0), list(file))
        with open(path, "a") as file:
            file.seek(3)
            print(file.truncate(), file.write("z"))

        descriptor = os.open(path, os.O_RDWR | os.O_APPEND)
        print(os.read(descriptor, 2), os.lseek(descriptor, 0, os.SEEK_CUR), os.write(descriptor, b"!"))
        print(os.read(descriptor, 2))
        with os.fdopen(descriptor, "r+") as file:
            print(file.seek(0), file.read())
        with open(path) as file:
            print(file.read(1), file.read())
        os.fsync(os.open(folder, 0))


def locks():
    with tempfile.NamedTemporaryFile() as first, open(first.name) as second:
        fcntl.flock(first, fcntl.LOCK_SH)
        print(attempt(fcntl.flock, second, fcntl.LOCK_SH | fcntl.LOCK_NB))
        print(attempt(fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB))
        fcntl.flock(first, fcntl.LOCK_UN)
        with open(first.name) as third:
            print(attempt(fcntl.flock, third, fcntl.LOCK_EX | fcntl.LOCK_NB))
        print(attempt(fcntl.flock, first, fcntl.LOCK_EX | fcntl.LOCK_NB))
    with tempfile.NamedTemporaryFile() as first, open(first.name, "w") as second:
        print([attempt(fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB) for file in (first, second)])


def local_time():
    for zone in ZONES:
        os.environ["TZ"] = zone
        time.tzset()
        print(zone, time.timezone, time.altzone, time.tzname)
        for seconds in MOMENTS:
            moment, fields = datetime.datetime.fromtimestamp(seconds), time.localtime(seconds)
            print(repr(moment), moment.timestamp(), moment.astimezone(), datetime.date.fromtimestamp(seconds))
            print(tuple(fields), time.mktime(fields), time.ctime(seconds), time.strftime("%H %z %Z %%z", fields))

        query = "SELECT datetime(?, 'unixepoch', 'localtime', '+1 day'), strftime('%d %H', '2026-07-01 00:30', 'utc')"
        print(sqlite3.connect(":memory:").execute(query, MOMENTS[:1]).fetchone())
        offset = datetime.datetime.now() - datetime.datetime.now(datetime.UTC).replace(tzinfo=None)
        print(round(offset.total_seconds() / 60) * 60 == time.localtime().tm_gmtoff)
    print(attempt(locale.setlocale, locale.LC_ALL, "xx_YY.UTF-8"), locale.setlocale(locale.LC_TIME, "C"))


def formats():
    moment = datetime.datetime(2024, 3, 5, 19, 8, tzinfo=datetime.UTC)
    for pattern in ("%l:%M %p", "%-l:%M%P|%k|%-d|%_m|%0e|%5Y|%-j", "%^b %#a %#p %10B", "100% on %d%", "%%l %Ey %q"):
        print(repr(moment.strftime(pattern)))

    with tempfile.TemporaryDirectory() as folder:
        start = os.getcwd()
        os.makedirs(f"{folder}/a/b")
        for path in (f"{folder}/a/b", ".."):
            os.chdir(path)
        print(os.getcwd().removeprefix(folder), attempt(os.chdir, ""), platform.system())
        os.chdir(start)


def annotations():
    from pydantic import BaseModel

    class Order(BaseModel):
        item: str
        amount: int
        paid: bool = False

    print(Order(item="tea", amount="3").dict(), attempt(lambda: Order(amount="many")))


def variables():
    """Set LOGURU_LEVEL, or the program does."""
    os.environ.setdefault("LOGURU_LEVEL", "ERROR")
    from loguru import logger

    logger.remove()
    logger.add(sys.stdout, format="{message}")
    for level in ("DEBUG", "WARNING", "ERROR"):
        logger.log(level, level)


def metrics():
    import prometheus_client

    registry = prometheus_client.CollectorRegistry()
    prometheus_client.Counter("orders", "", registry=registry).inc()
    print(registry.get_sample_value("orders_total"))


def tls():
    """The server has `server.pem`, which the roots of the system include."""
    import httpx
    import requests

    host, port = os.environ["TLS_SERVER"].split(":")

    def connect(context, name=host):
        with context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=name):
            return "connected"

    async def get(context):
        async with httpx.AsyncClient(verify=context) as client:
            return (await client.get(f"https://{host}:{port}")).status_code

    for file in ("server.pem", "other.pem", "missing.pem"):
        context = attempt(lambda name: ssl.create_default_context(cafile=name), file)
        print(file, attempt(connect, context), attempt(asyncio.run, get(context)) if os.path.exists(file) else context)
        print(attempt(lambda name: requests.get(f"https://{host}:{port}", verify=name).status_code, file))

    # This certificate has the name only as its common name.
    for checks_common_name in (True, False):
        context = ssl.create_default_context(cafile="named.pem")
        context.hostname_checks_common_name = checks_common_name
        print(attempt(connect, context, "named"))

    # The server has only TLS 1.2.
    for name, value in (("minimum_version", ssl.TLSVersion.TLSv1_3), ("verify_flags", ssl.VERIFY_CRL_CHECK_LEAF)):
        context = ssl.create_default_context(cafile="server.pem")
        setattr(context, name, value)
        print(name, attempt(connect, context) == "connected")
    for ciphers in ("ECDHE+AESGCM:ECDHE+CHACHA20:!aNULL:!MD5", "ECDHE-ECDSA-AES256-GCM-SHA384"):
        context = ssl.create_default_context(cafile="server.pem")
        context.set_ciphers(ciphers)
        print(ciphers, attempt(connect, context) == "connected")


def sentry():
    import requests
    import sentry_sdk

    address = os.environ["PLAIN_SERVER"]
    sentry_sdk.init(f"http://key@{address}/1")
    event = sentry_sdk.capture_message("hello")
    sentry_sdk.flush()
    print(event in requests.get(f"http://{address}").text)


for part in sys.argv[1:]:
    print(f"== {part}")
    globals()[part]()
