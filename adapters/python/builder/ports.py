"""Replaces the native extensions of some packages with builds for WebAssembly, from wheels or from source.

A package is listed only after its own tests have run in a task. `docs/write/python-native.md` has the results.
"""

import re
import shutil
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple

from . import cargo, consent, cryptography, emscripten, hashers, lines, packages, pillow
from .errors import BuildError, progress
from .extensions import GUEST, add_extension, add_file, assemble
from .installer import EMSCRIPTEN, Installer, platform, shortened
from .releases import Refusal
from .requirements import Requirements
from .snapshot import Goal

# For each package, the versions to offer if the project's has no wheel for Emscripten. The user knows the first name.
OFFERS = {
    "jiter": {"jiter": "0.21.0"},
    "msgspec": {"msgspec": "0.23.0"},
    "pydantic-core": {"pydantic": "2.14.4", "pydantic-core": "2.50.5"},
    "rpds-py": {"rpds-py": "2026.12.2"},
}
# The consent to replace a package also covers these, which lock files pin only because that package requires them.
COMPANIONS = {
    "cryptography": {"cffi", "typing-extensions"},
    "pydantic": {"annotated-types", "typing-extensions", "typing-inspection"},
}


class Recipe(NamedTuple):
    """For a package that has no such wheel, or one that needs cffi."""

    supply: Callable[[Installer, Requirements, str, Path], None]
    # Later releases of the newest major version work too.
    oldest: str
    newest: str
    # What follows the name and the version in a message. It is left out if it names that same version.
    note: str
    # If there are any, only these versions work.
    exact: tuple[str, ...] = ()
    # If there are any, `supply` needs these programs of this machine, and Rust. Each has its name for messages.
    programs: Mapping[str, str] = {}


RECIPES = {
    "argon2-cffi-bindings": Recipe(hashers.argon2, "21.2.0", "26.2.0", hashers.ARGON2_NOTE),
    "bcrypt": Recipe(hashers.bcrypt, "3.1.7", "5.1.0", hashers.BCRYPT_NOTE),
    "cryptography": Recipe(
        cryptography.supply, "", "", cryptography.NOTE, cryptography.VERSIONS, cryptography.PROGRAMS
    ),
    "pillow": Recipe(pillow.supply, "9.5.0", "13.1.0", pillow.NOTE),
}


def convert_all(installer: Installer, requirements: Requirements, target: Path) -> dict[str, str]:
    """Returns the versions with which the installation must be repeated, as the user has allowed."""
    installed = packages.installed(target)
    versions: dict[str, str] = {}
    for name, (version, info) in installed.items():
        if name in OFFERS and (problem := convert(installer, requirements, target, name)):
            offer = OFFERS[name]
        elif name in RECIPES and (nearest := nearest_version(RECIPES[name], version)) != version:
            offer, problem = {name: nearest}, f"has no build for WebAssembly in {version}"
        else:
            continue

        known = next(other for other in offer if other in installed)
        current, offered = f"{known} {installed[known][0]}", f"{known} {offer[known]}"
        if version == offer[name]:
            obstacle = f"{problem}: check the package index, and the hashes that the project lists"
        elif offer.keys() & consent.names(consent.OTHER_VERSIONS):
            progress(f"Using {offered} instead of {current}, as {consent.OTHER_VERSIONS} allows")
            versions |= offer
            continue
        else:
            remedy = f"require {offered} instead of {current}, or allow that with {consent.OTHER_VERSIONS}={known}"
            obstacle = f"{problem}: {remedy}"
        (info / packages.OBSTACLE).write_text(obstacle, encoding="utf-8")
    return versions


def companions_of(versions: dict[str, str]) -> set[str]:
    return {other for name in versions for other in COMPANIONS.get(name, ())}


def nearest_version(recipe: Recipe, version: str) -> str:
    own, oldest, newest = ([*map(int, re.findall(r"\d+", text))] for text in (version, recipe.oldest, recipe.newest))
    if recipe.exact:
        return next((other for other in recipe.exact if [*map(int, other.split("."))] >= own), recipe.exact[-1])
    if own[:2] < oldest[:2]:
        return recipe.oldest
    return recipe.newest if own[0] > newest[0] else version


def compile_all(installer: Installer, requirements: Requirements, target: Path, goal: Goal) -> None:
    """A check compiles nothing. It only looks for the tools, and marks the packages as supplied."""
    installed = packages.installed(target)
    for name in sorted(installed.keys() & RECIPES.keys()):
        version, info = installed[name]
        obstacle = info / packages.OBSTACLE
        if steps := lacking(RECIPES[name]):
            earlier = f"{obstacle.read_text(encoding='utf-8')}; it also " if obstacle.exists() else ""
            text = f"{earlier}must be compiled for WebAssembly on this machine: {', and '.join(steps)}"
            obstacle.write_text(text, encoding="utf-8")
        if obstacle.exists():
            continue
        if goal == "check":
            add_file(info, f"{packages.EXTENSIONS}/{name}", b"")
            continue

        try:
            RECIPES[name].supply(installer, requirements, version, info)
        except Refusal as refusal:
            obstacle.write_text(str(refusal), encoding="utf-8")
            continue
        if not RECIPES[name].note.endswith(f"{name} {version}"):
            progress(f"note: {name} {version} {RECIPES[name].note}")


def lacking(recipe: Recipe) -> list[str]:
    """Returns what the user must do before the recipe can compile."""
    steps = [f"install {title}" for name, title in recipe.programs.items() if not shutil.which(name)]
    return steps + cargo.lacking() if recipe.programs else []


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
