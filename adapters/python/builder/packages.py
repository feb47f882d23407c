"""Prepares unpacked wheels for WASI: removes native code and traces of this machine, and rejects what cannot work."""

import csv
import re
import shutil
from pathlib import Path
from typing import Any, NamedTuple

from . import native, reach
from .errors import NEEDED, Obstacles, progress

BINARY = re.compile(r".*\.(?:so(?:\.\d+)*|pyd|dll|dylib)")
# Programs, type hints, C sources, and files of the installer, some of which contain paths of this machine.
UNUSED = re.compile(r"bin/.*|.*\.(?:pyc|pyi|pyx|pxd|c|h)|.*\.dist-info/(?:direct_url\.json|uv_\w+\.json|REQUESTED)")
# A marker for another system or interpreter.
ELSEWHERE = re.compile(r""";.*== *["'](?:nt|win32|windows|darwin|pypy)["']""", re.IGNORECASE)
# Tools and servers that are often listed with an application. They can be imported, but are not preloaded.
NOT_PRELOADED = {"black", "coverage", "isort", "mypy", "pip", "pygments", "pytest", "ruff", "setuptools", "wheel"}
NOT_PRELOADED |= {"gunicorn", "hypercorn", "waitress"}
# Only mypy uses these.
NOT_PRELOADED |= {"ast-serialize", "librt"}
# A file in the folder `.dist-info`, with the reason why the package cannot work.
OBSTACLE = "minicloud-obstacle"
# The folder with the extensions that `ports.py` has made, by the names of their modules.
EXTENSIONS = "__extensions__"


class Package(NamedTuple):
    name: str
    version: str
    # The modules to preload, and the removed extensions for which no fallback is known.
    modules: list[str]
    extensions: list[str]
    requires: list[str]
    # What follows the name in the message, if the package cannot work.
    obstacle: str = ""
    is_ported: bool = False
    # The packages whose import always imports this one.
    importers: tuple[str, ...] = ()


def prepare(folder: Path) -> list[Package]:
    """Raises `Obstacles`, unless only the snapshot can complete their list. `judge` raises them in that case."""
    infos = {name: info for name, (_, info) in installed(folder).items()}
    users = [name for name, info in infos.items() if "cffi" in required_by(info)]
    tops = {name: top_modules({row[0] for row in recorded(folder, info)}) for name, info in infos.items()}
    found = {name: strip(folder, info) for name, info in infos.items()}
    packages = [package for package in found.values() if package]
    packages = [package._replace(importers=importers_of(package, packages, tops, folder)) for package in packages]
    if "cffi" in found and not is_cffi_needed(users, found):
        remove(folder, infos["cffi"])
        packages = [package for package in packages if package.name != "cffi"]
    shutil.rmtree(folder / "bin", ignore_errors=True)
    (folder / ".lock").unlink(missing_ok=True)

    # SQLAlchemy requires greenlet, which few of its users know.
    if left_out := [name for name, package in found.items() if not package and name != "greenlet"]:
        progress(f"Leaving out servers and optional accelerators with native code: {', '.join(left_out)}")
    if not any(package.extensions for package in packages):
        reject(packages)
    return packages


def importers_of(wanted: Package, others: list[Package], tops: dict[str, list[str]], folder: Path) -> tuple[str, ...]:
    users = [other.name for other in others if (wanted.obstacle or wanted.extensions) and wanted.name in other.requires]
    return tuple(name for name in users if tops[name] and reach.needs_extension(folder, tops[name], tops[wanted.name]))


def notes_about(packages: list[Package]) -> list[str]:
    found = ((package.name, *native.THREADS[package.name]) for package in packages if package.name in native.THREADS)
    return [f"{name} fails at {part}, because a task has no threads: {remedy}" for name, part, remedy in found]


def installed(folder: Path) -> dict[str, tuple[str, Path]]:
    """Returns the version and the folder `.dist-info` of each package."""
    found = {}
    for info in sorted(folder.glob("*.dist-info")):
        name, _, version = info.name.removesuffix(".dist-info").rpartition("-")
        found[native.normalized(name)] = (version, info)
    return found


def is_cffi_needed(users: list[str], found: dict[str, Package | None]) -> bool:
    """cffi is only a means for native code. That code is gone, or the message about its package is enough."""
    remaining = [package for name in users if (package := found[name])]
    return not users or not all(package.is_ported or package.obstacle for package in remaining)


def recorded(folder: Path, info: Path) -> list[list[str]]:
    with open(info / "RECORD", encoding="utf-8", newline="") as file:
        return [row for row in csv.reader(file) if row and (folder / row[0]).resolve().is_relative_to(folder)]


def required_by(info: Path) -> list[str]:
    metadata = (info / "METADATA").read_text(encoding="utf-8", errors="replace")
    found = re.findall(r"^Requires-Dist: *([\w.-]+)(?!.*\bextra\b)(.*)", metadata, re.MULTILINE)
    return [native.normalized(name) for name, rest in found if " or " in rest or not ELSEWHERE.search(rest)]


def remove(folder: Path, info: Path) -> None:
    paths = {row[0] for row in recorded(folder, info)}
    for path in paths:
        (folder / path).unlink(missing_ok=True)
    # An empty folder could be imported as a namespace package.
    for top in {path.partition("/")[0] for path in paths if "/" in path} - {"include", "bin"}:
        shutil.rmtree(folder / top, ignore_errors=True)


def strip(folder: Path, info: Path) -> Package | None:
    name, _, version = info.name.removesuffix(".dist-info").rpartition("-")
    name = native.normalized(name)
    if native.is_left_out(name):
        remove(folder, info)
        return None

    rows = recorded(folder, info)
    paths = {row[0] for row in rows}
    ported = {path for path in paths if path.startswith(f"{EXTENSIONS}/")}
    binaries = {path for path in paths - ported if BINARY.fullmatch(path)}
    removed = binaries | {path for path in paths if UNUSED.fullmatch(path)}
    for path in removed:
        (folder / path).unlink(missing_ok=True)
    with open(info / "RECORD", "w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows(row for row in rows if row[0] not in removed)

    requires = required_by(info)
    if (info / OBSTACLE).is_file():
        return Package(name, version, [], [], requires, (info / OBSTACLE).read_text(encoding="utf-8"))
    if name in native.ALTERNATIVES:
        return Package(name, version, [], [], requires, native.refusal(name))
    if native.is_too_old(name, version):
        oldest = ".".join(map(str, native.OLDEST[name]))
        return Package(name, version, [], [], requires, f"{version} is too old for this Python: use {oldest} or later")

    is_exempt = ported or name in NOT_PRELOADED or native.has_fallback(name)
    modules = [] if name in NOT_PRELOADED else top_modules(paths - removed)
    extensions = [] if is_exempt else extension_modules(binaries, paths)
    if extensions and reach.needs_extension(folder, modules, extensions):
        return Package(name, version, [], [], requires, native.refusal(name))
    return Package(name, version, modules, extensions, requires, is_ported=bool(ported))


def top_modules(paths: set[str]) -> list[str]:
    """Returns the outermost regular packages, which can be inside a namespace, and the modules outside of them."""
    names = set()
    for path in paths:
        parts = path.removesuffix(".py").split("/")
        if path.endswith(".py") and all(part.isidentifier() for part in parts):
            ends = range(1, len(parts))
            end = next((end for end in ends if "/".join([*parts[:end], "__init__.py"]) in paths), len(parts))
            names.add(".".join(parts[:end]))
    return sorted(name for name in names if not name.startswith("_") and "__" not in name)


def extension_modules(binaries: set[str], paths: set[str]) -> list[str]:
    """Leaves out what Cython and mypyc have compiled from a module that is in the wheel too."""
    stems = {re.sub(r"\.[^/]*$", "", path) for path in binaries}
    return sorted(stem.replace("/", ".") for stem in stems if f"{stem}.py" not in paths and "__mypyc" not in stem)


def judge(packages: list[Package], report: dict[str, Any]) -> None:
    """Evaluates what happened when the snapshot imported the packages."""
    reject([package._replace(obstacle=obstacle_of(package, report[package.name])) for package in packages])
    for package in packages:
        if error := report[package.name]["error"]:
            progress(f"warning: {package.name} is not preloaded, and may not work: {error}")


def judge_without_snapshot(packages: list[Package]) -> None:
    """Raises the obstacles that are certain, and names the packages about which only a snapshot can decide."""
    if unsure := [package.name for package in packages if package.extensions]:
        progress(f"warning: only a build shows whether these work without their native code: {', '.join(unsure)}")
    reject(packages)


def obstacle_of(package: Package, result: dict[str, Any]) -> str:
    if package.obstacle:
        return package.obstacle
    if result["needs_extension"]:
        return native.refusal(package.name)
    if package.is_ported and result["error"]:
        return f"{package.version} does not load in WebAssembly ({result['error']}): use another version"

    missing = re.search(r"No module named '(brotli\w*|gevent)'", result["error"] or "")
    if missing and any(map(native.is_left_out, package.requires)):
        return f"needs {missing[1]}, whose native code cannot run in WebAssembly: remove {package.name}"
    return ""


def reject(packages: list[Package]) -> None:
    """Raises the obstacles of all packages, if there are any."""
    items = []
    for package in (package for package in packages if package.obstacle):
        users = [other.name for other in packages if package.name in other.requires]
        origin = f" (required by {', '.join(users)})" if users else ""
        need = f"; {package.importers[0]} {NEEDED}" if package.importers else ""
        items.append((package.name, f"{package.name}{origin} {package.obstacle}{need}"))
    if items:
        raise Obstacles(items)
