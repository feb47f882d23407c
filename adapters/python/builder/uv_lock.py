"""Reads the dependencies of a member of a workspace from uv.lock, for an image that lacks its pyproject.toml."""

from typing import Any

from .declared import Choice
from .errors import BuildError
from .native import normalized
from .project import Project

LOCAL_SOURCES = {"directory", "editable", "virtual"}


def requirements(root: Project, name: str, choice: Choice) -> list[str]:
    try:
        packages = root.toml("uv.lock").get("package", [])
        members = {package["name"]: package for package in packages if LOCAL_SOURCES & set(package.get("source", {}))}
        if normalized(name) not in members:
            raise BuildError(f"the workspace in the image lacks {name}: copy its pyproject.toml first")
        return lines_of(members, normalized(name), choice, set())
    except (AttributeError, KeyError, TypeError):
        raise BuildError("invalid uv.lock: run uv lock") from None


def lines_of(members: dict[str, Any], name: str, choice: Choice, visited: set[tuple[str, Choice]]) -> list[str]:
    if (name, choice) in visited:
        return []
    visited.add((name, choice))

    member = members[name]
    entries = list(member.get("dependencies", [])) if choice.has_main else []
    for table, keys in (("optional-dependencies", choice.extras), ("dev-dependencies", choice.groups)):
        entries += [entry for key in keys for entry in member.get(table, {}).get(key, [])]

    lines = []
    for entry in entries:
        extras = tuple(entry.get("extra", []))
        if entry["name"] in members:
            lines += lines_of(members, entry["name"], Choice(extras), visited)
        else:
            line = entry["name"] + (f"[{','.join(extras)}]" if extras else "")
            lines.append(f"{line} ; {entry['marker']}" if "marker" in entry else line)
    return lines
