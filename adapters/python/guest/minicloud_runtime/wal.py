"""Takes a SQLite file out of WAL mode, with all commits of its log. See "The Write-Ahead Log" in SQLite's file format.

Each step can be repeated after a crash: the header changes only when the pages are durable and the log is gone.
"""

import contextlib
import os
import struct
import time
from collections.abc import Iterator
from typing import BinaryIO

MAGIC = b"SQLite format 3\0"
VERSIONS_OFFSET = 18
WAL_VERSIONS, JOURNAL_VERSIONS = b"\2\2", b"\1\1"
# The last bit of the magic number is the byte order of the checksums.
LOG_ORDERS = {0x377F0682: "<", 0x377F0683: ">"}
LOG_HEADER_BYTES = 32
FRAME_HEADER_BYTES = 24
LOCK_RETRY_SECONDS = 0.01


def convert(path: str, timeout_seconds: float) -> bool:
    """Returns whether the file was in WAL mode."""
    if not is_in_wal_mode(path):
        return False

    with locked(path, timeout_seconds):
        if not is_in_wal_mode(path):
            return False
        with open(path, "r+b") as database:
            if os.path.exists(f"{path}-wal"):
                with open(f"{path}-wal", "rb") as log:
                    checkpoint(log, database)
                sync(database)
            for suffix in ("-wal", "-shm"):
                with contextlib.suppress(FileNotFoundError):
                    os.remove(path + suffix)

            database.seek(VERSIONS_OFFSET)
            database.write(JOURNAL_VERSIONS)
            sync(database)
    return True


def is_in_wal_mode(path: str) -> bool:
    try:
        with open(path, "rb", buffering=0) as file:
            header = file.read(VERSIONS_OFFSET + 2)
    except OSError:
        return False
    return header.startswith(MAGIC) and header[VERSIONS_OFFSET:] == WAL_VERSIONS


@contextlib.contextmanager
def locked(path: str, timeout_seconds: float) -> Iterator[None]:
    """Takes the lock that SQLite uses on WASI, which is a folder."""
    deadline = time.monotonic() + timeout_seconds
    while True:
        try:
            os.mkdir(f"{path}.lock")
            break
        except FileExistsError:
            if time.monotonic() >= deadline:
                raise TimeoutError from None
            time.sleep(LOCK_RETRY_SECONDS)
    try:
        yield
    finally:
        os.rmdir(f"{path}.lock")


def checkpoint(log: BinaryIO, database: BinaryIO) -> None:
    header = log.read(LOG_HEADER_BYTES)
    if len(header) < LOG_HEADER_BYTES:
        return
    magic, _, page_bytes = struct.unpack_from(">III", header)
    order = LOG_ORDERS.get(magic)
    if order is None or (sums := checksum(header[:24], order, (0, 0))) != struct.unpack(">II", header[24:]):
        return

    # The place of the newest version of each page in the log.
    committed: dict[int, int] = {}
    pending: dict[int, int] = {}
    page_count = 0
    while len(frame := log.read(FRAME_HEADER_BYTES + page_bytes)) == FRAME_HEADER_BYTES + page_bytes:
        page, count_after_commit = struct.unpack_from(">II", frame)
        sums = checksum(frame[:8] + frame[FRAME_HEADER_BYTES:], order, sums)
        if not page or frame[8:16] != header[16:24] or sums != struct.unpack_from(">II", frame, 16):
            break
        pending[page] = log.tell() - page_bytes
        if count_after_commit:
            committed |= pending
            pending, page_count = {}, count_after_commit

    for page, offset in committed.items():
        log.seek(offset)
        database.seek((page - 1) * page_bytes)
        database.write(log.read(page_bytes))
    if page_count:
        database.truncate(page_count * page_bytes)


def checksum(data: bytes, order: str, start: tuple[int, int]) -> tuple[int, int]:
    first, second = start
    for even, odd in struct.iter_unpack(f"{order}II", data):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return first, second


def sync(file: BinaryIO) -> None:
    file.flush()
    os.fsync(file.fileno())
