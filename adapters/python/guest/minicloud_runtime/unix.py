"""Stands in for the modules of Unix that a package imports without a test, often for a function that nobody calls.

Code that tests for such a module with `try` still finds none, and takes its path for other systems.
"""

import dis
import errno
import inspect
import sys
from collections.abc import Callable
from importlib.machinery import ModuleSpec
from types import FrameType, ModuleType
from typing import Any, NoReturn

from . import preloaded

# The constants, with their values on Linux, and the functions. Each function raises `OSError`.
CONSTANTS = {
    "resource": "RLIMIT_CPU=0 RLIMIT_STACK=3 RLIMIT_CORE=4 RLIMIT_NOFILE=7 RLIMIT_AS=9 RLIM_INFINITY=-1 RUSAGE_SELF=0",
    "termios": "TCSANOW=0 TCSADRAIN=1 TCSAFLUSH=2 ECHO=8 ICANON=2 TIOCGWINSZ=21523",
}
FUNCTIONS = {
    "resource": "getpagesize getrlimit getrusage setrlimit",
    "termios": "tcdrain tcflush tcgetattr tcgetwinsize tcsetattr",
}


class StandIns:
    def __init__(self, note: Callable[[str], None]) -> None:
        self.note = note

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        # The next module must not find what an earlier one has got.
        for other in CONSTANTS:
            if getattr(sys.modules.get(other), "__loader__", None) is self:
                del sys.modules[other]

        loader: Any = self
        return ModuleSpec(name, loader) if name in CONSTANTS and is_required(inspect.currentframe()) else None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        pairs = (entry.split("=") for entry in CONSTANTS[name].split())
        vars(module).update({key: int(value) for key, value in pairs}, error=OSError)
        vars(module).update({key: self.refusal(f"{name}.{key}") for key in FUNCTIONS[name].split()})

    def refusal(self, name: str) -> Callable[..., NoReturn]:
        def refuse(*arguments: object, **options: object) -> NoReturn:
            self.note(f"the program has called {name}, which fails in WebAssembly")
            raise OSError(errno.ENOTSUP, f"Python for WebAssembly lacks {name}")

        return refuse


def install(note: Callable[[str], None]) -> None:
    sys.meta_path.insert(0, StandIns(note))


def is_required(frame: FrameType | None) -> bool:
    """Returns whether a statement `import` asks, and neither it nor the modules that led to it are inside `try`."""
    frames = []
    while frame := frame and frame.f_back:
        # During the preload, `preloaded` stands between the statement and the import system.
        if not frame.f_code.co_filename.startswith("<frozen") and frame.f_globals is not vars(preloaded):
            frames.append(frame)

    if not frames or not is_importing(frames[0]):
        return False
    # A function can start a whole program, so only its own imports count.
    modules = [other for other in frames if other.f_code.co_name == "<module>" and is_importing(other)]
    return not any(map(is_guarded, [frames[0], *modules]))


def is_importing(frame: FrameType) -> bool:
    return dis.opname[frame.f_code.co_code[frame.f_lasti]] == "IMPORT_NAME"


def is_guarded(frame: FrameType) -> bool:
    entries: Any = vars(dis.Bytecode(frame.f_code))["exception_entries"]
    return any(entry.start <= frame.f_lasti < entry.end for entry in entries)
