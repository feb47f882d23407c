"""Translates Pipfile.lock, or else Pipfile, into requirements."""

import json
import os
from typing import Any

from .errors import BuildError
from .indexes import Index, Indexes, is_pypi, tables
from .needs import Needs
from .project import Project

LOCKED_NAMES = {"packages": "default", "dev-packages": "develop"}


def requirements(project: Project, categories: list[str], needs: Needs) -> list[str]:
    if (text := project.text("Pipfile.lock")) is not None:
        try:
            content = dict(json.loads(text))
            sources = dict(content.get("_meta", {})).get("sources")
        except (TypeError, ValueError) as error:
            raise BuildError(f"invalid Pipfile.lock: {error}") from None
        categories = [LOCKED_NAMES.get(name, name) for name in categories]
    elif project.text("Pipfile") is not None:
        content = project.toml("Pipfile")
        sources = content.get("source")
    else:
        raise BuildError("pipenv finds no Pipfile: copy it into the image before the installation")

    urls = [str(table.get("url")) for table in tables(sources, "source")]
    listed = [Index(url if needs.limit else os.path.expandvars(url)) for url in urls]
    own = tuple(index for index in listed if not is_pypi(index))
    needs.add_indexes(Indexes(own, not own or len(own) < len(listed)))

    sections = [content.get(name, {}) for name in categories]
    if not all(isinstance(section, dict) for section in sections):
        raise BuildError("invalid Pipfile: the packages must be a table")
    return [line_of(name, value) for section in sections for name, value in section.items()]


def line_of(name: str, value: Any) -> str:
    table = value if isinstance(value, dict) else {"version": value}
    extras = f"[{','.join(map(str, table['extras']))}]" if table.get("extras") else ""
    if place := table.get("path") or table.get("file"):
        return f"{name}{extras} @ {place if ':' in str(place) else f'file:{place}'}"

    markers = [table.get("markers"), *(f"{key} {table[key]}" for key in ("sys_platform", "os_name") if key in table)]
    marker = " and ".join(f"({marker})" for marker in markers if marker)
    version = str(table.get("version", "*"))
    if "git" in table:
        revision = f"@{table['ref']}" if "ref" in table else ""
        folder = f"#subdirectory={table['subdirectory']}" if "subdirectory" in table else ""
        version = f" @ git+{str(table['git']).removeprefix('git+')}{revision}{folder}"
    return name + extras + ("" if version == "*" else version) + (f" ; {marker}" if marker else "")
