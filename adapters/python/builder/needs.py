"""What the installations of a project add up to, and where their paths may lead."""

import os
import posixpath
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from .errors import BuildError
from .indexes import Indexes
from .native import is_left_out, normalized

NAME = re.compile(r"\s*([A-Za-z0-9][\w.-]*)\s*(\[[^\]]*\])?\s*(?=$|[(<>=!~;@]|--hash)")
# A package from Git or from the URL of its source. `remote.py` makes its wheel.
REMOTE = re.compile(
    r"(?P<name>[\w.-]+)(?P<extras>\[[^\]]*\])? @ (?P<url>(?:git\+)?https?://(?!\S*\.whl\b)\S+)(?: (?P<marker>;.*))?"
)


class Requirements(NamedTuple):
    folder: Path
    lines: list[str]
    constraints: list[str]
    indexes: Indexes = Indexes()
    skipped: tuple[str, ...] = ()


class Local(NamedTuple):
    """A project that is installed from a folder of the image, and stays there."""

    name: str
    folder: str
    # For `sys.path`.
    paths: list[str]
    # The files that its folder `.dist-info` would have.
    metadata: dict[str, str]


@dataclass
class Needs:
    # The folder of this machine that stands for the folder `mount` of the image.
    root: Path
    mount: str
    lines: list[str] = field(default_factory=list)
    constraints: list[str] = field(default_factory=list)
    indexes: Indexes = field(default_factory=Indexes)
    # Whether the command forbids all indexes.
    has_no_index: bool = False
    projects: list[Local] = field(default_factory=list)
    obstacles: list[tuple[str, str]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    # The projects and extras that are already added.
    visited: set[tuple[Path, str]] = field(default_factory=set)

    @property
    def limit(self) -> Path | None:
        """The paths of a Dockerfile stay inside the image. Those of a plain project are the user's own."""
        return self.root if self.mount == "/" else None

    def locate(self, base: Path, text: str) -> Path:
        if self.limit is None:
            return Path(os.path.normpath(base / text))

        inside = posixpath.normpath(posixpath.join(self.in_image(base), text)).lstrip("/")
        if "\0" in text or not (self.root / inside).resolve().is_relative_to(self.root):
            raise BuildError(f"the path {text!r} leads out of the image: correct it")
        return self.root / inside

    def in_image(self, path: Path) -> str:
        return posixpath.normpath(posixpath.join(self.mount, path.relative_to(self.root).as_posix()))

    def add_indexes(self, more: Indexes) -> None:
        own = tuple(dict.fromkeys([*self.indexes.own, *more.own]))
        self.indexes = Indexes(own, self.indexes.has_public and more.has_public)

    def without(self, names: Iterable[str]) -> Requirements:
        """Also removes the obstacles of these packages, and of those that every build leaves out."""
        skipped = tuple(sorted({normalized(name) for name in names}))
        subjects = [(normalized(item[0]), item) for item in self.obstacles]
        self.obstacles[:] = [item for name, item in subjects if name not in skipped and not is_left_out(name)]
        lines = [line for line in self.lines if name_of(line) not in skipped]
        return Requirements(self.root, lines, self.constraints, self.indexes, skipped)


def name_of(line: str) -> str | None:
    """An option or a path has no name."""
    match = NAME.match(line)
    return normalized(match[1]) if match and not match[1].endswith(".whl") else None


def extras_of(text: str | None) -> tuple[str, ...]:
    """Reads a list such as `[a, b]`."""
    return tuple(normalized(name) for name in re.findall(r"[\w.-]+", text or ""))
