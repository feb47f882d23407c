"""Finds the WSGI or ASGI application of a project without running it.

It searches the text, because the parser of this machine's Python can be too old for the project.
"""

import ast
import posixpath
import re
import shlex
from pathlib import Path
from typing import NamedTuple

from .errors import BuildError
from .project import Project, read_text

USUAL_MODULES = ("wsgi", "asgi", "main", "app", "application", "server", "run", "api", "index")
NOT_APPLICATIONS = ("conftest", "docs", "examples", "migrations", "scripts", "setup", "test", "tests")
WEB_LINE = re.compile(r"^web[ \t]*:(.*)", re.MULTILINE)
ADVICE = 'add [tool.minicloud] with app = "MODULE:NAME" to pyproject.toml'

FRAMEWORKS = "Flask|APIFlask|Quart|Starlette|FastAPI|Litestar|Bottle|get_[aw]sgi_application"
CONSTRUCTED = re.compile(rf"^(\w+)[ \t]*(?::[^=\n]+)?=\s*(?:\w+\.)?(?:{FRAMEWORKS})\(", re.MULTILINE)
IMPORTED = re.compile(r"^from\s+\S+\s+import\s+(?:\([^)]*|[^\n#(]*)\b(application|app)\b(?!\s+as\b)", re.MULTILINE)
FACTORY = re.compile(r"^def (create_app|make_app|create_application|app_factory)\(([^)]*)", re.MULTILINE)


class Entry(NamedTuple):
    module: str
    # A name or a call, which the instance evaluates in the module.
    expression: str
    # Where the project's modules are, in the order of `sys.path`.
    folders: list[str]


def find(project: Project, sources: dict[str, Path], option: str | None) -> Entry:
    folders = ["", "src"] if any(name.startswith("src/") and name.endswith(".py") for name in sources) else [""]
    if option is not None:
        return named(option, "--app", sources, folders)
    for key in ("tool.minicloud.app", "tool.fastapi.entrypoint"):
        if (text := project.setting(key, str)) is not None:
            return named(text, f"{key} in pyproject.toml", sources, folders)

    if command := web_command(project):
        text, folder = command
        return named(text, "the Procfile", sources, list(dict.fromkeys([folder, *folders])))
    return search(sources, folders)


def is_configured(project: Project, option: str | None) -> bool:
    """Returns whether the user has named the application for minicloud, so that a wrong name is an error."""
    return option is not None or project.setting("tool.minicloud.app", str) is not None


def is_from_procfile(project: Project, option: str | None) -> bool:
    is_named = is_configured(project, option) or project.setting("tool.fastapi.entrypoint", str) is not None
    return not is_named and WEB_LINE.search(project.text("Procfile") or "") is not None


def named(text: str, origin: str, sources: dict[str, Path], folders: list[str]) -> Entry:
    module, colon, expression = (part.strip() for part in text.partition(":"))
    module = module.removesuffix(".py").replace("/", ".")
    if not all(re.fullmatch(r"[\w-]+", part) for part in module.split(".")) or (colon and not is_valid(expression)):
        raise BuildError(f"invalid application {text!r} in {origin}: use for example app:app or shop:create_app()")

    path = source_of(module, sources, folders)
    if path is None:
        raise BuildError(f"{origin} names the module {module}, but the project has no {module.replace('.', '/')}.py")

    source = read_text(path)
    expression = (
        expression or instance_in(module, source) or factory_in(module, source) or import_in(module, source) or ""
    )
    if not expression:
        raise BuildError(f"found no application in the module {module}: {ADVICE}")
    name = re.split(r"\W", expression)[0]
    if not re.search(rf"\b{name}\b|import\s+\*", source):
        raise BuildError(f"{origin} names {module}:{name}, but that module has no '{name}'")
    return Entry(module, expression, folders)


def is_valid(expression: str) -> bool:
    try:
        node = ast.parse(expression, mode="eval").body
    except (SyntaxError, ValueError):
        return False
    return isinstance(node, ast.Name | ast.Attribute | ast.Call) and expression[0].isidentifier()


def web_command(project: Project) -> tuple[str, str] | None:
    """Returns the application and its folder from a line such as `web: gunicorn --chdir site app:app`."""
    match = WEB_LINE.search(project.text("Procfile") or "")
    try:
        words = shlex.split(match[1], comments=True) if match else []
    except ValueError as error:
        raise BuildError(f"invalid Procfile: {str(error).lower()}") from None

    # Earlier commands prepare something, such as migrations.
    while separators := [index for index, word in enumerate(words[:-1]) if word == "&&" or word.endswith(";")]:
        words = words[separators[0] + 1 :]
    words = [part for word in words for part in (word.split("=", 1) if word.startswith("--") else [word])]

    folder, found = "", None
    for previous, word in zip(["", *words], words, strict=False):
        if previous in ("--chdir", "--app-dir", "--pythonpath"):
            folder = posixpath.normpath(word).removeprefix(".")
        elif previous in ("--app", "-A"):
            found = word
        elif previous in ("-b", "--bind", "-c", "--config", "-k", "--worker-class", "--listen", "--logger-class"):
            continue
        elif re.fullmatch(r"[^\W\d][\w.]*:[^\W\d][\w.]*(?:\(.*\))?|[\w.]+\.[aw]sgi", word):
            found = word
    if found and ":" in found and not found.endswith(")") and {"--factory", "--call"} & set(words):
        found += "()"
    return (found, folder) if found else None


def search(sources: dict[str, Path], folders: list[str]) -> Entry:
    modules = [name for name in top_level_modules(sources, folders) if name not in NOT_APPLICATIONS]
    groups = [[name] for name in USUAL_MODULES]
    groups += [[f"{package}.{name}" for package in modules] for name in USUAL_MODULES]
    groups += [[name for name in modules if not name.startswith("test_")]]

    # An instance comes first, because it usually calls the factory with the right arguments. An import is the weakest
    # evidence, because views import the application too.
    for finder in (instance_in, factory_in, import_in):
        for group in groups:
            paths = {module: path for module in group if (path := source_of(module, sources, folders))}
            expressions = {module: finder(module, read_text(path)) for module, path in paths.items()}
            found = [Entry(module, expression, folders) for module, expression in expressions.items() if expression]
            if len(found) > 1:
                names = " and ".join(f"{entry.module}:{entry.expression}" for entry in found)
                raise BuildError(f"found several applications, {names}: {ADVICE}")
            if found:
                return found[0]
    raise BuildError(f"found no WSGI or ASGI application: name it `app` in app.py, or {ADVICE}")


def instance_in(module: str, source: str) -> str | None:
    for name in ("application", "app"):
        pattern = rf"^(?:\w+ *= *)?{name}[ \t]*(?::[^=\n]+)?=(?!=)|^(?:async )?def {name}\(\s*(?:env|scope)"
        if re.search(pattern, source, re.MULTILINE):
            return name

    if match := CONSTRUCTED.search(source):
        return match[1]
    # A module with a usual name can add views to an application that it imports.
    return import_in(module, source) if module.rpartition(".")[2] in USUAL_MODULES else None


def import_in(module: str, source: str) -> str | None:
    match = IMPORTED.search(source)
    return match[1] if match else None


def factory_in(module: str, source: str) -> str | None:
    match = FACTORY.search(source)
    if not match:
        return None

    first = re.sub(r"\[.*\]|#.*", "", match[2]).split(",")[0].strip()
    if first and "=" not in first and not first.startswith("*"):
        example = f"app = \"{module}:{match[1]}('production')\""
        raise BuildError(f"{module}:{match[1]} needs arguments: add [tool.minicloud] with {example} to pyproject.toml")
    return f"{match[1]}()"


def source_of(module: str, sources: dict[str, Path], folders: list[str]) -> Path | None:
    for folder in folders:
        base = posixpath.join(folder, *module.split("."))
        if path := sources.get(f"{base}/__init__.py") or sources.get(f"{base}.py"):
            return path
    return None


def top_level_modules(sources: dict[str, Path], folders: list[str]) -> list[str]:
    """Returns the modules, and the folders that contain some."""
    names = set()
    for folder in folders:
        pattern = re.compile(re.escape(posixpath.join(folder, "")) + r"([\w-]+)(?:\.py$|/)")
        names |= {match[1] for name in sources if name.endswith(".py") and (match := pattern.match(name))}
    return sorted(names - set(folders))
