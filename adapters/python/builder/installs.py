"""Follows the installations of a Dockerfile, in their order, to one list of requirements."""

import json
import re
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from . import installers, options, tool_settings, versions
from .errors import BuildError
from .needs import NAME, Needs, name_of
from .project import Project

# These only serve to install other packages.
INSTALLERS = re.compile(r"pip|pip-tools|pipenv|pipx|pdm|poetry(-.*)?|uv|virtualenv|wheel")
COMMANDS = {"pip": "pip install", "uv": "uv sync"}


def read(path: Path) -> Needs:
    try:
        plan = json.loads(path.read_bytes())
        total = Needs(Path(plan["root"]).resolve(), "/")
        steps = [(step["tool"], Path(step["root"]), step["folder"], list(step["args"])) for step in plan["installs"]]
        settings = [(step.get("program", step["tool"]), dict(step.get("env", {}))) for step in plan["installs"]]
    except (KeyError, TypeError, ValueError) as error:
        raise BuildError(f"invalid list of installations in {path}: {error!r}") from None

    has_built_wheels = False
    for (tool, root, folder, arguments), (program, env) in zip(steps, settings, strict=True):
        if tool not in options.KNOWN:
            raise BuildError(f"invalid list of installations in {path}: unknown tool {tool!r}")
        needs, given = Needs(root.resolve(), "/"), options.parse(tool, arguments)
        command = COMMANDS.get(tool, f"{tool} install")
        if has_built_wheels:
            given.words[:] = [word for word in given.words if not re.search(r"\*|\.whl$", word) or exists(needs, word)]

        try:
            tool_settings.add_flags(program, env, given)
            tool_settings.apply(needs, follow(needs, tool, folder, given), program, env)
            check_indexes(needs)
        except BuildError as error:
            needs.obstacles.append((tool, f"cannot follow '{command}': {error}"))
        for name in given.unknown:
            needs.obstacles.append((name, f"the option {name} of '{command}' is not supported: remove it"))

        merge(total, needs, given)
        has_built_wheels |= "--wheel-dir" in given.given
    return total


def exists(needs: Needs, pattern: str) -> bool:
    return any(needs.root.rglob(Path(pattern).name if pattern.endswith(".whl") else "*.whl"))


def follow(needs: Needs, tool: str, folder: str, given: options.Options) -> Path:
    """Returns the working directory."""
    for link in needs.root.rglob("*"):
        if link.is_symlink() and not link.resolve().is_relative_to(needs.root):
            raise BuildError(f"{needs.in_image(link)} leads out of the image: replace the link with a file")

    base = needs.locate(needs.root, folder)
    base = needs.locate(base, given.given.get("--project", ["."])[-1])
    # The value of an unknown option would be mistaken for a package.
    if given.unknown:
        given.words.clear()
    installers.FOLLOWERS[tool](needs, base, given)
    if base.is_dir():
        versions.check(Project(base), needs)
    return base


def check_indexes(needs: Needs) -> None:
    for index in needs.indexes.own:
        place = Path(unquote(index.url.removeprefix("file://")))
        if not index.url.startswith(("http://", "https://")) and not place.resolve().is_relative_to(needs.root):
            needs.indexes = needs.indexes._replace(own=())
            raise BuildError("a package index is a folder outside of the image: correct its path")


def merge(total: Needs, later: Needs, given: options.Options) -> None:
    """A later pin replaces an earlier one. Other requirements are satisfied by what is installed, as for pip."""
    lines = [line for line in later.lines if not INSTALLERS.fullmatch(name_of(line) or "")]
    is_upgrade = "--upgrade" in given.given
    pins = [line for line in lines if is_upgrade or re.search(r"==|~=|<|@", line.partition(";")[0])]
    replaced = {name_of(line) for line in [*pins, *later.constraints]} - {None}

    total.lines[:] = [unpinned(line) if name_of(line) in replaced else line for line in total.lines]
    total.constraints[:] = [line for line in total.constraints if name_of(line) not in replaced]
    total.lines[:] = dict.fromkeys([*total.lines, *lines])
    total.constraints += later.constraints

    projects: dict[str, Any] = {local.name: local for local in [*total.projects, *later.projects]}
    total.projects[:] = projects.values()
    total.add_indexes(later.indexes)
    total.obstacles += later.obstacles
    total.notes += later.notes


def unpinned(line: str) -> str:
    """Keeps the name, the extras and the marker."""
    match = NAME.match(line)
    marker = re.sub(r"\s(--hash|#).*", "", "".join(line.partition(";")[1:]))
    return f"{match[0].strip()} {marker}".strip() if match else line
