"""The role of this program in its task, when it reports that it is ready, and the notes of the adapter in its log."""

import math
import os
import time

from wit_world.imports import lifecycle as node

from . import output

# A script that looks like a server may be none. It counts as ready after this time, before the node gives up on it.
SUSPECTED_SERVER_SECONDS = 15.0

# `step`, `last` or `further`, and nothing during the build.
role = ""
# Whether the service sets the number of instances.
has_instances = False
# From this time on, a wait means that the program is ready.
ready_at = math.inf
is_ready = False
noted: set[str] = set()


def resume() -> None:
    global has_instances, role
    has_instances = bool(os.environ.pop("MINICLOUD_INSTANCES", ""))
    role = os.environ.pop("MINICLOUD_PROGRAM", "last")


def is_further() -> bool:
    """Returns whether another instance of this server has started before."""
    return role == "further"


def ready() -> None:
    global is_ready, ready_at
    ready_at = math.inf
    if role and not is_ready:
        is_ready = True
        node.ready()


def expect_worker() -> None:
    if role == "last":
        ready()


def expect_server() -> None:
    global ready_at
    ready_at = math.inf


def expect_wait(after_seconds: float) -> None:
    global ready_at
    if role == "last":
        ready_at = time.monotonic() + after_seconds


def note_wait() -> None:
    if ready_at != math.inf and time.monotonic() >= ready_at:
        ready()


def patience() -> float:
    """Returns the seconds until `note_wait` must be called again."""
    return ready_at if ready_at == math.inf else ready_at - time.monotonic()


def is_stopping() -> bool:
    return bool(role and node.is_stopping())


def note(text: str) -> None:
    if not is_further():
        output.stderr.write(f"minicloud: {text}\n")


def note_once(text: str) -> None:
    if role and text not in noted:
        noted.add(text)
        note(text)
