"""Sends commands and hands out their results, also for COPY and in a pipeline."""

from . import WireError, messages, results
from .connection import OK, Connection
from .messages import Buffer
from .replies import Command, Kind
from .results import Result

PIPELINE_OFF, PIPELINE_ON, PIPELINE_ABORTED = range(3)
# A pipeline or a COPY collects this much before it sends.
BATCH_BYTES = 64 * 1024


class Session(Connection):
    pipeline_status = PIPELINE_OFF
    is_blocking = True

    def send(self, kind: Kind, data: bytes, text: bytes = b"") -> None:
        self.check_open()
        replies = self.replies
        if self.copy_status() is not None or (not replies.is_pipeline and (replies.commands or replies.ready)):
            raise self.fail("another command is already in progress")

        self.last_error = b""
        replies.expect(Command(kind, text))
        self.transport.output += data if replies.is_pipeline or kind == Kind.SIMPLE else data + messages.SYNC
        if not replies.is_pipeline or kind == Kind.SYNC or len(self.transport.output) >= BATCH_BYTES:
            self.flush()

    def send_query(self, command: bytes) -> None:
        if self.replies.is_pipeline:
            raise self.fail("PQsendQuery not allowed in pipeline mode")
        try:
            data = messages.query(command)
        except WireError as error:
            raise self.fail(str(error)) from None
        self.send(Kind.SIMPLE, data, command)

    def flush(self) -> int:
        """Returns 1 if data is left to send."""
        if self.is_blocking:
            self.flush_blocking()
            return 0
        return int(not self.try_flush())

    def is_busy(self) -> int:
        return int(bool(self.replies.commands) and not self.replies.ready)

    def get_result(self) -> Result | None:
        while self.is_busy():
            self.await_input()

        ready = self.replies.ready
        result = ready[0] if self.copy_status() is not None else ready.popleft() if ready else None
        if result and result.status == results.FATAL_ERROR:
            self.last_error = result.error_message
            self.pipeline_status = self.pipeline_status and PIPELINE_ABORTED
        elif result and result.status == results.PIPELINE_SYNC:
            self.pipeline_status = PIPELINE_ON
        return result

    def discard_results(self) -> None:
        """Prepares for a blocking command."""
        if self.replies.is_pipeline:
            raise self.fail("synchronous command execution functions are not allowed in pipeline mode")
        while self.status == OK and (result := self.get_result()):
            if result.status == results.COPY_OUT:
                while self.read_copy() is not None:
                    pass
            elif result.status in results.COPYING:
                self.put_copy_end(b"COPY terminated by new PQexec")

    def last_result(self) -> Result:
        """Waits for the end of the command. An error of the server is more useful than the loss that follows it."""
        last = None
        while result := self.get_result():
            if not last or last.status != results.FATAL_ERROR:
                last = result
            if result.status in results.COPYING:
                break
        return last or results.failure("the server has sent no result")

    def exec_(self, command: bytes) -> Result:
        self.discard_results()
        self.send_query(command)
        return self.last_result()

    def copy_status(self) -> int | None:
        first = self.replies.ready[0] if self.replies.ready else None
        return first.status if first and first.status in results.COPYING else None

    def put_copy_data(self, buffer: Buffer) -> int:
        """Returns 0 if the caller must wait and try again."""
        self.check_copy(results.COPY_IN)
        if len(self.transport.output) >= BATCH_BYTES and self.flush():
            return 0
        self.transport.output += messages.message(b"d", bytes(buffer))
        return 1

    def put_copy_end(self, error: bytes | None = None) -> int:
        self.check_copy(results.COPY_IN)
        replies = self.replies
        self.transport.output += (
            messages.message(b"f", error.replace(b"\0", b"") + b"\0") if error else messages.COPY_DONE
        )
        # The server has ignored the first Sync.
        if replies.commands and replies.commands[0].kind == Kind.EXECUTE:
            self.transport.output += messages.SYNC

        if self.copy_status() == results.COPY_BOTH:
            replies.ready[0] = Result(results.COPY_OUT)
        else:
            replies.ready.popleft()
        self.flush()
        return 1

    def read_copy(self) -> bytes | None:
        """Waits for the next row of a COPY. Returns `None` at the end."""
        while not self.replies.copied:
            self.check_copy(results.COPY_OUT)
            self.await_input()

        data = self.replies.copied.popleft()
        if data is None and self.copy_status() == results.COPY_BOTH:
            self.replies.ready[0] = Result(results.COPY_IN)
        elif data is None:
            self.replies.ready.popleft()
        return data

    def check_copy(self, status: int) -> None:
        self.check_open()
        if self.copy_status() not in (status, results.COPY_BOTH):
            raise self.fail("no COPY in progress")

    def enter_pipeline_mode(self) -> None:
        self.check_open()
        if not self.replies.is_pipeline:
            if self.replies.commands or self.replies.ready:
                raise self.fail("cannot enter pipeline mode, connection not idle")
            self.replies.is_pipeline, self.pipeline_status = True, PIPELINE_ON

    def exit_pipeline_mode(self) -> None:
        replies = self.replies
        if replies.is_pipeline and (replies.commands or any(replies.ready)):
            raise self.fail("cannot exit pipeline mode with uncollected results")
        if replies.is_pipeline:
            replies.ready.clear()
        replies.is_pipeline, self.pipeline_status = False, PIPELINE_OFF

    def pipeline_sync(self) -> None:
        if not self.replies.is_pipeline:
            raise self.fail("cannot send pipeline when not in pipeline mode")
        self.send(Kind.SYNC, messages.SYNC)

    def send_flush_request(self) -> None:
        self.check_open()
        self.transport.output += messages.FLUSH
