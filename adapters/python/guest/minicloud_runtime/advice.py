"""Says in one line why an application did not start, and what to do if the cause is a usual one."""

import errno
import sys

READ_ONLY = "the files of the project are read-only, so keep data in the service sqlite, on a volume or in /tmp"
SQLITE_CANNOT_WRITE = ("unable to open database file", "attempt to write a readonly database")


def explain(error: BaseException) -> str:
    text = f"{type(error).__name__}: {error}".strip()
    # An ASGI application reports a failed start as the text of a traceback.
    line = text.splitlines()[-1 if "Traceback (most recent call last)" in text else 0]
    advice = advice_for(error, line)
    return (f"{line}; {advice}" if advice else line).encode(errors="replace").decode()


def advice_for(error: BaseException, line: str) -> str | None:
    if isinstance(error, ModuleNotFoundError) and error.name and "." not in error.name:
        if error.name in sys.stdlib_module_names:
            return "Python for WebAssembly lacks this module, so avoid the code that imports it"
        return "add its package to the dependencies"

    is_refused = isinstance(error, OSError) and error.errno in (errno.EROFS, errno.EPERM, errno.EACCES)
    path = getattr(error, "filename", None)
    is_in_project = isinstance(path, str) and (path.startswith("/app/") or not path.startswith("/"))
    if (is_refused and is_in_project) or any(message in line for message in SQLITE_CANNOT_WRITE):
        return READ_ONLY
    return None
