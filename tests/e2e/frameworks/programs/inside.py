"""What a script can rely on in a task. Run it with `python -m unittest inside`."""

import ast
import asyncio
import collections
import contextvars
import copy
import importlib
import inspect
import os
import pkgutil
import pwd
import queue
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import types
import unittest
import warnings
from contextlib import closing
from unittest import mock

from asgiref.sync import async_to_sync, sync_to_async
from minicloud_runtime.adapted import limiters, outdated, samples
from minicloud_runtime.programs import installed


def count_arguments():
    return len(sys.argv)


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

    def test_the_task_finds_its_own_addresses(self):
        name = socket.gethostname()
        self.assertIn(socket.gethostbyname(name), socket.gethostbyname_ex(name)[2])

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

    def test_a_reader_sees_what_is_appended_after_the_end(self):
        for buffering, read in [(-1, "read"), (-1, "readline"), (0, "read"), (0, "readline")]:
            with tempfile.NamedTemporaryFile(buffering=0) as writer, open(writer.name, "rb", buffering) as reader:
                for line in (b"", b"one\n", b"", b"two\n"):
                    writer.write(line)
                    self.assertEqual(getattr(reader, read)(), line)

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

    def test_removed_names(self):
        class Strings(ast.NodeVisitor):
            def visit_Str(self, node):
                return node.s

        self.assertEqual(Strings().visit(ast.Str("a")), "a")
        self.assertEqual([isinstance(ast.Constant(value), ast.Num) for value in (1, True, "")], [True, False, False])
        self.assertIs(type(copy.copy(super(Strings, Strings()))), Strings)
        self.assertIsInstance({}, collections.Mapping)
        self.assertEqual(inspect.getargspec(lambda a, b=1, **c: 0), (["a", "b"], None, "c", (1,)))
        full = inspect.getfullargspec(lambda a, b=1, *, c=2, **d: 0)
        self.assertEqual(inspect.formatargspec(*full), "(a, b=1, *, c=2, **d)")
        self.assertEqual(pkgutil.get_loader("wave").get_filename("wave"), importlib.import_module("wave").__file__)
        with closing(asyncio.get_event_loop()) as loop:
            self.assertIs(asyncio.get_event_loop(), loop)
        asyncio.set_event_loop(None)

    def test_only_an_import_without_a_test_finds_resource(self):
        with tempfile.TemporaryDirectory() as folder:
            sources = {"blunt": "import resource", "inner": "import resource"}
            sources["careful"] = "try:\n import inner\nexcept ImportError:\n inner = None"
            for name, source in sources.items():
                with open(f"{folder}/{name}.py", "w") as file:
                    file.write(source)
            sys.path.append(folder)
            self.addCleanup(sys.path.remove, folder)

            resource = importlib.import_module("blunt").resource
            self.assertRaisesRegex(OSError, "lacks resource.getrlimit", resource.getrlimit, resource.RLIMIT_CPU)
            self.assertIsNone(importlib.import_module("careful").inner)

    def test_a_connection_to_a_new_file_sees_the_tables_of_another_one(self):
        with tempfile.TemporaryDirectory() as folder, closing(sqlite3.connect(f"{folder}/a.db")) as first:
            self.assertEqual(first.execute("SELECT * FROM sqlite_master").fetchall(), [])
            with closing(sqlite3.connect(f"{folder}/a.db")) as second:
                second.execute("CREATE TABLE t AS SELECT 7")
            self.assertEqual(first.execute("SELECT * FROM t").fetchall(), [(7,)])

    def test_only_a_known_tool_can_be_started(self):
        self.assertRaisesRegex(OSError, "processes", os.system, "ls")
        with mock.patch.dict(installed.settings["scripts"], pybabel=f"{__name__}:count_arguments"):
            self.assertEqual((os.system("pybabel 'a b'"), subprocess.call(["pybabel", "a", "b"])), (2 << 8, 3))
            self.assertRaises(subprocess.CalledProcessError, subprocess.run, ["pybabel"], check=True)
            self.assertRaisesRegex(OSError, "processes", os.system, "pybabel > file")

    def test_a_rate_limiter_cleans_up_without_a_thread(self):
        module, calls = types.SimpleNamespace(), []
        limiters.limits(module)
        timer = module.threading.Timer(0.01, lambda: calls.append(1))
        timer.start()
        self.assertEqual((calls, timer.is_alive()), ([1], True))

    def test_old_sqlalchemy_does_not_see_the_new_attributes_of_a_class(self):
        class Strict:
            def __init_subclass__(cls):
                raise AssertionError

        class Flags(type):
            def __init__(cls, name, bases, members):
                cls.numbers = [key for key, value in members.items() if isinstance(value, int)]

        outdated.sqlalchemy_helpers(types.SimpleNamespace(TypingOnly=Strict, _IntFlagMeta=Flags))

        class Colors(Strict, metaclass=Flags):
            RED = 1

        self.assertEqual(Colors.numbers, ["RED"])

    def test_nothing_configures_django_during_the_preload(self):
        settings = type("Settings", (), {"_setup": lambda _: "done", "configure": lambda _: "done"})
        module = types.SimpleNamespace(LazySettings=settings, ENVIRONMENT_VARIABLE="X", ImproperlyConfigured=KeyError)
        samples.django_settings(module)
        self.assertEqual(settings().configure(), "done")
        with mock.patch("minicloud_runtime.lifecycle.role", ""):
            self.assertRaises(KeyError, settings().configure)

    def test_sqlite_has_local_time(self):
        with closing(sqlite3.connect(":memory:")) as database:
            row = database.execute("SELECT date('now', 'localtime'), date('2001-02-03', 'utc')").fetchone()
        self.assertEqual(row, (time.strftime("%Y-%m-%d"), "2001-02-03"))

    def test_standard_output_has_a_name(self):
        with open("/dev/stdout", "a") as file:
            file.write("")
        os.write(1, b"")
