"""Collects what a project needs from requirements.txt or pyproject.toml, with the versions of its lock file."""

import hashlib
import re
from pathlib import Path
from typing import NamedTuple

from . import indexes, poetry, workspace
from .errors import BuildError
from .indexes import Indexes
from .native import normalized
from .project import Project, read_text

INCLUDE_DEPTH_MAX = 16
LOCK_FILES = ("uv.lock", "poetry.lock", "pdm.lock", "pylock.toml")
INCLUDE = re.compile(r"(-r|--requirement|-c|--constraint)[\s=]*(.+)")
OWN_PROJECT = re.compile(r"(?:(?:-e|--editable)[\s=]*)?(?:file:)?\./?(?:\[.*\])?")
# Installing these would run a build script on this machine.
SOURCE = re.compile(r"-e|--editable|--no-binary|(?:.*@\s*)?(?:git|hg|svn|bzr)\+|(?:.*@\s*)?(?:[./~]|\w+://|file:)")
WHEEL = re.compile(r"(?:[\w.\[\],-]+\s*@\s*)?(?:file://)?([^;]+?\.whl)\b")


class Requirements(NamedTuple):
    folder: Path
    lines: list[str]
    constraints: list[str]
    indexes: Indexes = Indexes()


def read(project: Project) -> Requirements:
    found = Requirements(project.folder, [], [], indexes.read([project, workspace.root_of(project)]))
    if (project.folder / "requirements.txt").is_file():
        read_file(project, project.folder / "requirements.txt", found, found.lines, 0)
    elif "dependencies" in (project.setting("project.dynamic", list) or []) and not project.setting(
        "tool.poetry", dict
    ):
        raise BuildError("the dependencies in pyproject.toml are dynamic: list them there, or in requirements.txt")
    else:
        add_declared(project, found)
    return found


def read_file(project: Project, path: Path, found: Requirements, lines: list[str], depth: int) -> None:
    if depth > INCLUDE_DEPTH_MAX:
        raise BuildError(f"{path.name} includes itself: remove the line with -r or -c")

    for line in read_text(path).replace("\\\n", " ").splitlines():
        line = re.sub(r"(^|\s)#.*", "", line).strip()
        if include := INCLUDE.fullmatch(line):
            included = path.parent / include[2].strip("\"'")
            if not included.is_file():
                raise BuildError(f"{path.name} includes {include[2]}, which is not a file: correct the path")
            is_constraint = include[1] in ("-c", "--constraint")
            read_file(project, included, found, found.constraints if is_constraint else lines, depth + 1)
        elif OWN_PROJECT.fullmatch(line):
            add_declared(project, found)
        elif line:
            lines.append(checked(line, project.folder))


def add_declared(project: Project, found: Requirements) -> None:
    lines = project.setting("project.dependencies", list)
    if lines is None:
        table = project.setting("tool.poetry.dependencies", dict) or {}
        lines = [line for name, value in table.items() if name != "python" for line in poetry.requirements(name, value)]
    found.lines.extend(checked(" ".join(line.split()), project.folder) for line in lines)

    root = workspace.root_of(project)
    needed = {normalized(name) for line in lines for name in re.findall(r"^\s*([\w.-]+)", line)}
    for owner in (project, root):
        for name, source in (owner.setting("tool.uv.sources", dict) or {}).items():
            # The index can have an unrelated package of the same name.
            if normalized(name) in needed:
                raise BuildError(f"{name} comes from {source} in [tool.uv.sources]: name its wheel in requirements.txt")

    for owner in (root, project):
        for name in LOCK_FILES:
            if text := owner.text(name):
                found.constraints.extend(locked_versions(text))
                return


def checked(line: str, folder: Path) -> str:
    if wheel := WHEEL.match(line):
        # The comment makes a changed file a changed requirement.
        if "://" not in wheel[1] and (folder / wheel[1]).is_file():
            return f"{line} # {hashlib.sha256((folder / wheel[1]).read_bytes()).hexdigest()}"
    elif SOURCE.match(line):
        shown = re.sub(r"//[^/@]*@", "//", line)
        raise BuildError(f"cannot install '{shown}' from source: name a wheel, or copy the package into the project")
    return line


def locked_versions(text: str) -> list[str]:
    """A package with several versions for different platforms is left to the resolver."""
    found = re.findall(r'^\[\[packages?\]\]\nname = "([\w.-]+)"\nversion = "([\w.!+-]+)"$', text, re.MULTILINE)
    # PDM repeats a package for its extras.
    pairs = list(dict.fromkeys(found))
    names = [name for name, _ in pairs]
    return [f"{name}=={version}" for name, version in pairs if names.count(name) == 1]
