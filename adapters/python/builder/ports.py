"""Replaces the native extensions of some packages with the makers' builds for WebAssembly.

A package is listed only after its own tests have run in a task. `docs/write/python-packages.md` has the results.
"""

import csv
import importlib
from pathlib import Path

from . import consent, emscripten, lines, packages
from .errors import BuildError, progress
from .installer import Installer, platform, shortened
from .requirements import Requirements
from .substitutes import row_of

EMSCRIPTEN = "wasm32-pyemscripten_2026_0"
GUEST = Path(__file__).resolve().parent.parent / "guest"

# For each package, the versions to offer if the project's has no wheel for Emscripten. The user knows the first name.
OFFERS = {
    "pydantic-core": {"pydantic": "2.14.4", "pydantic-core": "2.50.5"},
    "rpds-py": {"rpds-py": "2026.12.2"},
}


def supply(installer: Installer, requirements: Requirements, target: Path) -> dict[str, str]:
    """Returns the versions with which the installation must be repeated, as the user has allowed."""
    installed = packages.installed(target)
    versions = {}
    for name, offer in OFFERS.items():
        if name not in installed or not (problem := convert(installer, requirements, target, name)):
            continue

        known = next(other for other in offer if other in installed)
        current, offered = f"{known} {installed[known][0]}", f"{known} {offer[known]}"
        if installed[name][0] == offer[name]:
            obstacle = f"{problem}: check the package index, and the hashes that the project lists"
        elif offer.keys() & consent.names(consent.OTHER_VERSIONS):
            progress(f"Using {offered} instead of {current}, as {consent.OTHER_VERSIONS} allows")
            versions |= offer
            continue
        else:
            remedy = f"require {offered} instead of {current}, or allow that with {consent.OTHER_VERSIONS}={known}"
            obstacle = f"{problem}: {remedy}"
        (installed[name][1] / packages.OBSTACLE).write_text(obstacle, encoding="utf-8")
    return versions


def convert(installer: Installer, requirements: Requirements, target: Path, name: str) -> str | None:
    """Returns the problem, if there is one."""
    version, info = packages.installed(target)[name]
    folder, error = installer.unpack(lines.exact(requirements, name, version), *platform(EMSCRIPTEN))
    if "Hash mismatch" in error:
        return f"has a wheel for WebAssembly in {version}, but the project does not list its hash"
    if "No solution found" in error:
        return f"has no wheel for WebAssembly in {version}"
    if error:
        raise BuildError(f"cannot install {name}: {shortened(error)}")

    for path in sorted(folder.rglob("*.so")):
        module = path.relative_to(folder).as_posix().partition(".")[0].replace("/", ".")
        try:
            add_extension(info, module, emscripten.convert(path.read_bytes(), module))
        except ValueError as reason:
            return f"has a wheel for WebAssembly in {version} that cannot be used, because {reason}"
    add_extension(info, "lib-emscripten", assemble((GUEST / "emscripten.wat").read_text()))
    return None


def assemble(text: str) -> bytes:
    return bytes(importlib.import_module("wasmtime").wat2wasm(text))


def add_extension(info: Path, module: str, library: bytes) -> None:
    add_file(info, f"{packages.EXTENSIONS}/{module}.abi3.so", library)


def add_file(info: Path, name: str, data: bytes) -> None:
    """Adds a file to the package that has the folder `info`."""
    (info.parent / name).parent.mkdir(exist_ok=True)
    (info.parent / name).write_bytes(data)
    with open(info / "RECORD", "a", encoding="utf-8", newline="") as file:
        csv.writer(file).writerow(row_of(name, data))
