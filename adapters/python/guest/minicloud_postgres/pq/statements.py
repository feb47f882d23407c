"""The commands of the extended protocol. Each has a form that only sends, and one that waits for the result."""

from collections.abc import Callable, Sequence
from typing import Any

from ..wire import WireError, messages, results
from ..wire.messages import Buffer
from ..wire.replies import Kind
from ..wire.results import Result
from ..wire.session import Session

Values = Sequence[Buffer | None] | None
Numbers = Sequence[int] | None


def blocking(send: Callable[..., None]) -> Callable[..., Result]:
    def run(session: Session, *arguments: Any, **options: Any) -> Result:
        session.discard_results()
        send(session, *arguments, **options)
        return session.last_result()

    return run


class Statements(Session):
    def send_query_params(
        self,
        command: bytes,
        param_values: Values,
        param_types: Numbers = None,
        param_formats: Numbers = None,
        result_format: int = 0,
    ) -> None:
        if param_types and len(param_types) != len(param_values or ()):
            raise ValueError(f"got {len(param_values or ())} param_values but {len(param_types)} param_types")
        data = self.encode(messages.parse, b"", command, param_types)
        data += self.encode(messages.execute, b"", param_values, param_formats, result_format)
        self.send(Kind.EXECUTE, data, command)

    def send_prepare(self, name: bytes, command: bytes, param_types: Numbers = None) -> None:
        self.send(Kind.PREPARE, self.encode(messages.parse, name, command, param_types), command)

    def send_query_prepared(
        self, name: bytes, param_values: Values, param_formats: Numbers = None, result_format: int = 0
    ) -> None:
        self.send(Kind.EXECUTE, self.encode(messages.execute, name, param_values, param_formats, result_format))

    def send_describe_prepared(self, name: bytes) -> None:
        self.send(Kind.DESCRIBE, messages.message(b"D", b"S" + self.encode(messages.string, name)))

    def send_describe_portal(self, name: bytes) -> None:
        self.send(Kind.DESCRIBE, messages.message(b"D", b"P" + self.encode(messages.string, name)))

    def send_close_prepared(self, name: bytes) -> None:
        self.send(Kind.CLOSE, messages.message(b"C", b"S" + self.encode(messages.string, name)))

    def send_close_portal(self, name: bytes) -> None:
        self.send(Kind.CLOSE, messages.message(b"C", b"P" + self.encode(messages.string, name)))

    exec_params = blocking(send_query_params)
    prepare = blocking(send_prepare)
    exec_prepared = blocking(send_query_prepared)
    describe_prepared = blocking(send_describe_prepared)
    describe_portal = blocking(send_describe_portal)
    close_prepared = blocking(send_close_prepared)
    close_portal = blocking(send_close_portal)

    def set_single_row_mode(self) -> None:
        self.set_chunks(results.SINGLE_TUPLE, 1)

    def set_chunked_rows_mode(self, size: int) -> None:
        self.set_chunks(results.TUPLES_CHUNK, size)

    def set_chunks(self, status: int, size: int) -> None:
        if size < 1 or not self.is_busy() or self.replies.current:
            raise self.fail("the row mode can be set only directly after a query is sent")
        self.replies.chunks = (status, size)

    def encode(self, function: Callable[..., bytes], *arguments: object) -> bytes:
        try:
            return function(*arguments)
        except WireError as error:
            raise self.fail(f"sending query failed: {error}") from None
