"""The two ways in which psycopg cancels a command: one blocks, and the other is polled."""

from select import POLLIN

from psycopg import errors

from ..wire import WireError
from ..wire.cancel import Cancellation
from ..wire.connection import BAD, OK, POLL_FAILED, POLL_OK, POLL_READING, POLL_WRITING, STARTED
from ..wire.transport import Steps

ALLOCATED = 14


class PGcancel:
    def __init__(self, request: Cancellation) -> None:
        self.request: Cancellation | None = request

    def cancel(self) -> None:
        try:
            if self.request is None:
                raise WireError("the object is closed")
            self.request.run()
        except WireError as error:
            raise errors.OperationalError(f"cancel failed: {error}") from None

    def free(self) -> None:
        self.request = None


class PGcancelConn:
    def __init__(self, request: Cancellation) -> None:
        self.request = request
        self.steps: Steps | None = None
        self.status = ALLOCATED
        self.error_message = b""
        self.is_finished = False

    def start(self) -> None:
        self.check_open()
        self.steps, self.status = self.request.steps(), STARTED
        if self.poll() == POLL_FAILED:
            raise errors.OperationalError(f"couldn't send cancellation: {self.get_error_message()}")

    def blocking(self) -> None:
        self.check_open()
        self.status = BAD
        PGcancel(self.request).cancel()
        self.status = OK

    def poll(self) -> int:
        self.check_open()
        if self.status == ALLOCATED:
            self.steps, self.status = self.request.steps(), STARTED
        if self.steps is not None and self.status == STARTED:
            try:
                return POLL_READING if next(self.steps) == POLLIN else POLL_WRITING
            except StopIteration:
                self.status = OK
            except WireError as error:
                self.status, self.error_message = BAD, str(error).encode()
        return POLL_OK if self.status == OK else POLL_FAILED

    @property
    def socket(self) -> int:
        if self.request.transport.socket is None:
            raise errors.OperationalError("the cancel connection is not open")
        return self.request.transport.socket.fileno()

    def get_error_message(self, encoding: str = "utf-8") -> str:
        return self.error_message.decode(encoding, "replace") or "no error details available"

    def reset(self) -> None:
        self.check_open()
        self.request.transport.close()
        self.steps, self.status, self.error_message = None, ALLOCATED, b""

    def finish(self) -> None:
        self.request.transport.close()
        self.steps, self.status, self.is_finished = None, BAD, True

    def check_open(self) -> None:
        if self.is_finished:
            raise errors.OperationalError("the cancel connection is closed")
