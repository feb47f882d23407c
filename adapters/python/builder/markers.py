"""The markers of requirements that depend on the version of Python, which is not the project's own."""

import re

from . import versions
from .needs import Needs, name_of
from .tools import GUEST_VERSION

COMPARISON = re.compile(r"""(\w+(?:\.\w+)?)\s*([<>=!~]+|not in|in)\s*["']([^"']*)["']""")
VARIABLES = ("python_version", "python_full_version")
ALWAYS, NEVER = "os_name != ''", "os_name == ''"
MINOR_VERSION_MIN = 6


def fit(lines: list[str], needs: Needs) -> list[str]:
    """Takes the lines of one file. Poetry exports each with the range of Python that the project has.

    If no such line is for the Python of the image, their markers are evaluated for the newest Python in that range.
    """
    ranged = [line for line in lines if name_of(line) and re.search(r"python(_full)?_version\s*(>|==)", line)]
    if ranged and not any(can_hold(line, GUEST_VERSION) for line in ranged):
        older = ((3, minor) for minor in range(GUEST_VERSION[1], MINOR_VERSION_MIN, -1))
        named = [line for line in lines if name_of(line)]
        version = next((version for version in older if any(can_hold(line, version) for line in ranged)), None)
        if version and not any(can_hold(line, GUEST_VERSION) for line in named):
            return [evaluated(line, version) for line in lines]

    kept = {name_of(line) for line in lines if can_hold(line, GUEST_VERSION)}
    if removed := sorted({name for line in lines if (name := name_of(line)) and name not in kept}):
        needs.notes.append(f"markers leave out these packages, which are for another Python: {', '.join(removed)}")
    return lines


def evaluated(line: str, version: tuple[int, ...]) -> str:
    def replace(match: re.Match[str]) -> str:
        return match[0] if match[1] not in VARIABLES else ALWAYS if holds(match, version) else NEVER

    start, semicolon, marker = line.partition(";")
    return start + semicolon + COMPARISON.sub(replace, marker)


def can_hold(line: str, version: tuple[int, ...]) -> bool:
    """Any comparison that is not about the version counts as true."""
    marker = re.sub(r"\s(--hash|#).*", "", line.partition(";")[2])
    text = COMPARISON.sub(lambda match: str(int(match[1] not in VARIABLES or holds(match, version))), marker)

    def value(terms: str) -> str:
        return str(int(any("0" not in term for term in terms.split("or"))))

    while (inner := re.sub(r"\(([^()]*)\)", lambda match: value(match[1]), text)) != text:
        text = inner
    return value(text) == "1"


def holds(match: re.Match[str], version: tuple[int, ...]) -> bool:
    return versions.holds(match[2] + match[3], version)
