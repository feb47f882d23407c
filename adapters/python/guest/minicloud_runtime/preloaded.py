"""Keeps the snapshot from giving a task what a package would have computed differently in that task.

While the packages are preloaded, this module records for each the variables that it reads, whether it uses something
that differs in each process, such as random bytes or the time, and which other packages it imports. Then it takes such packages, and
all that import them, out of `sys.modules`. When the program first imports one of them, there are two cases:

- All that it has read is still the same. It returns to `sys.modules` with its dependencies, which costs nearly nothing.
- Otherwise it is imported again, as on Linux.

The decision waits for that import, because a program can set variables before it.
"""

import builtins
import datetime
import os
import random
import sys
import time
from collections.abc import Callable, Iterator
from importlib.machinery import ExtensionFileLoader
from types import CodeType, FrameType, ModuleType
from typing import Any

from . import keys

PACKAGES = "/site-packages/"
OWN = "minicloud_runtime"
# These modules of the adapter extend a package, and count as a part of it.
PARTS = {"hrana.django": "django", "hrana.dialect": "sqlalchemy"}
# What these functions read or draw changes no result, and frameworks would start much more slowly because of them.
HARMLESS = {
    # The image has no catalogs for the global domain.
    ("gettext", "dgettext"),
    ("gettext", "dngettext"),
    # The key only has to be unique within its process.
    ("opentelemetry.context", "create_key"),
    # Its key and its folder are for child processes.
    ("billiard.process", "<module>"),
}
UNITS_PER_SECOND = (1, 10**3, 10**6, 10**9)
# Most tasks have this value, so a package that reads it can stay in the snapshot.
USUAL_HOME = "/root"


class Package:
    """A top-level module with all modules below it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.variables: dict[str, str | None] = {}
        # What it has used that no task can share, such as `random`.
        self.unshared = ""
        self.imports: set[Package] = set()
        self.modules: dict[str, ModuleType] = {}
        self.codes: dict[str, CodeType] = {}
        # Only the snapshot can load an extension, so such a package cannot be imported again.
        self.has_extension = False
        self.is_replaced = False

    def change(self) -> str:
        """Returns the name of something that differs from the snapshot, or nothing."""
        changed = (name for name, value in self.variables.items() if os.environ.get(name) != value)
        return self.unshared or next(changed, "")

    def closure(self, avoids_extensions: bool = False) -> "set[Package]":
        found, pending = {self}, [self]
        while pending:
            package = pending.pop()
            if not (avoids_extensions and package.has_extension):
                pending += package.imports - found
                found |= package.imports
        return found


packages: dict[str, Package] = {}
hidden: dict[str, Package] = {}
is_recording = False
began_at = 0.0
# How often this instance has asked for random bytes.
draws = 0
# The generators that packages have seeded, with their state at that time, or none for a seed of their own.
seeded: list[tuple[random.Random, object, list[Package]]] = []
shared_state: object = None
undo: list[tuple[object, str, object]] = []
urandom = os.urandom


def record() -> None:
    global began_at, is_recording, shared_state
    began_at, is_recording, shared_state = time.time(), True, random.getstate()
    os.environ["HOME"] = USUAL_HOME
    # Packages keep references to this function, so it stays.
    vars(os).update(urandom=staticmethod(draw))
    vars(random).update(_urandom=draw)

    variables = type(os.environ)
    watch(variables, "__getitem__", lambda _, name: read_variable(name))
    watch(variables, "__iter__", lambda _: use("environment"))
    watch(os, "getcwd", lambda: use("folder"))
    watch(builtins, "__import__", import_statement)
    watch(sys.modules["_frozen_importlib"], "_gcd_import", lambda name, package=None, level=0: imported(name, level))

    seed = random.Random.seed

    def seed_and_record(generator: random.Random, a: Any = None, version: int = 2) -> None:
        seed(generator, a, version)
        if is_recording:
            seeded.append((generator, random.Random.getstate(generator) if a is None else None, users()))

    undo.append((random.Random, "seed", seed))
    setattr(random.Random, "seed", seed_and_record)  # noqa: B010 - mypy forbids the assignment


def hide(compiled: dict[str, CodeType]) -> None:
    """Ends the recording. `compiled` receives the code of the packages that each instance imports again."""
    global is_recording
    is_recording = False
    os.environ.pop("HOME", None)
    while undo:
        setattr(*undo.pop())
    while seeded:
        generator, state, owners = seeded.pop()
        if random.Random.getstate(generator) != state:
            for package in owners:
                package.unshared = "random"

    for name, module in list(sys.modules.items()):
        if owner := packages.get(package_name(name)):
            owner.modules[name] = module
            owner.has_extension |= isinstance(getattr(module, "__dict__", {}).get("__loader__"), ExtensionFileLoader)

    for package in packages.values():
        if not package.has_extension and any(map(has_time_of_build, package.modules.values())):
            package.unshared = "time"

    for package in packages.values():
        if not package.has_extension and any(other.unshared for other in package.closure(avoids_extensions=True)):
            compiled.update(package.codes)
        package.codes.clear()
        if package.modules and any(other.unshared or other.variables for other in package.closure()):
            hidden[package.name] = package
            for name in package.modules:
                del sys.modules[name]


def has_time_of_build(module: ModuleType) -> bool:
    """Looks at the variables of a module, because the clocks are functions in C, whose calls cannot be watched."""
    now = time.time()
    for value in list(getattr(module, "__dict__", {}).values()):
        # Unlike `isinstance`, this evaluates no lazy object.
        kind = type(value)
        if kind is datetime.date and value == datetime.datetime.now(datetime.UTC).date():
            return True
        if kind is datetime.datetime and abs(value.year - time.gmtime().tm_year) <= 1:
            value, kind = value.timestamp(), float
        if kind is time.struct_time and value.tm_year == time.gmtime().tm_year:
            value, kind = time.mktime(value), float
        if (kind is int or kind is float) and any(int(began_at) * unit <= value <= now * unit for unit in UNITS_PER_SECOND):
            return True
    return False


def restore(name: str, path: str) -> bool:
    """Returns whether the module is back in `sys.modules`. Otherwise the caller must execute it."""
    wanted = hidden.get(package_name(name))
    if wanted is None or not path.startswith(PACKAGES):
        return False

    needed = wanted.closure(avoids_extensions=True)
    for package in needed:
        if package.has_extension and package.name in hidden and (key := package.change()):
            if not keys.is_skipped(package.name, key):
                remedy = "the package has native code, and is loaded during the build"
                raise RuntimeError(keys.refusal(package.name, key, key, remedy))
        elif not wanted.has_extension and (package.is_replaced or (package.name in hidden and package.change())):
            del hidden[wanted.name]
            wanted.is_replaced = True
            return False

    for package in needed:
        if hidden.pop(package.name, None):
            sys.modules.update(package.modules)
    return name in wanted.modules


def execute(name: str, path: str, code: CodeType, variables: dict[str, Any]) -> None:
    """Runs a module during the preload. Functions such as `random.random` are in C, so only their state shows a use."""
    top, own = package_name(name), []
    if path.startswith(PACKAGES) and top != OWN:
        own = [packages.setdefault(top, Package(top))]
        own[0].codes[path] = code

    check_shared_generator(users)
    try:
        exec(code, variables)  # noqa: S102
    finally:
        check_shared_generator(lambda: own)


def check_shared_generator(suspects: Callable[[], list[Package]]) -> None:
    global shared_state
    state, shared_state = shared_state, random.getstate()
    for package in suspects() if state != shared_state else []:
        package.unshared = "random"


def draw(size: int, /) -> bytes:
    global draws
    draws += 1
    use("random")
    return urandom(size)


def use(what: str) -> None:
    for package in users():
        package.unshared = what


def read_variable(name: str | bytes) -> None:
    if owners := users():
        data: dict[bytes, bytes] = vars(os.environ)["_data"]
        value = data.get(os.fsencode(name))
        for package in owners:
            package.variables.setdefault(os.fsdecode(name), None if value is None else os.fsdecode(value))


def import_statement(name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> None:
    imported(name, level)


def imported(name: str, level: int) -> None:
    top = package_name(name)
    if level == 0 and top not in sys.stdlib_module_names and top != OWN:
        # The importer is the nearest package, also in a function that a sample request has called.
        importer = next(filter(None, map(package_of, frames())), None)
        for package in {importer, *users()}:
            if package:
                package.imports.add(packages.setdefault(top, Package(top)))


def users() -> list[Package]:
    """Returns the package whose module is being executed, and those that it has called."""
    found = []
    for frame in frames() if is_recording else ():
        if (str(frame.f_globals.get("__name__")), frame.f_code.co_name) in HARMLESS:
            break
        package = package_of(frame)
        found += [package] if package else []
        if frame.f_code.co_name == "<module>" and frame.f_code.co_filename.endswith(".py"):
            return found if package else []
    return []


def frames() -> Iterator[FrameType]:
    frame: FrameType | None = sys._getframe()
    while frame:
        yield frame
        frame = frame.f_back


def package_of(frame: FrameType) -> Package | None:
    name = frame.f_globals.get("__name__")
    is_installed = isinstance(name, str) and frame.f_code.co_filename.startswith(PACKAGES)
    return packages.get(package_name(str(name))) if is_installed else None


def package_name(module: str) -> str:
    parts = module.split(".", 2)
    return PARTS.get(".".join(parts[:2]), parts[0])


def watch(owner: object, name: str, observe: Callable[..., None]) -> None:
    original = getattr(owner, name)

    def watched(*arguments: Any, **options: Any) -> Any:
        if is_recording:
            observe(*arguments, **options)
        return original(*arguments, **options)

    undo.append((owner, name, original))
    setattr(owner, name, watched)
