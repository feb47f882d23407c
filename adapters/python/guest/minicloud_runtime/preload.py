"""Imports the dependencies before the snapshot, and reports to the build which of them do not work.

It imports each top-level module and its public children. Other modules are loaded when the application imports them.
"""

import gc
import importlib
import json
import mimetypes
import pkgutil
import sys
import warnings
from typing import Any

from . import annotations, imports, preloaded, warm_up

STANDARD_MODULES = """
    base64 calendar contextlib copy csv dataclasses datetime decimal email.message email.mime.multipart email.mime.text
    email.policy encodings.ascii encodings.cp437 encodings.idna encodings.latin_1 encodings.unicode_escape
    encodings.utf_8_sig glob gzip hrana html http.client http.cookies importlib.metadata importlib.resources
    logging.config pathlib secrets shutil smtplib sqlite3 string tempfile textwrap traceback urllib.request uuid
    zoneinfo _colorize _strptime
"""

# Modules deeper in a package that most of its users need.
NESTED_MODULES = {
    "PIL": ["PIL.Image", "PIL.ImageOps", *(f"PIL.{name}ImagePlugin" for name in ("Bmp", "Gif", "Jpeg", "Ppm", "Png"))],
    "anyio": ["anyio.streams.tls", "anyio._core._fileio", "anyio._core._sockets", "anyio._core._streams"],
    "boto3": ["boto3.s3.inject", "boto3.s3.transfer"],
    "django": ["django.core.wsgi", "django.core.asgi", "django.db.models", "django.template.defaulttags"],
    "fastapi": ["fastapi.middleware.cors"],
    "pydantic": ["pydantic.main", "pydantic.deprecated.class_validators", "pydantic.deprecated.config"],
    "starlette": [f"starlette.middleware.{name}" for name in ("base", "cors", "gzip", "sessions")],
    "werkzeug": ["werkzeug.middleware.proxy_fix"],
}

# A running application does not need modules with these names.
UNUSED = {
    "benchmarks",
    "cli",
    "conftest",
    "docs",
    "examples",
    "main",
    "setup",
    "test",
    "testclient",
    "testing",
    "tests",
}
# A package with more children is a collection of which an application uses few, such as one module for each language.
CHILDREN_MAX = 60


class Watcher:
    """Records the names of modules that could not be found."""

    def __init__(self) -> None:
        self.missing: set[str] = set()

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        self.missing.add(name)


def run(plan_path: str, report_path: str) -> None:
    with open(plan_path, encoding="utf-8") as file:
        plan = json.load(file)
    for name in STANDARD_MODULES.split():
        importlib.import_module(name)
    mimetypes.init()

    annotations.is_eager = plan["has_eager_annotations"]
    preloaded.record()
    watcher = Watcher()
    sys.meta_path.append(watcher)
    report = {package["name"]: load_package(package, watcher) for package in plan["packages"]}
    sys.meta_path.remove(watcher)

    for warm in warm_up.WARM_UPS:
        if warm.__name__ in sys.modules:
            # An old version can lack what the sample uses. Its first request is then only slower.
            attempt(warm)
    preloaded.hide(imports.compiled)

    with open(report_path, "w", encoding="utf-8") as file:
        json.dump(report, file)


def load_package(package: dict[str, Any], watcher: Watcher) -> dict[str, Any]:
    """Returns the first error of a top-level module, and whether the package needs one of its native extensions."""
    extensions = set(package["extensions"])
    tops = [name for name in package["modules"] if name.rpartition(".")[2] not in UNUSED]
    errors = [error for name in tops if (error := load(name))]
    has_fallback = not errors and bool(extensions & watcher.missing)

    children = [child for name in tops for child in children_of(name)]
    child_errors = [error for name in children if (error := load(name))]
    if not has_fallback and not errors and extensions & watcher.missing:
        has_fallback = not any(name.rpartition(".")[2] in error for name in extensions for error in child_errors)

    gc.collect()
    return {"error": errors[0] if errors else None, "needs_extension": bool(extensions) and not has_fallback}


def children_of(name: str) -> list[str]:
    found = [module.name for module in pkgutil.iter_modules(getattr(sys.modules.get(name), "__path__", []))]
    public = [f"{name}.{child}" for child in found if not child.startswith("_") and child not in UNUSED]
    return (public if len(public) <= CHILDREN_MAX else []) + NESTED_MODULES.get(name, [])


def load(name: str) -> str | None:
    parent, _, child = name.rpartition(".")
    variables = getattr(sys.modules.get(parent), "__dict__", {})
    before = {child: variables[child]} if child in variables else {}

    error = attempt(importlib.import_module, name)
    # An import binds the child in its parent, which can have a function of the same name.
    variables.update(before)
    return error


def attempt(function: Any, *arguments: object) -> str | None:
    # Filters that a package adds must stay, so this does not use `warnings.catch_warnings`.
    ignore = ("ignore", None, Warning, None, 0)
    filters: Any = warnings.filters
    filters.insert(0, ignore)
    try:
        function(*arguments)
    except (Exception, SystemExit) as error:  # noqa: BLE001 - an import can raise anything
        return f"{type(error).__name__}: {error}".splitlines()[0]
    finally:
        if ignore in filters:
            filters.remove(ignore)
    return None
