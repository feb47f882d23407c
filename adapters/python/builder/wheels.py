"""Unpacks the wheels of the dependencies with uv, without running any of their code.

It asks for wheels for Linux, because packages with an optional native extension often publish no others. `packages.py`
then removes the extensions. A release without a wheel gets one from `substitutes.py`. If that is impossible, its wheel
holds only the reason, so that the installation goes on and finds the other obstacles.
"""

import re
import shutil
from pathlib import Path

from . import lines, ports, releases, remote, substitutes, tools
from .errors import BuildError, Obstacles, progress
from .installer import Installer, install_into, message_of, platform, shortened
from .native import normalized
from .releases import Release
from .requirements import Requirements
from .snapshot import Goal
from .substitutes import MINOR_VERSIONS

WITHOUT_WHEEL = re.compile(r"Wheels are required for `([\w.-]+)`|([\w.-]+)(?:[=<>~!]\S*)? ha(?:s|ve) no usable wheels")
# uv shows the marker of a requirement in braces.
PIN = re.compile(r"([\w.-]+)(?:\{[^}]*\})?==")
SUBSTITUTES_MAX = 200


def install(requirements: Requirements, folder: Path, stage: Path, cache: Path, goal: Goal = "snapshot") -> Path:
    """Returns the folder in `stage` that has the packages. `packages.prepare` reports those that cannot work."""
    target = stage / "packages"
    target.mkdir()
    if not requirements.lines:
        return target

    installer = Installer(requirements, folder, stage, cache)
    requirements = remote.with_wheels(installer, requirements)
    unpack_all(installer, requirements, target)
    if versions := ports.convert_all(installer, requirements, target):
        requirements = lines.with_versions(requirements, versions)
        shutil.rmtree(target)
        requirements = unpack_replaced(installer, requirements, target, ports.companions_of(versions))
        ports.convert_all(installer, requirements, target)
    ports.compile_all(installer, requirements, target, goal)
    return target


def unpack_replaced(installer: Installer, requirements: Requirements, target: Path, pins: set[str]) -> Requirements:
    """Gives up those of `pins` that conflict with a replaced version. Returns the requirements that remain."""
    while True:
        try:
            unpack_all(installer, requirements, target)
            return requirements
        except BuildError as error:
            named = pins & set(PIN.findall(str(error)))
            if not named or "No solution found" not in str(error):
                raise
        progress(f"Using a newer {' and '.join(sorted(named))} too, because the replaced version needs it")
        requirements, pins = lines.without_pins(requirements, named), pins - named


def unpack_all(installer: Installer, requirements: Requirements, target: Path) -> None:
    obstacles: dict[str, str] = {}
    while message := attempt(installer, requirements, target, tools.GUEST_VERSION[1]):
        lacking, message = without_wheels(installer, requirements, message)
        if not lacking or len(obstacles) > SUBSTITUTES_MAX:
            # A release can have only wheels for an old Python, and no source.
            older = MINOR_VERSIONS if "wheel" in message else []
            if any(not attempt(installer, requirements, target, minor) for minor in older):
                return

            text = f"cannot install the dependencies: {shortened(message)}"
            items = [(name, f"{name} {obstacle}") for name, obstacle in obstacles.items() if obstacle]
            raise Obstacles([*items, ("dependencies", text)]) if items else BuildError(text)

        for release in lacking:
            wheel, obstacles[release.name] = substitutes.make(installer, requirements, release)
            requirements = lines.with_wheel(requirements, release.name, wheel.as_uri())


def attempt(installer: Installer, requirements: Requirements, target: Path, minor: int) -> str:
    """Returns the error, if there is one."""
    action = [*install_into(target), *platform(minor=minor)]
    return message_of(installer.run(action, requirements.lines, requirements.constraints))


def without_wheels(installer: Installer, requirements: Requirements, message: str) -> tuple[list[Release], str]:
    """Returns the releases that uv would have to build, or else the error that remains if it may use them."""
    names: set[str] = set()
    while found := {normalized(first or second) for first, second in WITHOUT_WHEEL.findall(message)} - names:
        names |= found
        chosen, message = releases.resolve(installer, requirements, names)
        if chosen:
            return chosen, ""
    return [], message
