"""Takes the files of a package in pure Python from the tree of its repository, without running its build script.

Unlike a source archive, such a tree has no record of a build. Whatever is not a usual layout raises `Unsure`.
"""

import re
from pathlib import Path
from typing import Any

from . import download, native, sdist
from .declared import Choice, Manifest, as_list
from .errors import BuildError
from .needs import Needs
from .project import Project
from .setup_script import Script, Unsure

# Without hooks, these only copy files.
BACKENDS = ("flit", "hatchling", "pdm.backend", "poetry", "setuptools", "uv_build")
NOT_MODULES = {"benchmarks", "doc", "docs", "example", "examples", "scripts", "test", "tests"}
VERSION = re.compile(rb"""^\s*(?:__version__|VERSION)\s*(?::\s*str\s*)?=\s*["'](\d[\w.!+]*)["']""", re.MULTILINE)


def read(name: str, data: bytes, folder: Path) -> dict[str, bytes]:
    """Returns the files of the wheel. `folder` must be empty."""
    try:
        archive = download.members(data)
    except ValueError as error:
        raise Unsure(f"its archive cannot be read, because {error}") from None
    if any(re.fullmatch(r"(?:[^/]+/)?[^/]+\.egg-info/top_level\.txt", path) for path in archive):
        recorded = re.search(r"^Name: *(\S+)", sdist.text(archive, "PKG-INFO"), re.MULTILINE)
        return sdist.read(native.normalized(recorded[1]) if recorded else name, data)

    # These are all the files that can describe the package.
    for path, content in archive.items():
        if re.fullmatch(r"(?:\w[\w.-]*/)?(?:setup\.py|\w[\w.-]*\.(?:toml|cfg|txt|in))", path, re.ASCII):
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_bytes(content or b"")
    try:
        manifest, script = Manifest(Project(folder), Needs(folder, "/")), Script(archive.get("setup.py") or b"")
        check(archive, manifest, script)
        name = name if manifest.name in ("", native.normalized(folder.name)) else manifest.name
        files = modules(name, archive, manifest, script)
        described = {"METADATA": metadata(name, manifest, files), "entry_points.txt": manifest.entry_points()}
    except BuildError as error:
        raise Unsure(f"its description cannot be read ({error})") from None
    return files | {f"{sdist.INFO}/{path}": text.encode() for path, text in described.items()}


def check(archive: sdist.Archive, manifest: Manifest, script: Script) -> None:
    backend = manifest.project.setting("build-system.build-backend", str) or "setuptools"
    if not manifest.table and not manifest.poetry:
        raise Unsure("it has no pyproject.toml or setup.py that describes it")
    if not backend.startswith(BACKENDS):
        raise Unsure(f"it is built by {backend!a}")
    if ".gitmodules" in archive:
        raise Unsure("it has submodules")

    script.check_extensions()
    script.check_files()
    settings = sdist.text(archive, "pyproject.toml") + "\n" + sdist.text(archive, "setup.cfg")
    has_hooks = manifest.has_build_hooks() and "setup.py" not in archive
    if has_hooks or "pdm_build.py" in archive or sdist.BUILD_STEPS.search(settings):
        raise Unsure("its build has steps of its own")


def modules(name: str, archive: sdist.Archive, manifest: Manifest, script: Script) -> dict[str, bytes]:
    root = "src/" if any(re.fullmatch(r"src/.*\.py", path) for path in archive) else ""
    found = (re.fullmatch(rf"{root}(\w+)/__init__\.py", path) for path in archive)
    tops = {match[1] for match in found if match} - NOT_MODULES

    singles: list[Any] = as_list(manifest.project.setting("tool.setuptools.py-modules", list))
    listed = script.literal("py_modules")
    singles += list(listed) if isinstance(listed, list | tuple) else []
    tops |= set(map(str, singles)) | ({name.replace("-", "_")} if not tops and not singles else set())

    files: dict[str, bytes] = {}
    for top in sorted(tops):
        files |= sdist.module_files(archive, top, root + top)
    if any(map(sdist.NATIVE_SOURCE.fullmatch, files)) and not native.has_fallback(name):
        raise Unsure("its modules contain native code")
    return files


def metadata(name: str, manifest: Manifest, files: dict[str, bytes]) -> str:
    version = manifest.table.get("version") or manifest.poetry.get("version")
    if not isinstance(version, str):
        by_depth = sorted((path for path in files if path.endswith(".py")), key=lambda path: path.count("/"))
        version = next((match[1].decode() for path in by_depth if (match := VERSION.search(files[path]))), None)
    if version is None:
        raise Unsure("its build computes its version")

    fields = [f"Requires-Dist: {line}" for line in manifest.requirements(Choice())]
    for extra in manifest.extras():
        fields.append(f"Provides-Extra: {extra}")
        for line in manifest.requirements(Choice((extra,), has_main=False)):
            wanted, _, marker = line.partition(";")
            fields.append(f"Requires-Dist: {wanted} ; {f'({marker}) and ' if marker else ''}extra == '{extra}'")

    if manifest.needs.obstacles or any(re.search(r"://|file:", field) for field in fields):
        raise Unsure("its dependencies are computed, or come from a URL")
    return "\n".join(["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}", *fields, ""])
