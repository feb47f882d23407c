"""Finds the workspace of which a project is a member. Its lock file, sources and indexes count for the project."""

from pathlib import Path

from .native import normalized
from .needs import Needs
from .project import Project


def root_of(project: Project, limit: Path | None = None) -> Project:
    """Returns the project itself if it is no member. The search ends at the folder `limit`."""
    for folder in project.folder.parents:
        if limit and not folder.is_relative_to(limit):
            break
        path = folder / "pyproject.toml"
        if not path.is_file() or b"workspace" not in path.read_bytes():
            continue

        root = Project(folder)
        for table in ("tool.uv.workspace", "tool.pdm.workspace"):
            members, excluded = (root.setting(f"{table}.{key}", list) or [] for key in ("members", "exclude"))
            if has(folder, members, project.folder) and not has(folder, excluded, project.folder):
                return root
    return project


def members_of(root: Project, needs: Needs) -> list[Project]:
    patterns, excluded = (root.setting(f"tool.uv.workspace.{key}", list) or [] for key in ("members", "exclude"))
    usable = (pattern for pattern in map(Path, patterns) if pattern.parts and not pattern.is_absolute())
    folders = sorted({found.resolve() for pattern in usable for found in root.folder.glob(str(pattern))})
    inside = [
        folder for folder in folders if folder.is_relative_to(needs.root) and (folder / "pyproject.toml").is_file()
    ]
    return [Project(folder) for folder in inside if not has(root.folder, excluded, folder)]


def member(root: Project, needs: Needs, name: str) -> Project | None:
    candidates = [root, *members_of(root, needs)]
    found = (other for other in candidates if normalized(other.setting("project.name", str) or "") == normalized(name))
    return next(found, None)


def folder_of(needs: Needs, owner: Project, root: Project, name: str, source: object) -> Path | None:
    """Returns the project that an entry of [tool.uv.sources] names, if the image contains it."""
    folder = None
    if isinstance(source, dict) and source.get("workspace") and (found := member(root, needs, name)):
        folder = found.folder
    elif isinstance(source, dict) and isinstance(source.get("path"), str):
        folder = needs.locate(owner.folder, source["path"])
    return folder if folder and folder.is_relative_to(needs.root) and folder.is_dir() else None


def has(root: Path, patterns: list[str], folder: Path) -> bool:
    usable = (pattern for pattern in map(Path, patterns) if pattern.parts and not pattern.is_absolute())
    return any(found.resolve() == folder for pattern in usable for found in root.glob(str(pattern)))
