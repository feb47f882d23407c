"""Decides which files of a project enter the image."""

import os
import re
from pathlib import Path

from .errors import BuildError
from .project import read_text

FILES_MAX = 20_000
FILES_BYTES_MAX = 128 * 1024 * 1024
DEPTH_MAX = 64

# Hidden files, what tools and editors generate, and compose files, which often contain passwords.
# `.gitignore`, `.gitkeep` and `.keep` can stand for an empty folder that the program needs.
LEFT_OUT = re.compile(
    r"\.(?!(?:well-known|gitignore|gitkeep|keep)$).*|__pycache__|__minicloud__|__pypackages__|node_modules"
    r"|.*\.(?:py[co]|egg-info)|.*~|#.*#|(?:docker-)?compose(?:\..+)?\.ya?ml|.*\.env",
    re.DOTALL,
)
# The last one belongs to the data directory of a node.
ENVIRONMENT_MARKERS = ("pyvenv.cfg", "conda-meta", "bin/activate_this.py", "identity/../node.json")


class Filter:
    def __init__(self, root: Path, work: Path) -> None:
        self.root = root
        self.caches = (work, work.parent / "shared")
        self.rules: list[tuple[re.Pattern[str], bool]] = []

        ignore_file = root / ".dockerignore"
        for line in read_text(ignore_file).splitlines() if ignore_file.is_file() else []:
            if line.strip() and not line.startswith("#"):
                self.rules.append(
                    (pattern_of(line.strip().removeprefix("!").strip()), not line.strip().startswith("!"))
                )
        self.has_exceptions = not all(ignores for _, ignores in self.rules)

    def is_ignored(self, name: str) -> bool:
        """The last line of .dockerignore that matches the file or one of its folders decides."""
        return next((ignores for pattern, ignores in reversed(self.rules) if pattern.fullmatch(name)), False)

    def is_left_out(self, path: Path) -> bool:
        if LEFT_OUT.fullmatch(path.name):
            return True
        return path.is_dir() and (path in self.caches or any((path / name).exists() for name in ENVIRONMENT_MARKERS))

    def allows_link_to(self, target: Path) -> bool:
        if not target.is_relative_to(self.root) or not target.exists():
            return False
        inside = [path for path in (target, *target.parents) if self.root in path.parents]
        return not any(map(self.is_left_out, inside)) and not self.is_ignored(target.relative_to(self.root).as_posix())


def select(root: Path, work: Path) -> dict[str, Path]:
    """Returns the real path of each file by its name in the image."""
    rules = Filter(root, work)
    selected: dict[str, Path] = {}
    size = visited = 0

    # A folder, its name in the image, and the real folders that lead to it.
    pending: list[tuple[Path, str, tuple[Path, ...]]] = [(root, "", (root,))]
    while pending:
        folder, prefix, trail = pending.pop()
        for path in folder.iterdir():
            name = prefix + path.name
            if rules.is_left_out(path):
                continue
            if path.is_symlink():
                path = Path(os.path.realpath(path))
                if not rules.allows_link_to(path) or path in trail:
                    continue

            is_ignored = rules.is_ignored(name)
            if path.is_dir() and (not is_ignored or rules.has_exceptions):
                pending.append((path, name + "/", (*trail, path)))
            elif path.is_file() and not is_ignored:
                selected[checked_name(name)] = path
                size += path.stat().st_size
            else:
                continue

            visited += 1
            if visited > FILES_MAX or size > FILES_BYTES_MAX or len(trail) > DEPTH_MAX:
                limits = f"{FILES_MAX} files, {FILES_BYTES_MAX >> 20} MiB or {DEPTH_MAX} levels of folders"
                raise BuildError(f"the project exceeds {limits} at {name}: list what it does not need in .dockerignore")
    return dict(sorted(selected.items()))


def checked_name(name: str) -> str:
    try:
        name.encode()
    except UnicodeEncodeError:
        raise BuildError(f"the file name {name!a} is not UTF-8: rename the file, or list it in .dockerignore") from None
    return name


def pattern_of(line: str) -> re.Pattern[str]:
    wildcards = {"**/": "(?:.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]"}
    parts = re.findall(r"\*\*/|\*\*|\[[^\]]+\]|\\.|.", os.path.normpath(line).strip("/"))
    text = "".join(
        wildcards.get(part) or (part if part[0] == "[" and len(part) > 1 else re.escape(part[-1])) for part in parts
    )
    try:
        return re.compile(text + "(?:/.*)?", re.DOTALL)
    except re.error as error:
        raise BuildError(f"invalid pattern '{line}' in .dockerignore: {error.msg}") from None
