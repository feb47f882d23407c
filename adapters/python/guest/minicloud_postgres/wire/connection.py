"""The life of a connection, and its input and output. `session.py` adds the commands."""

import re
import struct
from select import POLLIN, POLLOUT

from . import WireError, conninfo, escaping, messages, results, settings
from .replies import Replies
from .results import Result
from .startup import Startup
from .transport import Steps, Transport

OK, BAD, STARTED = range(3)
POLL_FAILED, POLL_READING, POLL_WRITING, POLL_OK = range(4)
IDLE, ACTIVE, IN_TRANSACTION, IN_ERROR, UNKNOWN = range(5)
TRANSACTION_STATUS = {b"I": IDLE, b"T": IN_TRANSACTION, b"E": IN_ERROR}


class Connection:
    # Each driver has a class of its own for the failures of a connection.
    error_class: type[Exception] = WireError

    def __init__(self, text: str) -> None:
        self.text = text
        self.status = BAD
        self.last_error = b""
        self.transport = Transport()
        self.startup = Startup(self.transport, {})
        self.steps: Steps | None = None
        # The caller takes these. A callback would form a cycle, which delays the closing of a forgotten connection.
        self.notices: list[Result] = []
        self.replies = Replies({}, self.notices.append)

    def __del__(self) -> None:
        self.close()

    def start(self) -> None:
        """Begins to connect. The caller waits until the socket can be written, and then calls `connect_poll`."""
        self.close()
        self.status, self.last_error = STARTED, b""
        try:
            self.startup = Startup(self.transport, settings.complete(conninfo.parse(self.text)))
            self.steps = self.startup.steps()
            next(self.steps)
        except WireError as error:
            self.lose(str(error))

    def connect_poll(self) -> int:
        if self.steps is not None:
            try:
                return POLL_READING if next(self.steps) == POLLIN else POLL_WRITING
            except StopIteration:
                self.begin_session()
            except WireError as error:
                self.lose(str(error))
        return POLL_OK if self.status == OK else POLL_FAILED

    def connect_blocking(self) -> None:
        self.start()
        if self.steps is not None:
            try:
                self.transport.run(self.steps, max(0, int(self.startup.values.get("connect_timeout") or 0)))
                self.begin_session()
            except WireError as error:
                self.lose(str(error))

    def begin_session(self) -> None:
        self.status, self.steps = OK, None
        self.replies = Replies(self.startup.parameters, self.notices.append)
        escaping.without_connection[escaping.STANDARD] = self.startup.parameters.get(escaping.STANDARD, b"off")
        self.notices += [results.report(results.NONFATAL_ERROR, body) for body in self.startup.notices]

    def close(self) -> None:
        if self.status == OK and not self.transport.output:
            self.transport.output += messages.TERMINATE
            self.transport.flush()
        self.status, self.steps = BAD, None
        self.transport.close()
        self.replies.abandon("the connection is closed")

    def lose(self, reason: str) -> Exception:
        self.status, self.steps = BAD, None
        self.transport.close()
        self.replies.abandon(reason)
        return self.fail(reason)

    def fail(self, reason: str) -> Exception:
        self.last_error = reason.encode(errors="replace") + b"\n"
        return self.error_class(reason)

    def check_open(self) -> None:
        if self.status != OK:
            raise self.fail("no connection to the server: the connection is closed")

    @property
    def transaction_status(self) -> int:
        if self.status != OK:
            return UNKNOWN
        return ACTIVE if self.replies.commands or self.replies.ready else TRANSACTION_STATUS[self.replies.transaction]

    def version_number(self) -> int:
        text = self.replies.parameters.get(b"server_version", b"") if self.status == OK else b""
        match = re.match(rb"(\d+)(?:\.(\d+))?(?:\.(\d+))?", text)
        major, minor, patch = map(int, match.groups(b"0")) if match else (0, 0, 0)
        return major * 10000 + (minor if major >= 10 else minor * 100 + patch)

    def process_id(self) -> int:
        return int.from_bytes(self.startup.cancel_key[:4], "big") if self.status == OK else 0

    def consume_input(self) -> None:
        """Handles what has arrived, without waiting."""
        self.check_open()
        transport, handle = self.transport, self.replies.handle
        try:
            transport.receive()
            while message := transport.take():
                handle(*message)
        except WireError as error:
            raise self.lose(str(error)) from None
        except (ValueError, struct.error):
            raise self.lose("the server has sent a malformed message") from None

    def try_flush(self) -> bool:
        """Returns whether everything is sent."""
        self.check_open()
        if self.transport.flush():
            return True
        # The server stops reading while it cannot write.
        self.consume_input()
        return False

    def flush_blocking(self) -> None:
        while not self.try_flush():
            self.transport.wait(POLLIN | POLLOUT)

    def await_input(self) -> None:
        """Blocks until more has arrived. The loss of the connection becomes the result of the current command."""
        try:
            if self.transport.output:
                self.flush_blocking()
            else:
                self.transport.wait(POLLIN)
                self.consume_input()
        except self.error_class:
            if self.status == OK:
                raise
