"""Takes the files of a package in pure Python from its source archive, without running its build script.

setuptools leaves a folder `.egg-info` in the archive, which lists the modules, the dependencies and the entry points.
Whatever suggests that the build does more than copy those modules raises `Unsure`.
"""

import posixpath
import re

from . import download, native, setup_needs
from .setup_script import Script, Unsure

NATIVE_SOURCE = re.compile(r".*\.(?:c|cc|cpp|cxx|pyx|rs|f|f90)")
BACKEND = re.compile(r"""^\s*build-backend\s*=\s*["']([^"']*)""", re.MULTILINE)
# What setup.cfg or pyproject.toml say if the build does more than copy files.
BUILD_STEPS = re.compile(r"^[^#\n]*\b(cmdclass|ext[-_]modules|use_2to3|setup[-_]hooks?|backend-path)\b", re.MULTILINE)
FIELD = re.compile(r"^(?:Name|Version|Summary|Requires-Python|Requires-Dist|Provides-Extra): .*", re.MULTILINE)
INFO = "package.dist-info"

Archive = dict[str, bytes | None]


def read(name: str, data: bytes) -> dict[str, bytes]:
    """Returns the files of the wheel."""
    try:
        archive = download.members(data)
    except ValueError as error:
        raise Unsure(f"its source archive cannot be read, because {error}") from None

    script = Script(archive.get("setup.py") or b"")
    check(name, archive, script)

    pattern = re.compile(r"(?:[^/]+/)?([^/]+)\.egg-info/top_level\.txt")
    own = [path for path in archive if (match := pattern.fullmatch(path)) and native.normalized(match[1]) == name]
    if len(own) > 1:
        raise Unsure("its source archive has several lists of modules")
    egg = posixpath.dirname(own[0]) if own else ""
    tops = text(archive, own[0]).split() if own else declared_modules(archive, script)

    files: dict[str, bytes] = {}
    for top in dict.fromkeys(top.partition("/")[0] for top in tops):
        files |= module_files(archive, top, location(script, top, posixpath.dirname(egg)))
    if not files:
        raise Unsure("its source archive does not list its modules")
    if not native.has_fallback(name) and any(map(NATIVE_SOURCE.fullmatch, files)):
        raise Unsure("its modules contain native code")

    # Several packages share such a folder, so an installer leaves this file out.
    for namespace in text(archive, f"{egg}/namespace_packages.txt").split():
        files.pop(f"{namespace.replace('.', '/')}/__init__.py", None)
    for kept in ("entry_points.txt", "top_level.txt"):
        if content := archive.get(f"{egg}/{kept}"):
            files[f"{INFO}/{kept}"] = content
    return files | {f"{INFO}/METADATA": metadata(archive, egg).encode()}


def check(name: str, archive: Archive, script: Script) -> None:
    settings = text(archive, "pyproject.toml") + "\n" + text(archive, "setup.cfg")
    if (backend := BACKEND.search(settings)) and not backend[1].startswith("setuptools.build_meta"):
        raise Unsure(f"it is built by {backend[1]!a}")

    if not native.has_fallback(name):
        script.check_extensions()
        if step := BUILD_STEPS.search(settings):
            raise Unsure(f"its build uses {step[1]}")
    lists = [path for path in archive if re.fullmatch(r"(?:[^/]+/)?[^/]+\.egg-info/requires\.txt", path)]
    script.check_files(setup_needs.names_in([("\n" + text(archive, path)).partition("\n[")[0] for path in lists]))


def declared_modules(archive: Archive, script: Script) -> list[str]:
    """distutils leaves no folder `.egg-info`."""
    if script.is_set("install_requires") or script.is_set("entry_points") or "pyproject.toml" in archive:
        raise Unsure("its source archive does not list its modules and dependencies")

    lists = [script.literal(name) or [] for name in ("packages", "py_modules")]
    return [str(name).partition(".")[0] for names in lists if isinstance(names, list | tuple) for name in names]


def location(script: Script, top: str, root: str) -> str:
    """Returns the path of a top-level module in the archive, without `.py`."""
    folders = script.literal("package_dir") or {}
    if not isinstance(folders, dict) or any("." in str(name) or "/" in str(name) for name in folders):
        raise Unsure("its setup.py takes parts of a package from other folders")
    return posixpath.normpath(str(folders.get(top) or posixpath.join(str(folders.get("", root)), top)))


def module_files(archive: Archive, top: str, path: str) -> dict[str, bytes]:
    found = {top + name.removeprefix(path): data for name, data in archive.items() if name.startswith(f"{path}/")}
    if f"{top}/__init__.py" not in found and f"{path}.py" in archive:
        found = {f"{top}.py": archive[f"{path}.py"]}

    if not found or not top.replace("-", "_").isidentifier():
        raise Unsure(f"its source archive lacks the module {top!a}")
    if None in found.values():
        raise Unsure(f"its module {top} contains a link")
    return {name: data or b"" for name, data in found.items()}


def metadata(archive: Archive, egg: str) -> str:
    head = text(archive, "PKG-INFO").partition("\n\n")[0]
    fields = FIELD.findall(head)
    if not all(any(field.startswith(start) for field in fields) for start in ("Name:", "Version:")):
        raise Unsure("its source archive has no valid PKG-INFO")

    if not any(field.startswith("Requires-Dist") for field in fields):
        fields += dependencies(text(archive, f"{egg}/requires.txt"))
    return "\n".join(["Metadata-Version: 2.1", *dict.fromkeys(fields), ""])


def dependencies(requires: str) -> list[str]:
    """Converts requires.txt, whose sections are named `[EXTRA:MARKER]`."""
    fields: list[str] = []
    condition = ""
    for line in filter(None, map(str.strip, requires.splitlines())):
        if line.startswith("["):
            extra, _, marker = line[1:-1].partition(":")
            parts = ([f"({marker})"] if marker else []) + ([f'extra == "{extra}"'] if extra else [])
            condition = f" ; {' and '.join(parts)}" if parts else ""
            fields += [f"Provides-Extra: {extra}"] if extra else []
        elif "://" in line:
            raise Unsure("it takes a dependency from a URL")
        else:
            fields.append(f"Requires-Dist: {line}{condition}")
    return fields


def text(archive: Archive, path: str) -> str:
    return (archive.get(path) or b"").decode(errors="replace").replace("\r\n", "\n")
