"""Logins and commands, against a server on loopback that follows a script."""

import contextlib
import io
import socket
import threading
import unittest

from minicloud_postgres.wire import messages, results
from minicloud_postgres.wire.connection import BAD, OK
from minicloud_postgres.wire.messages import message
from minicloud_postgres.wire.replies import Kind
from minicloud_postgres.wire.session import Session

READY = message(b"Z", b"I")
WELCOME = message(b"R", bytes(4)) + READY
ONE_COLUMN = message(b"T", b"\0\1a\0" + bytes(18))
FAILURE = message(b"E", b"SERROR\0C42703\0Mno such column\0P8\0\0")


class SessionTest(unittest.TestCase):
    def connect(self, options, *answers):
        """The server sends one answer for each packet, and then closes the connection."""
        listener = socket.create_server(("127.0.0.1", 0))
        listener.settimeout(10)

        def serve():
            with listener, listener.accept()[0] as client:
                for answer in answers:
                    client.recv(65536)
                    client.sendall(answer)

        thread = threading.Thread(target=serve)
        thread.start()
        self.addCleanup(thread.join)
        session = Session(
            f"host=127.0.0.1 port={listener.getsockname()[1]} user=a password=b sslmode=disable {options}"
        )
        self.addCleanup(session.close)
        session.connect_blocking()
        return session

    def test_prefer_reports_plain_text(self):
        with contextlib.redirect_stderr(io.StringIO()) as log:
            self.assertEqual(self.connect("sslmode=prefer", b"N", WELCOME).status, OK)
        self.assertRegex(log.getvalue(), r"^warning: .* is not encrypted \(sslmode=prefer\): .*\n$")

    def test_a_login_fails_with_the_reason(self):
        scram = message(b"R", b"\0\0\0\x0aSCRAM-SHA-256\0\0")
        for options, answers, reason in [
            ("sslmode=require", [b"N"], b"SSL was required"),
            ("sslmode=require", [b"S" + WELCOME], b"invalid response"),
            ("", [scram, WELCOME], b"has not proved"),
            ("", [READY], b"expected an authentication request"),
            ("", [b"HTTP/1.1 400 Bad Request\r\n"], b"check the host and the port"),
            ("require_auth=scram-sha-256", [WELCOME], b"require_auth forbids"),
        ]:
            with self.subTest(reason):
                session = self.connect(options, *answers)
                self.assertEqual(session.status, BAD)
                self.assertIn(reason, session.last_error)

    def test_rows_and_errors(self):
        rows = message(b"D", b"\0\1\0\0\0\2hi") + message(b"D", b"\0\1" + messages.NULL)
        session = self.connect("", WELCOME, ONE_COLUMN + rows + message(b"C", b"SELECT 2\0") + READY, FAILURE + READY)
        self.assertEqual(session.exec_(b"SELECT a").rows, [[b"hi"], [None]])
        self.assertEqual(session.exec_(b"SELECT b").get_error_message(), f"no such column\nLINE 1: SELECT b\n{'^':>16}")

    def test_a_lost_connection_is_no_short_result(self):
        session = self.connect("", WELCOME, ONE_COLUMN + message(b"D", b"\0\1\0\0\0\2hi"))
        result = session.exec_(b"SELECT a")
        self.assertEqual((result.status, result.rows, session.status), (results.FATAL_ERROR, [], BAD))

    def test_a_lost_connection_is_no_success(self):
        # Outside a transaction, the server commits after it has sent the tag of the command.
        session = self.connect("", WELCOME, message(b"C", b"INSERT 0 1\0"))
        self.assertEqual(session.exec_(b"INSERT").status, results.FATAL_ERROR)

    def test_a_pipeline_skips_the_commands_after_an_error(self):
        session = self.connect("", WELCOME, FAILURE + READY)
        session.enter_pipeline_mode()
        for _ in range(2):
            session.send(Kind.EXECUTE, messages.execute(b"", [], [], 0))
        session.pipeline_sync()

        found = [result and result.status for result in (session.get_result() for _ in range(5))]
        self.assertEqual(found, [results.FATAL_ERROR, None, results.PIPELINE_ABORTED, None, results.PIPELINE_SYNC])
        session.exit_pipeline_mode()
