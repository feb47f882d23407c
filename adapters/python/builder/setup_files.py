"""Translates setup.cfg, and the plain values in setup.py, into the table [project] of pyproject.toml."""

import ast
import configparser
from typing import Any

from .errors import BuildError
from .project import Project


def read(project: Project) -> dict[str, Any]:
    """A value that only running setup.py would give is None."""
    options = of_configuration(project.text("setup.cfg") or "")
    if (source := project.text("setup.py")) is not None:
        options |= of_script(source)
    if not options:
        return {}

    extras, groups = options.get("extras_require") or {}, options.get("entry_points") or {}
    entries = {group: lines_of(lines) or [] for group, lines in groups.items()} if isinstance(groups, dict) else {}
    return {
        "name": options.get("name") or project.folder.name,
        "version": options.get("version"),
        "dependencies": lines_of(options.get("install_requires", [])),
        "optional-dependencies": {name: lines_of(extras[name]) for name in extras} if isinstance(extras, dict) else {},
        "entry-points": {group: dict(map(pair_of, lines)) for group, lines in entries.items()},
    }


def of_configuration(text: str) -> dict[str, Any]:
    parser = configparser.ConfigParser(interpolation=None, strict=False, inline_comment_prefixes=("#",))
    try:
        parser.read_string(text)
    except configparser.Error as error:
        raise BuildError(f"invalid setup.cfg: {str(error).splitlines()[0]}") from None

    sections = {name: dict(parser[name]) for name in parser.sections()}
    options: dict[str, Any] = sections.get("metadata", {}) | sections.get("options", {})
    if "name" not in options and "install_requires" not in options:
        return {}
    if options.get("version", "").startswith(("attr:", "file:")):
        del options["version"]
    return options | {key: sections.get(f"options.{key}") for key in ("extras_require", "entry_points")}


def of_script(source: str) -> dict[str, Any]:
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):
        return {"install_requires": None}

    # A name counts only if the script mentions it twice: where it gets its value, and in the call.
    uses = [node.id for node in ast.walk(tree) if isinstance(node, ast.Name)]
    assignments = [(ast.unparse(node.targets[0]), node.value) for node in tree.body if isinstance(node, ast.Assign)]
    constants = {name: value for name, value in assignments if uses.count(name) == 2}

    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] == "setup":
            values = {word.arg: literal(constants.get(ast.unparse(word.value), word.value)) for word in node.keywords}
            return {name or "install_requires": value if name else None for name, value in values.items()}
    return {"install_requires": None}


def literal(node: ast.expr) -> Any:
    try:
        return ast.literal_eval(node)
    except (TypeError, ValueError):
        return None


def lines_of(value: Any) -> Any:
    if isinstance(value, str) and value.startswith("file:"):
        return {"file": [name.strip() for name in value.removeprefix("file:").split(",")]}
    if isinstance(value, str):
        return [line.strip() for line in value.splitlines() if line.strip()]
    return list(value) if isinstance(value, list | tuple) else None


def pair_of(line: object) -> tuple[str, str]:
    name, _, target = str(line).partition("=")
    return name.strip(), target.strip()
