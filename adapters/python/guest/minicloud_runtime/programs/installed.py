"""What the build has installed: the console scripts, and the projects that stay in the folders of the image."""

import importlib.metadata
import json
import os
import pkgutil
import re
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from .. import imports, preloaded

# The build writes this folder; see `builder/files.py`.
SUPPORT = "/.image/.minicloud"

settings: dict[str, Any] = {}


class LocalProject(importlib.metadata.Distribution):
    def __init__(self, project: dict[str, Any]) -> None:
        self.project = project

    def read_text(self, filename: str) -> str | None:
        text: str | None = self.project["metadata"].get(filename)
        return text

    def locate_file(self, path: Any) -> Any:
        return Path(self.project["folder"], path)


class LocalProjects:
    """The finder that shows them to `importlib.metadata`."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        return None

    def find_distributions(self, context: Any = None) -> Iterable[LocalProject]:
        name = getattr(context, "name", None)
        wanted = name and re.sub(r"[-_.]+", "-", name).lower()
        return [LocalProject(project) for project in settings["projects"] if wanted in (None, project["name"])]


def load() -> None:
    with open(f"{SUPPORT}/application.json", "rb", buffering=0) as file:
        settings.update(json.loads(file.read()))

    if settings["projects"]:
        sys.meta_path.append(LocalProjects())
        sys.path += [folder for project in settings["projects"] for folder in project["paths"]]
    if folders := os.environ.get("PYTHONPATH"):
        prepend([os.path.abspath(folder) for folder in folders.split(":")])


def prepend(folders: list[str]) -> None:
    sys.path[:0] = folders
    for folder in folders:
        imports.forget(shadowing(folder))


def shadowing(folder: str) -> list[str]:
    """Returns the modules of the folder that have the name of a loaded one."""
    try:
        names = [name.removesuffix(".py") for name in os.listdir(folder or ".")]
    except OSError:
        return []

    loaded = [name for name in names if name in sys.modules or name in preloaded.hidden]
    paths = {name: os.path.join(folder, name) for name in loaded if name != "__main__"}
    return [name for name, path in paths.items() if any(map(os.path.isfile, (f"{path}.py", f"{path}/__init__.py")))]


def run_script(name: str) -> None:
    target = settings["scripts"].get(name)
    if target is None:
        print(f"{name}: no such program in this image: add its package to the dependencies", file=sys.stderr)
        raise SystemExit(127)

    # Most scripts then import from the working directory, which comes before packages that they do not use themselves.
    own = re.split(r"[.:]", target)[0]
    imports.forget([module for module in shadowing(".") if module != own and module not in sys.stdlib_module_names])
    sys.exit(pkgutil.resolve_name(target)())
