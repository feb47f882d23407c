"""`PGconn`: a session with the remaining methods that psycopg calls."""

import logging
from collections.abc import Callable
from typing import Any

from psycopg import errors
from psycopg.pq.misc import PGnotify

from ..wire import WireError, conninfo, escaping, passwords, results
from ..wire.cancel import Cancellation
from ..wire.connection import OK
from ..wire.results import Result
from .cancel import PGcancel, PGcancelConn
from .facts import Facts
from .statements import Statements

PING_OK, PING_REJECT, PING_NO_RESPONSE, PING_NO_ATTEMPT = range(4)

logger = logging.getLogger("psycopg")


class PGconn(Facts, Statements):
    notice_handler: Callable[[Result], None] | None = None
    notify_handler: Callable[[Any], None] | None = None

    @classmethod
    def connect(cls, text: bytes) -> "PGconn":
        connection = cls(decode(text))
        connection.connect_blocking()
        return connection

    @classmethod
    def connect_start(cls, text: bytes) -> "PGconn":
        connection = cls(decode(text))
        connection.start()
        return connection

    @classmethod
    def ping(cls, text: bytes) -> int:
        connection = cls.connect(text)
        connection.finish()
        if connection.startup.has_answer:
            return PING_OK
        if b"FATAL" in connection.last_error:
            return PING_REJECT
        return PING_NO_RESPONSE if connection.startup.failures else PING_NO_ATTEMPT

    def connect_poll(self) -> int:
        self.facts()
        return super().connect_poll()

    reset_poll = connect_poll

    def reset(self) -> None:
        self.facts()
        self.connect_blocking()

    def reset_start(self) -> None:
        self.facts()
        self.start()

    def finish(self) -> None:
        self.close()
        self.replies.ready.clear()
        self.is_finished = True

    def consume_input(self) -> None:
        try:
            super().consume_input()
        except errors.OperationalError as error:
            raise errors.OperationalError(f"consuming input failed: {error}") from None

        while self.notices:
            notice = self.notices.pop(0)
            try:
                if self.notice_handler:
                    self.notice_handler(notice)
            except Exception as error:
                logger.exception("error in notice receiver: %s", error)  # noqa: TRY401 - psycopg logs it like this

    def notifies(self) -> Any:
        waiting = self.replies.notifications
        return PGnotify(*waiting.popleft()) if waiting else None

    def get_copy_data(self, async_: int) -> tuple[int, memoryview]:
        if async_ and not self.replies.copied:
            self.check_copy(results.COPY_OUT)
            return 0, memoryview(b"")
        while (data := self.read_copy()) == b"":
            pass
        return (-1, memoryview(b"")) if data is None else (len(data), memoryview(data))

    def get_cancel(self) -> PGcancel:
        self.check_open()
        return PGcancel(Cancellation(self.startup))

    def cancel_conn(self) -> PGcancelConn:
        self.check_open()
        return PGcancelConn(Cancellation(self.startup))

    def encrypt_password(self, passwd: bytes, user: bytes, algorithm: bytes | None = None) -> bytes:
        self.check_open()
        if algorithm is None:
            algorithm = self.run(b"SHOW password_encryption").rows[0][0]
        try:
            return passwords.encrypt(passwd, user, algorithm or b"")
        except WireError as error:
            raise self.fail(f"password encryption failed: {error}") from None

    def change_password(self, user: bytes, passwd: bytes) -> None:
        name = escaping.identifier(user, self.replies.parameters)
        self.run(b"ALTER USER %s PASSWORD '%s'" % (name, self.encrypt_password(passwd, user)))

    def run(self, command: bytes) -> Result:
        result = self.exec_(command)
        if result.status == results.FATAL_ERROR:
            raise errors.OperationalError(result.get_error_message(self._encoding))
        return result

    def make_empty_result(self, exec_status: int) -> Result:
        result = Result(exec_status)
        if exec_status == results.FATAL_ERROR and self.status == OK:
            result.error_message = self.last_error
        return result

    def trace(self, argument: int) -> None:
        raise errors.NotSupportedError("tracing needs libpq: set log_statement on the server instead")

    set_trace_flags = trace

    def untrace(self) -> None:
        pass


def decode(text: bytes) -> str:
    if not isinstance(text, bytes):
        raise TypeError(f"bytes expected, got {type(text).__name__} instead")
    return conninfo.to_text(text)
