"""Reads and changes single lines of a list of requirements."""

import re

from . import consent
from .native import normalized
from .requirements import Requirements

HASH = re.compile(r"\s--hash[\s=]+(\w+:\w+)")
# The name with its extras, the versions, and the marker.
LINE = re.compile(r"(([A-Za-z0-9][\w.-]*)\s*(?:\[[^\]]*\])?)\s*((?:[(<>=!~][^;]*)?)(;.*)?")


def name_of(line: str) -> str | None:
    """An option or the path of a wheel has no name."""
    match = LINE.fullmatch(HASH.sub("", line).strip())
    return normalized(match[2]) if match else None


def hashes(requirements: Requirements, name: str) -> list[str]:
    own = [line for line in [*requirements.lines, *requirements.constraints] if name_of(line) == name]
    return [found for line in own for found in HASH.findall(line)]


def exact(requirements: Requirements, name: str, version: str) -> str:
    """Returns a line for this release, which accepts only the files that the project accepts."""
    return " --hash=".join([f"{name}=={version}", *hashes(requirements, name)])


def with_wheel(requirements: Requirements, name: str, url: str) -> Requirements:
    """The hashes of the project are those of the file from which the wheel was made."""
    lines, constraints = (
        [HASH.sub("", line) if name_of(line) == name else line for line in part]
        for part in (requirements.lines, requirements.constraints)
    )
    return requirements._replace(lines=[*lines, f"{name} @ {url}"], constraints=constraints)


def with_versions(requirements: Requirements, versions: dict[str, str]) -> Requirements:
    """Replaces the versions that the project asks for, and keeps its extras and markers.

    The new versions can need newer dependencies, so the other packages that the user has named lose their pins.
    """
    freed = without_pins(requirements, {*versions, *consent.names(consent.OTHER_VERSIONS)})
    pins = [f"{name}=={version}" for name, version in versions.items()]
    return freed._replace(constraints=[*freed.constraints, *pins])


def without_pins(requirements: Requirements, free: set[str]) -> Requirements:
    lines = [
        LINE.sub(r"\1 \4", HASH.sub("", line).strip(), count=1) if name_of(line) in free else line
        for line in requirements.lines
    ]
    constraints = [line for line in requirements.constraints if name_of(line) not in free]
    return requirements._replace(lines=lines, constraints=constraints)
