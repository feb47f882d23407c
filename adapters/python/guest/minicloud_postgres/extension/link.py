"""The state behind a `connection`: it runs commands, begins transactions, and collects what the server announces."""

import contextlib
import re
import weakref
from collections.abc import Callable
from typing import Any, ClassVar

from ..wire import WireError, escaping, results
from ..wire.connection import OK
from ..wire.encodings import CODECS
from ..wire.results import Result
from ..wire.session import Session
from . import errors
from .errors import InterfaceError, OperationalError, ProgrammingError
from .records import Notify, Xid

SETUP, READY, BEGIN, PREPARED = 0, 1, 2, 5
OPEN, CLOSED, BROKEN = range(3)
POLL_OK, POLL_READ, POLL_WRITE = range(3)
NOTICES_MAX = 50

encodings = dict(CODECS)


class Link(Session):
    error_class = OperationalError
    wait_callback: ClassVar[list[Callable[[Any], object]]] = []

    def __init__(self, owner: Any) -> None:
        super().__init__("")
        self.owner = weakref.ref(owner)
        self.is_async = self.was_closed = self.is_entered = self.autocommit = False
        self.phase = SETUP
        # What follows BEGIN.
        self.modes = b""
        # Counts the transactions, whose end invalidates named cursors and large objects.
        self.mark = 0
        self.server_version = 0
        self.xid: Xid | None = None
        self.encoding, self.codec = "UTF8", "utf_8"
        # Takes the result of an asynchronous command.
        self.pending: Callable[[Result], None] | None = None

    @property
    def parameters(self) -> dict[bytes, bytes]:
        return self.replies.parameters

    @property
    def closed(self) -> int:
        return CLOSED if self.was_closed else BROKEN if self.steps is None and self.status != OK else OPEN

    def set_up(self) -> None:
        self.server_version = self.version_number()
        self.read_encoding()
        if not self.parameters.get(b"DateStyle", b"").startswith(b"ISO") and not self.startup.values.get("replication"):
            self.run(b"SET DATESTYLE TO 'ISO'")
        self.phase = READY

    def read_encoding(self) -> None:
        name = clean_name(self.parameters.get(b"client_encoding", b"").decode())
        if name not in encodings:
            raise OperationalError(f"no Python encoding for PostgreSQL encoding '{name}'")
        self.encoding, self.codec = name, encodings[name]

    def require_open(self) -> None:
        if self.closed:
            raise InterfaceError("connection already closed")

    def require_blocking(self, method: str) -> None:
        self.require_open()
        if self.is_async:
            raise ProgrammingError(f"{method} cannot be used in asynchronous mode")

    def require_unprepared(self, method: str) -> None:
        if self.phase == PREPARED:
            raise ProgrammingError(f"{method} cannot be used with a prepared two-phase transaction")

    def require_idle(self, method: str) -> None:
        self.require_blocking(method)
        if self.phase != READY:
            raise ProgrammingError(f"{method} cannot be used inside a transaction")

    def begin(self) -> None:
        if self.phase == READY and (self.is_entered or not self.autocommit):
            self.run(b"BEGIN" + self.modes)
            self.phase = BEGIN

    def end(self, command: bytes) -> None:
        if self.phase == BEGIN:
            self.mark += 1
            self.phase = READY
            self.run(command)

    def run(self, command: bytes, cursor: Any = None) -> Result:
        self.discard_results()
        self.send_query(command)
        self.call_back()
        return self.checked(self.last_result(), cursor)

    def call_back(self) -> None:
        """Lets the function of `set_wait_callback` do the waiting."""
        if self.wait_callback and not self.is_async:
            try:
                self.wait_callback[0](self.owner())
            except BaseException:
                # The state of the command is unknown.
                self.close()
                raise

    def advance(self) -> int:
        """Continues the current command without waiting. Returns what the caller must wait for."""
        replies = self.replies
        try:
            if not self.try_flush():
                return POLL_WRITE
            self.consume_input()
        except OperationalError:
            # The result has the reason.
            if not replies.ready:
                raise

        self.announce()
        if replies.commands and self.copy_status() is None:
            return POLL_READ
        if pending := self.pending:
            self.pending = None
            pending(self.last_result())
        return POLL_OK

    def checked(self, result: Result, cursor: Any = None) -> Result:
        self.announce()
        if result.status != results.FATAL_ERROR:
            return result

        kind = errors.class_for(result)
        if self.closed and not issubclass(kind, OperationalError):
            kind = OperationalError
        error = errors.from_result(kind, result, self.codec)
        error.cursor = cursor
        try:
            raise error
        finally:
            # The traceback has this frame, and the cycle would keep the connection open.
            del error

    def announce(self) -> None:
        notices, notifications = self.notices, self.replies.notifications
        if not notices and not notifications or (owner := self.owner()) is None:
            return

        # The application can replace both lists. A mistake in its object must not fail a command that has succeeded.
        while notices:
            text = notices.pop(0).error_message.decode(self.codec, "replace")
            with contextlib.suppress(Exception):
                owner.notices.append(text)
        if isinstance(owner.notices, list):
            del owner.notices[:-NOTICES_MAX]
        while notifications:
            channel, pid, payload = notifications.popleft()
            notify = Notify(pid, channel.decode(self.codec, "replace"), payload.decode(self.codec, "replace"))
            with contextlib.suppress(Exception):
                owner.notifies.append(notify)

    def literal(self, text: str) -> bytes:
        return self.escape(escaping.literal, text)

    def identifier(self, text: str | bytes) -> bytes:
        return self.escape(escaping.identifier, text)

    def escape(self, function: Callable[[bytes, dict[bytes, bytes]], bytes], text: str | bytes) -> bytes:
        if not isinstance(text, str | bytes):
            raise TypeError(f"Expected bytes or unicode string, got {type(text).__name__} instead")
        try:
            return function(text.encode(self.codec) if isinstance(text, str) else text, self.parameters)
        except WireError as error:
            raise ValueError(str(error)) from None


def clean_name(encoding: str) -> str:
    return re.sub(r"[^A-Z0-9]", "", encoding.upper())
