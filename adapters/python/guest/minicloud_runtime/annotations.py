"""Gives classes their `__annotations__` in the way of Python 3.13, for packages that were written for that.

Since Python 3.14, the body of a class leaves a function in its namespace instead of that dictionary. An older package,
such as Pydantic 1.10.13, then sees no fields, and raises no error. If the build finds such a package, each class is compiled
with statements that fill the dictionary. An annotation that cannot be evaluated yet becomes its text.
"""

import ast
import re
from collections.abc import Iterator

# Most modules have no such line, and need no syntax tree.
ANNOTATED = re.compile(rb"(?m)^[ \t]+[^\s:#]+[ \t]*:[ \t]*[^\s=#]|^\s*class\s.*:.*:")
STORE = "try: __annotations__[{name!r}] = 0\nexcept Exception: __annotations__[{name!r}] = {text!r}"

is_eager = False


def rewritten(source: bytes, path: str) -> bytes | ast.Module:
    if b"class" not in source or not ANNOTATED.search(source):
        return source

    tree = ast.parse(source, path)
    futures = (node for node in tree.body if isinstance(node, ast.ImportFrom) and node.module == "__future__")
    if any(alias.name == "annotations" for node in futures for alias in node.names):
        return tree

    for block in blocks_in(tree, enters_scopes=True):
        for node in block:
            if isinstance(node, ast.ClassDef):
                add_statements(node)
    return tree


def add_statements(owner: ast.ClassDef) -> None:
    has_fields = False
    for block in list(blocks_in(owner, enters_scopes=False)):
        for index, node in reversed(list(enumerate(block))):
            if isinstance(node, ast.AnnAssign) and node.simple and isinstance(node.target, ast.Name):
                block.insert(index + 1, store(mangled(node.target.id, owner.name), node))
                has_fields = True

    if has_fields:
        start = 0 if ast.get_docstring(owner) is None else 1
        owner.body.insert(start, statement("__annotations__ = {}", owner))


def store(name: str, field: ast.AnnAssign) -> ast.stmt:
    attempt = statement(STORE.format(name=name, text=ast.unparse(field.annotation)), field)
    vars(attempt)["body"][0].value = field.annotation
    return attempt


def statement(text: str, place: ast.stmt) -> ast.stmt:
    parsed = ast.parse(text).body[0]
    for node in ast.walk(parsed):
        ast.copy_location(node, place)
    return parsed


def mangled(name: str, owner: str) -> str:
    is_private = name.startswith("__") and not name.endswith("__") and owner.strip("_")
    return f"_{owner.lstrip('_')}{name}" if is_private else name


def blocks_in(node: ast.AST, *, enters_scopes: bool) -> Iterator[list[ast.stmt]]:
    for name in ("body", "orelse", "finalbody", "handlers", "cases"):
        if block := getattr(node, name, None):
            yield block
            for child in block:
                if enters_scopes or not isinstance(child, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
                    yield from blocks_in(child, enters_scopes=enters_scopes)
