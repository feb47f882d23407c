"""Reads what a project declares about itself in pyproject.toml, setup.cfg or setup.py, without running any of them."""

import posixpath
import re
from typing import Any, NamedTuple

from . import poetry, setup_files
from .errors import BuildError
from .native import normalized
from .needs import Local, Needs, name_of
from .project import Project, read_text

# In place of a name, this stands for all extras or all groups.
ALL = "*"
GROUP_DEPTH_MAX = 16


class Choice(NamedTuple):
    extras: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    has_main: bool = True
    # Whether the project itself is installed.
    has_root: bool = True


class Manifest:
    def __init__(self, project: Project, needs: Needs) -> None:
        self.project, self.needs = project, needs
        self.poetry: dict[str, Any] = project.setting("tool.poetry", dict) or {}
        self.table: dict[str, Any] = project.setting("project", dict) or {}
        if not self.table and not self.poetry:
            self.table = setup_files.read(project)
        self.name = normalized(str(self.table.get("name") or self.poetry.get("name") or ""))

    def requirements(self, choice: Choice) -> list[str]:
        lines = self.main() if choice.has_main else []
        extras = self.extras()
        for name in extras if ALL in choice.extras else choice.extras:
            if name in extras:
                lines += self.lines_of(extras[name])
            else:
                self.needs.notes.append(f"{self.name or 'the project'} has no extra '{name}'")
        return lines + [line for name in choice.groups for line in self.group(name, 0)]

    def main(self) -> list[str]:
        self.project.setting("project.dependencies", list)
        if "dependencies" in self.table:
            self.check_sources()
            return self.lines_of(self.table["dependencies"])
        if "dependencies" in self.table.get("dynamic", []) and not self.poetry:
            return self.lines_of(self.project.setting("tool.setuptools.dynamic.dependencies", dict))
        return self.of_poetry(self.project.setting("tool.poetry.dependencies", dict) or {})

    def check_sources(self) -> None:
        """Poetry 2 adds the place of a package to its entry in [project]. The index can have another one of that name."""
        for name, value in (self.project.setting("tool.poetry.dependencies", dict) or {}).items():
            if any({"source", "git", "url", "path"} & set(as_table(entry)) for entry in as_list(value)):
                text = f"{name} has its own source in [tool.poetry.dependencies]: export it to requirements.txt"
                self.needs.obstacles.append((normalized(name), text))

    def extras(self) -> dict[str, Any]:
        extras = dict(self.project.setting("tool.setuptools.dynamic.optional-dependencies", dict) or {})
        listed = self.project.setting("tool.poetry.dependencies", dict) or {}
        for extra, names in (self.project.setting("tool.poetry.extras", dict) or {}).items():
            wanted = {name_of(str(name)) for name in names}
            extras[extra] = {"poetry": {key: required(listed[key]) for key in listed if normalized(key) in wanted}}
        extras |= self.project.setting("project.optional-dependencies", dict) or self.table.get(
            "optional-dependencies", {}
        )
        return {normalized(name): value for name, value in extras.items()}

    def groups(self) -> dict[str, list[Any]]:
        """Returns the entries of each group of dependencies, of all tools."""
        tables = [self.project.setting(key, dict) or {} for key in ("dependency-groups", "tool.pdm.dev-dependencies")]
        if (entries := self.project.setting("tool.uv.dev-dependencies", list)) is not None:
            tables.append({"dev": entries})
        if (listed := self.project.setting("tool.poetry.dev-dependencies", dict)) is not None:
            tables.append({"dev": [{"poetry": listed}]})
        for name, group in (self.project.setting("tool.poetry.group", dict) or {}).items():
            tables.append({name: [{"poetry": group.get("dependencies", {})}] if isinstance(group, dict) else None})

        groups: dict[str, list[Any]] = {}
        for name, entries in (item for table in tables for item in table.items()):
            if not isinstance(entries, list):
                raise BuildError(f"invalid pyproject.toml: the group {name} must be a list")
            groups.setdefault(normalized(name), []).extend(entries)
        return groups

    def group(self, name: str, depth: int) -> list[str]:
        entries = self.groups().get(normalized(name))
        if entries is None or depth > GROUP_DEPTH_MAX:
            raise BuildError(
                f"the group of dependencies '{name}' is missing or includes itself: correct pyproject.toml"
            )

        lines = []
        for entry in entries:
            if isinstance(entry, dict) and "include-group" in entry:
                lines += self.group(str(entry["include-group"]), depth + 1)
            else:
                lines += self.lines_of(entry if isinstance(entry, dict) else [entry])
        return lines

    def lines_of(self, value: Any) -> list[str]:
        if isinstance(value, list) and all(isinstance(line, str) for line in value):
            return list(value)
        if isinstance(value, dict) and isinstance(value.get("poetry"), dict):
            return self.of_poetry(value["poetry"])

        names = value.get("file") if isinstance(value, dict) else None
        paths = [self.needs.locate(self.project.folder, str(name)) for name in as_list(names)]
        if paths and all(path.is_file() for path in paths):
            lines = (re.sub(r"(^|\s)#.*", "", line).strip() for path in paths for line in read_text(path).splitlines())
            return [line for line in lines if line]

        name = self.name or self.project.folder.name
        text = f"the dependencies of {name} are dynamic: list them in pyproject.toml, or in requirements.txt"
        self.needs.obstacles.append((name, text))
        return []

    def of_poetry(self, table: dict[str, Any]) -> list[str]:
        lines = []
        for name, value in table.items():
            try:
                lines += poetry.requirements(name, value) if name != "python" else []
            except BuildError as error:
                self.needs.obstacles.append((normalized(name), str(error)))
        return lines

    def local(self) -> Local:
        folder = self.needs.in_image(self.project.folder)
        found = self.project.setting("tool.setuptools.packages", object)
        where = found["find"].get("where") if isinstance(found, dict) and isinstance(found.get("find"), dict) else None
        places = ["", "src", *as_list(where), (self.project.setting("tool.setuptools.package-dir", dict) or {}).get("")]
        places += [entry.get("from") for entry in as_list(self.poetry.get("packages")) if isinstance(entry, dict)]
        paths = [posixpath.normpath(posixpath.join(folder, place)) for place in places if isinstance(place, str)]

        version = self.table.get("version") or self.poetry.get("version")
        if not isinstance(version, str):
            self.needs.notes.append(f"the version of {self.name} is computed, so importlib.metadata reports 0 for it")
        if self.has_build_hooks():
            self.needs.notes.append(f"the build hooks of {self.name} do not run, so the image lacks what they generate")
        header = f"Metadata-Version: 2.1\nName: {self.name}\nVersion: {version if isinstance(version, str) else 0}\n"
        metadata = {"METADATA": header, "entry_points.txt": self.entry_points()}
        return Local(self.name, folder, list(dict.fromkeys(paths)), metadata)

    def has_build_hooks(self) -> bool:
        keys = ("hatch.build.hooks", "hatch.build.targets.wheel.hooks", "poetry.build", "setuptools.cmdclass")
        hooks = [self.project.setting(f"tool.{key}", object) for key in keys]
        return any(hooks) or bool(re.search(r"\b(?:cmdclass|ext_modules)\s*=", self.project.text("setup.py") or ""))

    def entry_points(self) -> str:
        groups = as_table(self.poetry.get("plugins")) | as_table(self.table.get("entry-points"))
        scripts = as_table(self.poetry.get("scripts")) | as_table(self.table.get("scripts"))
        groups["console_scripts"] = as_table(groups.get("console_scripts")) | scripts

        lines = []
        for group, entries in groups.items():
            targets = {name: as_table(value).get("reference", value) for name, value in as_table(entries).items()}
            lines += [f"[{group}]", *(f"{name} = {value}" for name, value in targets.items() if isinstance(value, str))]
        return "\n".join(lines)


def required(value: Any) -> Any:
    if isinstance(value, list):
        return list(map(required, value))
    return value | {"optional": False} if isinstance(value, dict) else value


def as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [] if value is None else [value]


def as_table(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {}
