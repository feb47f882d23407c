"""Notes when a project asks for another Python than that of the component."""

import re

from . import poetry
from .needs import Needs
from .project import Project
from .tools import GUEST_VERSION

BOUND = re.compile(r"([<>=!~]+)(\d+(?:\.\d+)*)(\.\*)?.*")


def check(project: Project, needs: Needs) -> None:
    wishes = {key: project.setting(key, str) for key in ("project.requires-python", "tool.poetry.dependencies.python")}
    patterns = {".python-version": r"^\D*(\d+\.\d+)", "runtime.txt": r"python-(\d+\.\d+)"}
    patterns["Pipfile"] = r"python_(?:full_)?version\s*=\s*[\"'](\d+\.\d+)"
    for name, pattern in patterns.items():
        if match := re.search(pattern, project.text(name) or ""):
            wishes[name] = match[1]

    for place, wish in wishes.items():
        if wish and not allows(wish):
            own = ".".join(map(str, GUEST_VERSION))
            needs.notes.append(
                f"{place} asks for Python {wish}, but the image has Python {own}: test the project with it"
            )
            return


def allows(wish: str) -> bool:
    return any(all(map(holds, poetry.ranges(choice))) for choice in poetry.choices(wish))


def holds(bound: str, version: tuple[int, ...] = GUEST_VERSION) -> bool:
    """Compares only the first two numbers."""
    match = BOUND.fullmatch(bound)
    if not match:
        return True

    numbers = tuple(map(int, match[2].split(".")))
    wanted, own = numbers[:2], version[: len(numbers[:2])]
    results = {
        "==": own == wanted,
        "!=": own != wanted or len(numbers) > 2,
        "<": own < wanted or (own == wanted and any(numbers[2:])),
        "<=": own <= wanted,
        ">": own >= wanted,
        ">=": own >= wanted,
        "~=": own == wanted if len(numbers) > 2 else own >= wanted,
    }
    return results.get(match[1], True)
