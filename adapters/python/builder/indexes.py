"""Reads the package indexes that a project names for uv, Poetry or PDM.

The public index can have a stranger's package with the name of a private one. So the project's indexes come first, and
the first index that has a name decides.
"""

import os
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from .errors import BuildError
from .project import Project

# For this index, the machine may have a mirror.
PYPI = ("https://pypi.org/simple", "https://pypi.python.org/simple")


class Index(NamedTuple):
    url: str
    # uv finds the password of an index by its name.
    name: str = ""
    # A folder or page with wheels, instead of the API of PyPI.
    is_flat: bool = False


class Indexes(NamedTuple):
    own: tuple[Index, ...] = ()
    # Whether the index of this machine is used too.
    has_public: bool = True


def read(projects: list[Project]) -> Indexes:
    own: list[Index] = []
    has_public = True
    for project in projects:
        for found in (of_uv(project), of_poetry(project), of_pdm(project)):
            own += [index._replace(url=located(index.url, project.folder)) for index in found.own]
            has_public &= found.has_public or any(map(is_pypi, found.own))
    return Indexes(tuple(dict.fromkeys(index for index in own if not is_pypi(index))), has_public)


def of_uv(project: Project) -> Indexes:
    settings = project.toml("uv.toml") or project.setting("tool.uv", dict) or {}
    if isinstance(settings.get("pip"), dict):
        settings = {**settings["pip"], **settings}

    # An explicit index is only for the packages in [tool.uv.sources].
    listed = [table for table in tables(settings.get("index"), "index") if not table.get("explicit")]
    listed += [{"url": url} for url in texts(settings.get("extra-index-url"))]
    listed += [{"url": url, "default": True} for url in texts(settings.get("index-url"))]
    if settings.get("no-index"):
        listed = []
    listed += [{"url": url, "format": "flat"} for url in texts(settings.get("find-links"))]
    listed.sort(key=lambda table: bool(table.get("default")))

    has_default = any(table.get("default") for table in [*listed, *tables(settings.get("index"), "index")])
    own = tuple(index_of(table, is_flat=table.get("format") == "flat") for table in listed)
    return Indexes(own, not has_default and not settings.get("no-index"))


def of_poetry(project: Project) -> Indexes:
    listed = tables((project.setting("tool.poetry", dict) or {}).get("source"), "tool.poetry.source")
    listed = [{"url": PYPI[0], **table} if is_named_pypi(table) else table for table in listed]
    used = [table for table in listed if table.get("priority") != "explicit"]

    # A primary source replaces PyPI.
    primary = [table for table in used if table.get("priority", "primary") in ("primary", "default")]
    has_public = not any(not table.get("secondary") for table in primary)
    return Indexes(tuple(map(index_of, [*primary, *used])), has_public)


def of_pdm(project: Project) -> Indexes:
    listed = tables((project.setting("tool.pdm", dict) or {}).get("source"), "tool.pdm.source")
    own = []
    for table in listed:
        index = index_of(table, is_flat=table.get("type") == "find_links")
        url = os.path.expandvars(index.url.replace("file:///${PROJECT_ROOT}", project.folder.as_uri()))
        if "username" in table:
            user = (quote(os.path.expandvars(str(table.get(key, ""))), safe="") for key in ("username", "password"))
            url = url.replace("://", f"://{':'.join(user)}@", 1)
        own.append(index._replace(url=url))
    return Indexes(tuple(own), not any(map(is_named_pypi, listed)))


def index_of(table: dict[str, Any], *, is_flat: bool = False) -> Index:
    url, name = table.get("url"), str(table.get("name", ""))
    if not isinstance(url, str):
        raise BuildError(f"the package index '{name}' of the project has no url: add it")
    return Index(url, name, is_flat)


def located(url: str, folder: Path) -> str:
    return url if "://" in url else (folder / url).resolve().as_uri()


def is_pypi(index: Index) -> bool:
    return index.url.rstrip("/") in PYPI


def is_named_pypi(table: dict[str, Any]) -> bool:
    return str(table.get("name")).lower() == "pypi"


def tables(value: Any, key: str) -> list[dict[str, Any]]:
    if value is not None and not (isinstance(value, list) and all(isinstance(item, dict) for item in value)):
        raise BuildError(f"invalid package indexes in the project: {key} must be a list of tables")
    return value or []


def texts(value: Any) -> list[str]:
    return [] if value is None else [str(item) for item in (value if isinstance(value, list) else [value])]
