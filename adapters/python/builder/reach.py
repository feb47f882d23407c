"""Tells without a snapshot whether the import of a package must fail, because it always imports a removed extension."""

import ast
import warnings
from collections.abc import Iterator
from pathlib import Path


def needs_extension(folder: Path, modules: list[str], extensions: list[str]) -> bool:
    """Follows only the imports outside of any block, and only inside the package. False means unknown."""
    if not modules:
        # What has no module in Python has no fallback either.
        return any(not name.startswith("_") and "." not in name for name in extensions)

    tops = {name.partition(".")[0] for name in modules}
    pending, seen = list(modules), set(modules)
    while pending:
        for name in imports_of(folder, pending.pop()):
            if name in extensions:
                return True
            if name not in seen and name.partition(".")[0] in tops:
                seen.add(name)
                pending.append(name)
    return False


def imports_of(folder: Path, module: str) -> Iterator[str]:
    """Some of the names are not modules, but their members."""
    parts = module.split(".")
    path = folder.joinpath(*parts, "__init__.py")
    if not path.is_file():
        path = folder.joinpath(*parts[:-1], f"{parts.pop()}.py")

    for node in statements_in(path):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = parts[: len(parts) + 1 - node.level] if node.level else []
            source = ".".join([*base, node.module] if node.module else base)
            yield source
            yield from (f"{source}.{alias.name}" for alias in node.names)


def statements_in(path: Path) -> list[ast.stmt]:
    """The Python of this machine can be too old for the file."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return ast.parse(path.read_bytes()).body
    except (OSError, SyntaxError, ValueError, RecursionError):
        return []
