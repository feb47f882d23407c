"""Replaces the native extensions of some packages with builds for WebAssembly, from wheels or from source.

A package is listed only after its own tests have run in a task. `docs/write/python-packages.md` has the results.
"""

from pathlib import Path

from . import consent, emscripten, hashers, lines, packages, pillow
from .errors import BuildError, progress
from .extensions import GUEST, add_extension, assemble
from .installer import EMSCRIPTEN, Installer, platform, shortened
from .releases import Refusal
from .requirements import Requirements

# For each package, the versions to offer if the project's has no wheel for Emscripten. The user knows the first name.
OFFERS = {
    "pydantic-core": {"pydantic": "2.14.4", "pydantic-core": "2.50.5"},
    "rpds-py": {"rpds-py": "2026.12.2"},
}
# These have no such wheel, or one that needs cffi.
RECIPES = {"argon2-cffi-bindings": hashers.argon2, "bcrypt": hashers.bcrypt, "pillow": pillow.supply}


def convert_all(installer: Installer, requirements: Requirements, target: Path) -> dict[str, str]:
    """Returns the versions with which the installation must be repeated, as the user has allowed."""
    installed = packages.installed(target)
    versions: dict[str, str] = {}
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


def compile_all(installer: Installer, requirements: Requirements, target: Path) -> None:
    for name, (version, info) in packages.installed(target).items():
        if name in RECIPES and not (info / packages.OBSTACLE).exists():
            try:
                RECIPES[name](installer, requirements, version, info)
            except Refusal as refusal:
                (info / packages.OBSTACLE).write_text(str(refusal), encoding="utf-8")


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
