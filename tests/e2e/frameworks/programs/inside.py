"""What a script can rely on in a task. Run it with `python -m unittest inside`."""

import asyncio
import contextvars
import importlib
import os
import pwd
import queue
import shutil
import signal
import socket
import sqlite3
import tempfile
import threading
import time
import unittest
import warnings
from contextlib import closing

from asgiref.sync import async_to_sync, sync_to_async


class Signals(unittest.TestCase):
    def test_an_alarm_interrupts_each_kind_of_wait(self):
        def interrupt(number, frame):
            raise InterruptedError

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        with socket.create_server(("127.0.0.1", 0)) as server:
            for wait in (lambda: time.sleep(60), threading.Event().wait, queue.Queue().get, server.accept):
                signal.setitimer(signal.ITIMER_REAL, 0.05)
                self.assertRaises(InterruptedError, wait)

    def test_a_signal_wakes_the_event_loop(self):
        async def main():
            event = asyncio.Event()
            asyncio.get_running_loop().add_signal_handler(signal.SIGALRM, event.set)
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            await event.wait()

        asyncio.run(main())


class Sockets(unittest.TestCase):
    def test_a_server_on_all_addresses_accepts_ipv4(self):
        with socket.socket(socket.AF_INET6) as server:
            server.bind(("::", 0))
            server.listen()
            with socket.create_connection(("127.0.0.1", server.getsockname()[1])) as client, server.accept()[0] as peer:
                client.sendall(b"hello")
                self.assertEqual(peer.recv(9), b"hello")

    def test_a_connection_begins_without_a_wait_for_it(self):
        with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as client:
            server.settimeout(5)
            client.setblocking(False)
            client.connect_ex(server.getsockname())
            server.accept()[0].close()

    def test_a_pair(self):
        first, second = socket.socketpair()
        with first, second:
            first.sendall(b"a")
            first.shutdown(socket.SHUT_WR)
            self.assertEqual([second.recv(9), second.recv(9)], [b"a", b""])

    def test_a_server_that_closes_at_once_loses_no_data(self):
        async def send(reader, writer):
            writer.write(bytes(5_000_000))
            writer.close()

        async def receive(port):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with closing(writer):
                return len(await reader.read())

        async def main():
            async with await asyncio.start_server(send, "127.0.0.1", 0) as server:
                return await asyncio.gather(*(receive(server.sockets[0].getsockname()[1]) for _ in range(3)))

        self.assertEqual(asyncio.run(main()), [5_000_000] * 3)


class Threads(unittest.TestCase):
    def test_a_thread_names_the_alternative(self):
        self.assertRaisesRegex(RuntimeError, "asyncio.create_task", threading.Thread(target=print).start)

    def test_asgiref_nests_and_passes_the_context_both_ways(self):
        trail = contextvars.ContextVar("trail", default="")

        async def outer():
            trail.set("a")
            await sync_to_async(lambda: async_to_sync(inner)())()

        async def inner():
            await sync_to_async(trail.set)(trail.get() + "b")

        async_to_sync(outer)()
        self.assertEqual(trail.get(), "ab")


class System(unittest.TestCase):
    def test_sqlite_is_durable_and_ignores_wal(self):
        with tempfile.TemporaryDirectory() as folder:
            for options in ({}, {"autocommit": False}):
                with closing(sqlite3.connect(f"{folder}/a.db", **options)) as database:
                    self.assertEqual(database.execute("PRAGMA synchronous").fetchone(), (3,))
            with closing(sqlite3.connect(f"{folder}/a.db")) as database:
                self.assertEqual(database.execute("PRAGMA journal_mode = WAL").fetchone(), ("delete",))
                database.execute("CREATE TABLE t AS SELECT 7")

            with open(f"{folder}/a.db", "r+b") as file:
                file.seek(18)
                file.write(b"\2\2")
            with closing(sqlite3.connect(f"{folder}/a.db")) as database:
                self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [(7,)])

    def test_users_and_modes(self):
        self.assertEqual(pwd.getpwuid(os.getuid()).pw_name, "app")
        with tempfile.TemporaryDirectory() as folder:
            os.chmod(shutil.copy2(__file__, folder), 0o600)
            shutil.copytree(os.path.dirname(unittest.__file__), f"{folder}/copy")
            self.assertRaises(FileNotFoundError, os.chmod, f"{folder}/missing", 0o600)

    def test_removed_modules(self):
        with warnings.catch_warnings(action="ignore"):
            for name in ("cgi", "imghdr", "pipes", "telnetlib", "asyncore", "smtpd", "distutils.util"):
                importlib.import_module(name)

    def test_standard_output_has_a_name(self):
        with open("/dev/stdout", "a") as file:
            file.write("")
        os.write(1, b"")
