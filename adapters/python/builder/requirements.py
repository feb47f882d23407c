"""Collects what a project needs from requirements.txt or pyproject.toml, with the versions of its lock file."""

import hashlib
import re
from pathlib import Path
from urllib.parse import unquote

from . import indexes, markers, pipenv, versions, workspace
from .declared import Choice, Manifest
from .errors import BuildError, Obstacles
from .native import normalized
from .needs import NAME, REMOTE, Needs, Requirements, extras_of, name_of
from .poetry import url_of
from .project import Project, read_text

__all__ = ["Requirements"]

INCLUDE_DEPTH_MAX = 16
LOCK_FILES = ("uv.lock", "poetry.lock", "pdm.lock", "pylock.toml")
MANIFESTS = ("pyproject.toml", "setup.cfg", "setup.py")
INCLUDE = re.compile(r"(-r|--requirement|-c|--constraint)[\s=]*(.+)")
LOCATION = re.compile(r"(-f|--find-links|-i|--index-url|--extra-index-url)[\s=]*(\S.*)")
FOLDER = re.compile(
    r"(?:(?:-e|--editable)[\s=]*)?(?:[\w.-]+(\[.*\])?\s*@\s*)?(?:file:(?://)?)?([^\[;#:]+)(\[.*\])?(?:#.*)?"
)
# Installing these would run a build script on this machine.
SOURCE = re.compile(r"-e|--editable|--no-binary|(?:.*@\s*)?(?:git|hg|svn|bzr)\+|(?:.*@\s*)?(?:[./~]|\w+://|file:)")
URL = re.compile(
    r"(?:(?:-e|--editable)[\s=]*)?(?:[\w.-]+\s*(\[[^\]]*\])?\s*@\s*)?((?:git\+)?https?://\S+)(?:\s+(;.*))?"
)
# Where the lock files of uv, Poetry and PDM have the commit of a package from Git.
COMMIT = re.compile(r'(?:git = "[^"]*#|(?:resolved_reference|revision|commit-id) = ")([0-9a-f]{40})"')
LOCKED = re.compile(r'(?ms)^\[\[packages?\]\]\nname = "([\w.-]+)"\nversion = "([\w.!+-]+)"$(.*?)(?=^\[|\Z)')
LOCKED_MARKERS = re.compile(r"(?m)^(?:resolution-markers|markers?) = (\[\n(?:.*\n)*?\]|.*)")
WHEEL = re.compile(r"(?:[\w.\[\],-]+\s*@\s*)?((?:file:(?://)?)?)([^;]+?\.whl)\b")


def read(project: Project) -> Requirements:
    needs = collect(project)
    if needs.obstacles:
        raise Obstacles(needs.obstacles)
    return needs.without([])


def collect(project: Project) -> Needs:
    """For a project without a Dockerfile."""
    needs = Needs(project.folder, "/app")
    needs.add_indexes(indexes.read([project, workspace.root_of(project)]))
    versions.check(project, needs)
    if (project.folder / "requirements.txt").is_file():
        read_file(needs, project.folder, project.folder / "requirements.txt", needs.lines, 0)
    elif (project.folder / "Pipfile").is_file() and not project.setting("project", dict):
        for line in pipenv.requirements(project, ["packages"], needs):
            add_line(needs, project.folder, line, needs.lines)
    else:
        add_project(needs, project, Choice())
        add_lock(needs, project)
    return needs


def read_file(needs: Needs, base: Path, path: Path, lines: list[str], depth: int) -> None:
    """`base` is the working directory of the installer."""
    if depth > INCLUDE_DEPTH_MAX:
        raise BuildError(f"{path.name} includes itself: remove the line with -r or -c")

    own = [re.sub(r"(^|\s)#.*", "", line).strip() for line in read_text(path).replace("\\\n", " ").splitlines()]
    for line in markers.fit(own, needs):
        if include := INCLUDE.fullmatch(line):
            included = needs.locate(path.parent, include[2].strip("\"'"))
            if not included.is_file():
                raise BuildError(f"{path.name} includes {include[2]}, which is not a file: correct the path")
            is_constraint = include[1] in ("-c", "--constraint")
            read_file(needs, base, included, needs.constraints if is_constraint else lines, depth + 1)
        elif line:
            add_line(needs, base, line, lines)


def add_line(needs: Needs, base: Path, line: str, lines: list[str]) -> None:
    shown = re.sub(r"//[^/@]*@", "//", line)
    if needs.limit and "${" in line:
        needs.obstacles.append((subject_of(shown), f"the requirement '{shown}' uses a variable: write its value there"))
    elif needs.limit and (location := LOCATION.fullmatch(line)):
        lines += located_option(needs, base, location[1], location[2].strip("\"'"))
    elif line == "--pre":
        needs.obstacles.append((line, "the option --pre is not supported: remove it, and pin the versions"))
    elif needs.limit and line.startswith("--no-index"):
        needs.has_no_index = True
    elif needs.limit and line.startswith(("-r", "-c", "--requirement", "--constraint")):
        return
    elif wheel := WHEEL.match(line):
        lines.append(line if "://" in wheel[2] else with_digest(needs, base, line, wheel))
    elif url := URL.fullmatch(line):
        extras = url[1] or "".join(re.findall(r"#egg=[\w.-]+(\[[^\]]*\])", line))
        lines.append(f"{subject_of(shown)}{extras} @ {url[2]} {url[3] or ''}".strip())
    elif not SOURCE.match(line) and (name_of(line) or not is_project(needs, base, line)):
        lines.append(line)
    elif folder := is_project(needs, base, line):
        project = Project(needs.locate(base, unquote(folder[2].strip())))
        add_project(needs, project, Choice(extras_of(folder[1] or folder[3])))
        # pip does not read lock files.
        if needs.limit is None:
            add_lock(needs, project)
    else:
        text = f"cannot install '{shown}' from source: use an https URL or a wheel, or copy it into the project"
        needs.obstacles.append((subject_of(shown), text))


def subject_of(line: str) -> str:
    """A URL without `#egg=` gives only a guess at the name."""
    address = re.sub(r"(?://[^/]*)(/[^@#\s]*?)/*(?:(?:/-)?/archive/.*|[@#?\s].*)?$", r"\1", line)
    named = re.search(r"[#&]egg=([\w.-]+)", line)
    named = named or re.search(r"/(\w[\w.-]*?)(?:-\d[^/]*|\.git|\.zip|\.tar\.gz|\.tgz)?$", address)
    return name_of(line) or (normalized(named[1]) if named else "package" if "://" in line else line)


def is_project(needs: Needs, base: Path, line: str) -> re.Match[str] | None:
    match = FOLDER.fullmatch(line)
    folder = needs.locate(base, unquote(match[2].strip())) if match else None
    if folder is None or not folder.is_relative_to(needs.root):
        return None
    is_own = needs.limit is None and folder == needs.root
    return match if is_own or any((folder / name).is_file() for name in MANIFESTS) else None


def located_option(needs: Needs, base: Path, option: str, place: str) -> list[str]:
    """A folder that the image lacks was filled by an earlier step, whose packages are installed anyway."""
    if place.startswith(("http://", "https://")):
        return [f"{option} {place}"]
    folder = needs.locate(base, unquote(re.sub(r"^file:(//)?", "", place)))
    return [f"--find-links {folder.as_uri()}"] if folder.is_dir() and any(folder.glob("*.whl")) else []


def with_digest(needs: Needs, base: Path, line: str, wheel: re.Match[str]) -> str:
    path = needs.locate(base, unquote(wheel[2]) if wheel[1] else wheel[2])
    if not path.is_file():
        raise BuildError(f"no such wheel: {wheel[2]}")
    if needs.limit:
        extras, marker = "".join(re.findall(r"\[[\w, .-]*\]", line)[:1]), "".join(line.partition(";")[1:])
        line = f"{path.name.partition('-')[0]}{extras} @ {path.as_uri()} {marker}".strip()
    # The comment makes a changed file a changed requirement.
    return f"{line} # {hashlib.sha256(path.read_bytes()).hexdigest()}"


def add_project(needs: Needs, project: Project, choice: Choice) -> None:
    if (project.folder, repr(choice)) in needs.visited:
        return
    needs.visited.add((project.folder, repr(choice)))
    manifest, root = Manifest(project, needs), workspace.root_of(project, needs.limit)
    if choice.has_root and manifest.name and all(local.name != manifest.name for local in needs.projects):
        needs.projects.append(manifest.local())

    for line in manifest.requirements(choice):
        line = " ".join(line.replace("file:///${PROJECT_ROOT}", "file:.").replace("{root:uri}", "file:.").split())
        name, match = name_of(line), NAME.match(line)
        extras = extras_of(match and match[2])
        owner, source = source_of(name, [project, root])
        if name and name == manifest.name:
            add_project(needs, project, Choice(extras, has_root=False))
        elif source is None:
            add_line(needs, project.folder, line, needs.lines)
        elif url := url_of(source[1]):
            marker = "".join(line.partition(";")[1:])
            add_line(needs, project.folder, f"{name}[{','.join(extras)}] @ {url} {marker}".strip(), needs.lines)
        elif folder := workspace.folder_of(needs, owner, root, *source):
            add_project(needs, Project(folder), Choice(extras))
        else:
            # The index can have an unrelated package of the same name.
            text = f"{source[0]} comes from {source[1]} in [tool.uv.sources]: name its wheel in requirements.txt"
            needs.obstacles.append((name or "", text))


def source_of(name: str | None, owners: list[Project]) -> tuple[Project, tuple[str, object] | None]:
    for owner in owners:
        for key, source in (owner.setting("tool.uv.sources", dict) or {}).items():
            if normalized(key) == name:
                return owner, (key, source)
    return owners[0], None


def add_lock(needs: Needs, project: Project, names: tuple[str, ...] = LOCK_FILES) -> None:
    for owner in (workspace.root_of(project, needs.limit), project):
        for name in names:
            if text := owner.text(name):
                needs.constraints.extend(locked_versions(text))
                needs.lines[:] = [with_commit(line, text) for line in needs.lines]
                return


def with_commit(line: str, lock: str) -> str:
    """Replaces the branch of a package from Git by the commit that the lock file has."""
    if " @ git+" not in line or not REMOTE.fullmatch(line):
        return line
    for name, entry in re.findall(
        r'^name = "([\w.-]+)"$(.*?)(?=^\[\[packages?\]\]|\Z)', lock, re.MULTILINE | re.DOTALL
    ):
        if normalized(name) == name_of(line) and (commit := COMMIT.search(entry)):
            return re.sub(r"(://[^/]*[^@#\s]*)(?:@[^#\s]*)?", rf"\1@{commit[1]}", line, count=1)
    return line


def locked_versions(text: str) -> list[str]:
    """A lock file can have several versions of a package, each for its own versions of Python or platforms."""
    entries: dict[str, dict[str, str]] = {}
    for name, version, rest in LOCKED.findall(text):
        # PDM repeats a package for its extras.
        entries.setdefault(name, {}).setdefault(version, marker_of(rest))

    lines = []
    for name, forks in entries.items():
        if len(forks) == 1:
            lines += [f"{name}=={version}" for version in forks]
        elif all(forks.values()):
            lines += [f"{name}=={version} ; {marker}" for version, marker in forks.items()]
        else:
            # Older lock files have no markers. The newest version is the one for the newest Python.
            newest = max(forks, key=lambda version: tuple(map(int, re.findall(r"\d+", version))))
            lines.append(f"{name}=={newest}")
    return lines


def marker_of(entry: str) -> str:
    """Poetry can have one marker for each group."""
    found = LOCKED_MARKERS.search(entry)
    texts = re.findall(r'"((?:[^"\\]|\\.)*)"(?!\s*=)', found[1]) if found else []
    # An extra chooses whether a package is installed, which a constraint does not.
    plain = (re.sub(r"""extra [=!]= ["'][^"']*["']""", markers.ALWAYS, text.replace('\\"', '"')) for text in texts)
    return " or ".join(f"({text})" for text in plain)
