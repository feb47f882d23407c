"""The end of a program, as in CPython: the traceback, the exit status, the exit handlers and the open files."""

import _io
import atexit
import gc
import os
import sys
import traceback

from .. import advice, lifecycle, output, polling, sqlite
from . import serving

OWN_FILES = (os.path.dirname(os.path.dirname(__file__)), "<frozen importlib", "<frozen runpy")
INTERRUPTED = 130


def status_of(error: BaseException) -> int:
    try:
        return explain(error)
    except BaseException:  # noqa: BLE001 - the program can have closed or replaced sys.stderr
        return 1


def explain(error: BaseException) -> int:
    if isinstance(error, SystemExit):
        if error.code is None or isinstance(error.code, int):
            return (error.code or 0) & 0xFF
        print(error.code, file=sys.stderr)
        return 1

    if sys.excepthook is sys.__excepthook__:
        report(error)
    else:
        sys.excepthook(type(error), error, error.__traceback__)
    if text := advice.advice_for(error):
        lifecycle.note(text)
    return INTERRUPTED if isinstance(error, KeyboardInterrupt) else 1


def report(error: BaseException) -> None:
    """Logs a traceback in one write, without the frames of the adapter and of the import system."""
    summary = traceback.TracebackException.from_exception(error)
    summary.stack[:] = [frame for frame in summary.stack if not frame.filename.startswith(OWN_FILES)]
    sys.stderr.write("".join(summary.format()))


def finish(is_last: bool = True) -> None:
    """Other instances of the same server continue unless `is_last`."""
    for function in reversed(serving.at_end):
        try:
            function(is_last)
        except BaseException as error:  # noqa: BLE001 - the files must still be written
            status_of(error)
    atexit._run_exitfuncs()
    flush_files()

    # These go first, so that a compressed file ends before the collector closes the file below it.
    variables = getattr(sys.modules.get("__main__"), "__dict__", {})
    for name in [name for name, value in variables.items() if issubclass(type(value), _io._IOBase)]:
        del variables[name]
    del variables
    sys.modules.pop("__main__", None)
    gc.collect()

    sqlite.close_all()
    flush_files()
    output.flush()
    try:
        polling.finish_chores()
    except BaseException:  # noqa: BLE001 - from a signal handler
        return


def flush_files() -> None:
    """CPython closes the files that a program has left open when it destroys the modules."""
    for value in gc.get_objects():
        if issubclass(type(value), _io._IOBase):
            try:
                if not value.closed and value.writable():
                    value.flush()
            except OSError as error:
                output.stderr.write(f"cannot write {getattr(value, 'name', 'a file')}: {error}\n")
            except Exception:  # noqa: BLE001, S112 - a detached or half-built file has nothing to write
                continue
