"""The variables and files of a stage that tell an installer where to find packages, and which ones.

Without them, a stranger's package from the public index could take the place of a private one.
"""

import configparser
from pathlib import Path

from . import indexes, requirements
from .errors import BuildError
from .needs import Needs
from .options import Options
from .project import Project

PIP_KEYS = ("index-url", "extra-index-url", "find-links", "constraint", "requirement", "no-index")
TRUE = ("1", "true", "yes", "on")
FALSE = ("", "0", "false", "no", "off")
# The option of pip that each variable stands for.
VARIABLES = {
    "pdm": {"PDM_PYPI_URL": "index-url"},
    "pipenv": {"PIPENV_PYPI_MIRROR": "index-url"},
    "pip": {f"PIP_{key.upper().replace('-', '_')}": key for key in PIP_KEYS},
    "uv": {
        "UV_INDEX_URL": "index-url",
        "UV_DEFAULT_INDEX": "index-url",
        "UV_EXTRA_INDEX_URL": "extra-index-url",
        "UV_INDEX": "extra-index-url",
        "UV_FIND_LINKS": "find-links",
        "UV_CONSTRAINT": "constraint",
    },
}
# These would choose other packages or versions.
UNSUPPORTED_PIP_KEYS = ("pre", "all-releases", "only-final", "uploaded-prior-to", "editable", "group", "dry-run")
UNSUPPORTED = {
    "pip": tuple(f"PIP_{key.upper().replace('-', '_')}" for key in UNSUPPORTED_PIP_KEYS),
    "uv": ("UV_OVERRIDE", "UV_EXCLUDE", "UV_EXCLUDE_NEWER", "UV_RESOLUTION", "UV_PRERELEASE", "UV_CONFIG_FILE"),
}
UV_FLAGS = {"UV_NO_DEV": "--no-dev", "UV_NO_DEFAULT_GROUPS": "--no-default-groups"}


def add_flags(program: str, env: dict[str, str], options: Options) -> None:
    for name, flag in UV_FLAGS.items() if program == "uv" else ():
        if env.get(name, "").lower() in TRUE:
            options.given.setdefault(flag, [])


def apply(needs: Needs, base: Path, program: str, env: dict[str, str]) -> None:
    """Call this after the command was followed, because its own index comes before that of a setting."""
    if name := next((name for name in UNSUPPORTED.get(program, ()) if env.get(name, "").lower() not in FALSE), None):
        raise BuildError(f"the variable {name} is not supported: remove it, and pin the versions")

    settings = of_pip_files(needs, base, env) if program in ("pip", "pipenv") else {}
    variables = VARIABLES.get(program, {}) | (VARIABLES["pip"] if program == "pipenv" else {})
    settings |= {key: env[name] for name, key in variables.items() if env.get(name)}
    if program == "uv":
        folders = (base, needs.locate(base, f"{env.get('HOME', '/root')}/.config/uv"), needs.locate(base, "/etc/uv"))
        needs.add_indexes(indexes.read([Project(folder) for folder in folders if has_uv_settings(folder)]))

    if any(line.startswith(("-i ", "--index-url ")) for line in needs.lines):
        settings.pop("index-url", None)
    needs.has_no_index |= settings.pop("no-index", "").lower() in TRUE
    for key, values in settings.items():
        for value in values.split():
            add(needs, base, key, value)
    if needs.has_no_index:
        prefer_links(needs)


def prefer_links(needs: Needs) -> None:
    """Without an index, these places decide about each package that they have.

    The index still supplies the others, because the build does not run the earlier steps that download or compile them.
    """
    places = [line.split(maxsplit=1)[1] for line in needs.lines if line.startswith(("-f ", "--find-links "))]
    needs.lines[:] = [line for line in needs.lines if not line.startswith(("-f ", "--find-links "))]
    needs.add_indexes(indexes.Indexes(tuple(indexes.Index(place, is_flat=True) for place in places)))


def add(needs: Needs, base: Path, key: str, value: str) -> None:
    if key not in ("constraint", "requirement"):
        # uv allows a name before the address.
        name, equals, address = value.partition("=")
        requirements.add_line(needs, base, f"--{key} {address if equals and '/' not in name else value}", needs.lines)
    elif (path := needs.locate(base, value)).is_file():
        requirements.read_file(needs, base, path, needs.constraints if key == "constraint" else needs.lines, 0)
    else:
        raise BuildError(f"its settings name {value}, which the image lacks at that point: copy it there first")


def has_uv_settings(folder: Path) -> bool:
    project = Project(folder) if folder.is_dir() else None
    return bool(project and (project.toml("uv.toml") or project.setting("tool.uv", dict)))


def of_pip_files(needs: Needs, base: Path, env: dict[str, str]) -> dict[str, str]:
    home = env.get("HOME", "/root")
    names = ["/etc/xdg/pip/pip.conf", "/etc/pip.conf", f"{home}/.pip/pip.conf"]
    names += [f"{env.get('XDG_CONFIG_HOME', home + '/.config')}/pip/pip.conf"]
    names += [f"{env.get('VIRTUAL_ENV', '/usr/local')}/pip.conf", env.get("PIP_CONFIG_FILE", "/dev/null")]

    parser = configparser.RawConfigParser(strict=False)
    for name in names:
        if (path := needs.locate(base, name)).is_file():
            try:
                parser.read_string(path.read_text(encoding="utf-8-sig", errors="replace"))
            except configparser.Error:
                raise BuildError(f"cannot read {name}: correct its syntax") from None

    sections = (parser[section] for section in ("global", "install") if section in parser)
    found = {key.removeprefix("--").replace("_", "-"): value for section in sections for key, value in section.items()}
    if key := next((key for key in UNSUPPORTED_PIP_KEYS if found.get(key, "no").lower() not in FALSE), None):
        raise BuildError(f"'{key}' in the settings of pip is not supported: remove it, and pin the versions")
    return {key: value for key, value in found.items() if key in PIP_KEYS}
