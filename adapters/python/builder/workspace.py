"""Finds the workspace of which a project is a member. Its lock file, sources and indexes count for the project."""

from pathlib import Path

from .project import Project


def root_of(project: Project) -> Project:
    """Returns the project itself if it is no member."""
    for folder in project.folder.parents:
        path = folder / "pyproject.toml"
        if not path.is_file() or b"workspace" not in path.read_bytes():
            continue

        root = Project(folder)
        for table in ("tool.uv.workspace", "tool.pdm.workspace"):
            members, excluded = (root.setting(f"{table}.{key}", list) or [] for key in ("members", "exclude"))
            if has(folder, members, project.folder) and not has(folder, excluded, project.folder):
                return root
    return project


def has(root: Path, patterns: list[str], folder: Path) -> bool:
    usable = (pattern for pattern in map(Path, patterns) if pattern.parts and not pattern.is_absolute())
    return any(found.resolve() == folder for pattern in usable for found in root.glob(str(pattern)))
