"""SIGTERM, alarms and the signals that a program sends to itself. WASI has none, so they arrive when the program waits.

The node gives the grace period only to a program that has asked whether it must stop. So this module starts to ask when
a handler for SIGTERM exists.
"""

import errno
import math
import os
import signal
import sys
import time
from typing import Any

from . import lifecycle, system

# The numbers of Linux, for the names that the C library lacks.
NUMBERS = {"SIGHUP": 1, "SIGINT": 2, "SIGQUIT": 3, "SIGKILL": 9, "SIGUSR1": 10, "SIGUSR2": 12, "SIGPIPE": 13}
NUMBERS |= {"SIGALRM": 14, "SIGTERM": 15, "SIGCHLD": 17, "SIGWINCH": 28}
SIGINT, SIGKILL, SIGALRM, SIGTERM = 2, 9, 14, 15
IGNORED_BY_DEFAULT = (13, 17, 28)
NUMBER_MAX = 64
STOP_CHECK_SECONDS = 0.2
DEFAULT = signal.SIG_DFL

handlers: dict[int, Any] = {}
delivered = 0
# A handler has given an event loop something to do.
has_woken_loop = False
# The node stops the instances of a WSGI server itself, after their requests.
is_served = False
has_stopped = False
stop_check_at = math.inf
alarm_at = math.inf
alarm_interval = 0.0


def install() -> None:
    for name, number in NUMBERS.items():
        vars(signal).setdefault(name, number)
    vars(signal).update(signal=set_handler, getsignal=get_handler, raise_signal=raise_signal, alarm=alarm)
    vars(signal).update(setitimer=set_timer, getitimer=get_timer, ITIMER_REAL=0)
    vars(signal).update(set_wakeup_fd=lambda *_, **__: -1, siginterrupt=lambda *_: None)
    vars(os).update(kill=kill)


def get_handler(number: int) -> Any:
    if not 0 < number <= NUMBER_MAX:
        raise ValueError("signal number out of range")
    return handlers.get(number, signal.default_int_handler if number == SIGINT else DEFAULT)


def set_handler(number: int, handler: Any) -> Any:
    global stop_check_at
    if not callable(handler) and handler not in (DEFAULT, signal.SIG_IGN):
        raise TypeError("signal handler must be signal.SIG_IGN, signal.SIG_DFL, or a callable object")
    if number == SIGKILL:
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))

    previous, handlers[number] = get_handler(number), handler
    if number == SIGTERM and handler != DEFAULT and not has_stopped and not is_served:
        stop_check_at = 0.0
        # From now on, the program gets the grace period even if it computes until then.
        lifecycle.is_stopping()
    return previous


def leave_stop_to_node() -> None:
    global is_served, stop_check_at
    is_served, stop_check_at = True, math.inf


def patience() -> float:
    """Returns the seconds until `deliver` must be called again."""
    due = min(stop_check_at, alarm_at)
    return due if due == math.inf else due - time.monotonic()


def deliver() -> bool:
    """Calls the handler of a signal that is due, and returns whether there was one."""
    global alarm_at, has_stopped, stop_check_at
    if patience() > 0:
        return False

    now = time.monotonic()
    if now >= alarm_at:
        alarm_at = now + alarm_interval if alarm_interval else math.inf
        handle(SIGALRM)
        return True

    has_stopped = lifecycle.is_stopping()
    stop_check_at = math.inf if has_stopped else now + STOP_CHECK_SECONDS
    if has_stopped:
        handle(SIGTERM)
    return has_stopped


def handle(number: int) -> None:
    global delivered
    handler = get_handler(number)
    if callable(handler):
        delivered += 1
        handler(number, sys._getframe(1))
    elif handler == DEFAULT and number not in IGNORED_BY_DEFAULT:
        system.exit_now(128 + number)


def raise_signal(number: int, /) -> None:
    # Servers repeat SIGTERM after their shutdown. The first process of a container ignores that, and ends normally.
    if not (number == SIGTERM and has_stopped and get_handler(number) == DEFAULT):
        handle(number)


def kill(pid: int, number: int, /) -> None:
    # Another program of the task can have this id. If it counted as ended, a second worker would take its lock file.
    if pid not in (0, os.getpid()) and (number or not 0 < pid < system.PROCESS_ID_MAX):
        raise ProcessLookupError(errno.ESRCH, os.strerror(errno.ESRCH))
    if number:
        raise_signal(number)


def alarm(seconds: int, /) -> int:
    return math.ceil(set_timer(0, seconds)[0])


def get_timer(which: int, /) -> tuple[float, float]:
    if which != 0:
        raise OSError(errno.EINVAL, "WASI has no clock for CPU time: use ITIMER_REAL")
    return (0.0, 0.0) if alarm_at == math.inf else (max(1e-6, alarm_at - time.monotonic()), alarm_interval)


def set_timer(which: int, seconds: float, interval: float = 0.0, /) -> tuple[float, float]:
    global alarm_at, alarm_interval
    previous = get_timer(which)
    alarm_at, alarm_interval = time.monotonic() + seconds if seconds > 0 else math.inf, interval
    return previous
