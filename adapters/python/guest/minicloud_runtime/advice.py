"""Says what to do about an exception that has ended a program, if its cause is a usual one."""

import errno
import os
import sys

NO_PROCESSES = "a program cannot start another one: list both in the command, as in sh -c 'first && second'"
NO_GREENLET = "sqlalchemy.ext.asyncio needs greenlet, which cannot run in WebAssembly: use create_engine and Session"
PROCESS_FUNCTIONS = ("exec", "fork", "posix_spawn", "spawn", "system", "wait")


def advice_for(error: BaseException) -> str | None:
    if isinstance(error, ModuleNotFoundError) and error.name and "." not in error.name:
        if error.name in sys.stdlib_module_names:
            return f"Python for WebAssembly lacks the module {error.name}: avoid the code that imports it"
        if error.name in ("brotli", "brotlicffi", "gevent", "greenlet", "uvloop", "uwsgi"):
            return f"the build leaves out the native package {error.name}: avoid the code that imports it"
        return f"if {error.name} is not a module of the project, add its package to the dependencies"

    # SQLAlchemy itself asks for the package, which the build would leave out again.
    if isinstance(error, ImportError | ValueError) and "greenlet" in str(error) and "library" in str(error):
        return NO_GREENLET
    if isinstance(error, MemoryError):
        return "the task has too little memory: raise mem_limit, or --limit-memory"
    if isinstance(error, RuntimeError) and "__classcell__" in str(error):
        return "a package was written for Python 3.7 or older, such as Django 1.10: require a newer version of it"

    if isinstance(error, AttributeError) and error.obj is os and (error.name or "").startswith(PROCESS_FUNCTIONS):
        return NO_PROCESSES
    if isinstance(error, OSError) and error.errno == errno.ENOTSUP and "processes" in str(error):
        return NO_PROCESSES
    return None
