"""Matches the messages of the server with the commands that were sent. It does no input or output.

    commands  ->  [oldest ... newest]   sent, and not yet answered in full
    ready     ->  [oldest ... newest]   results that the caller has not taken

Outside a pipeline there is at most one command, which ends with ReadyForQuery. In a pipeline, each command ends with its
result, and `None` follows that in `ready`. After an error the server skips the commands up to the next Sync.

The result that announces a COPY stays first in `ready` until the caller has ended the transfer.
"""

import struct
from collections import deque
from collections.abc import Callable
from enum import Enum, auto
from typing import NamedTuple

from . import WireError, encodings, escaping, results
from .results import Column, Result

COPY_STATUS = {b"G": results.COPY_IN, b"H": results.COPY_OUT, b"W": results.COPY_BOTH}


class Kind(Enum):
    SIMPLE = auto()
    EXECUTE = auto()
    PREPARE = auto()
    DESCRIBE = auto()
    CLOSE = auto()
    SYNC = auto()


# The messages that are the whole answer to a command of one kind, and only a step for other kinds.
ACKNOWLEDGEMENTS = {b"1": Kind.PREPARE, b"2": None, b"3": Kind.CLOSE, b"n": Kind.DESCRIBE}


class Command(NamedTuple):
    kind: Kind
    text: bytes = b""


class Notification(NamedTuple):
    channel: bytes
    pid: int
    payload: bytes


class Replies:
    def __init__(self, parameters: dict[bytes, bytes], on_notice: Callable[[Result], None]) -> None:
        self.parameters, self.on_notice = parameters, on_notice
        self.transaction = b"I"
        self.commands: deque[Command] = deque()
        self.ready: deque[Result | None] = deque()
        self.notifications: deque[Notification] = deque()
        self.current: Result | None = None
        self.is_pipeline = False
        self.is_skipping = False
        # The status and the number of rows of partial results, if the caller wants them.
        self.chunks: tuple[int, int] | None = None
        # The data of a COPY from the server. `None` marks its end.
        self.copied: deque[bytes | None] = deque()
        self.is_copying_out = False

    @property
    def codec(self) -> str:
        return encodings.codec(self.parameters.get(b"client_encoding", b"UTF8"))

    def expect(self, command: Command) -> None:
        self.commands.append(command)
        self.skip()

    def handle(self, kind: bytes, body: bytes) -> None:
        if kind == b"D" and (current := self.current):
            current.rows.append(results.row(body))
            if self.chunks and len(current.rows) >= self.chunks[1]:
                self.deliver_chunk(current, self.chunks[0])
        elif kind == b"S":
            name, value, _ = body.split(b"\0")
            self.parameters[name] = value
            if name == escaping.STANDARD:
                escaping.without_connection[name] = value
        elif kind == b"A":
            channel, payload, _ = body[4:].split(b"\0")
            self.notifications.append(Notification(channel, int.from_bytes(body[:4], "big"), payload))
        elif kind == b"N" or (kind == b"E" and not self.commands):
            self.on_notice(results.report(results.NONFATAL_ERROR, body))
        elif kind == b"Z":
            self.transaction = body
            self.synchronize()
        elif self.commands:
            self.handle_answer(self.commands[0], kind, body)
        else:
            raise WireError(f"message type 0x{kind.hex()} arrived from server while idle")

    def handle_answer(self, command: Command, kind: bytes, body: bytes) -> None:
        if kind in ACKNOWLEDGEMENTS:
            if command.kind == ACKNOWLEDGEMENTS[kind]:
                self.deliver(self.current or Result(results.COMMAND_OK))
        elif kind == b"T" and command.kind == Kind.DESCRIBE:
            result = self.current or Result(results.COMMAND_OK)
            result.columns = results.columns(body)
            self.deliver(result)
        elif kind == b"T":
            self.current = Result(results.TUPLES_OK, results.columns(body))
        elif kind == b"C":
            if self.chunks and self.current and self.current.rows:
                self.deliver_chunk(self.current, self.chunks[0])
            result = self.current or Result(results.COMMAND_OK)
            result.command_status = body[:-1]
            self.deliver(result)
        elif kind == b"E":
            self.is_skipping = self.is_pipeline
            self.deliver(results.report(results.FATAL_ERROR, body, command.text, self.codec))
        elif kind == b"I":
            self.deliver(Result(results.EMPTY_QUERY))
        elif kind == b"t":
            self.current = Result(results.COMMAND_OK)
            self.current.parameter_types = struct.unpack_from(f"!{len(body) // 4}I", body, 2)
        elif kind in COPY_STATUS:
            formats = struct.unpack_from(f"!{(len(body) - 3) // 2}h", body, 3)
            self.ready.append(Result(COPY_STATUS[kind], [Column(None, format=format) for format in formats]))
            self.is_copying_out = kind != b"G"
        elif kind == b"d" and self.is_copying_out:
            self.copied.append(body)
        elif kind == b"c":
            self.end_copy()
        else:
            raise WireError(f"unexpected response from server: message type 0x{kind.hex()}")

    def deliver(self, result: Result) -> None:
        self.end_copy()
        self.current = None
        self.ready.append(result)
        if self.is_pipeline:
            self.ready.append(None)
            self.chunks = None
            if self.commands[0].kind != Kind.SYNC:
                self.commands.popleft()
            self.skip()

    def deliver_chunk(self, current: Result, status: int) -> None:
        current.status = status
        self.ready.append(current)
        self.current = Result(results.TUPLES_OK, current.columns)

    def skip(self) -> None:
        while self.is_skipping and self.commands and self.commands[0].kind != Kind.SYNC:
            self.commands.popleft()
            self.ready += (Result(results.PIPELINE_ABORTED), None)

    def synchronize(self) -> None:
        self.is_skipping, self.chunks = False, None
        if self.commands and self.commands.popleft().kind == Kind.SYNC:
            self.ready.append(Result(results.PIPELINE_SYNC))

    def end_copy(self) -> None:
        if self.is_copying_out:
            self.is_copying_out = False
            self.copied.append(None)

    def abandon(self, reason: str) -> None:
        """Ends all commands, because the connection is lost."""
        self.end_copy()
        if self.commands:
            self.ready.append(results.failure(reason))
        self.commands.clear()
        self.current = None
