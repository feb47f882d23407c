"""Finds the dependencies that a setup.py can choose on the Python of the component, if it builds their list plainly."""

import ast
import operator
import re
import sys
from collections.abc import Iterator
from typing import Any

from .native import normalized
from .tools import GUEST_VERSION

KEY = "install_requires"
FACTS: dict[str, object] = {
    "sys.version_info": GUEST_VERSION,
    "sys.version_info[:2]": GUEST_VERSION,
    "sys.version_info[0]": 3,
}
FACTS |= {"sys.version_info.major": 3, "sys.platform": "linux", "os.name": "posix"}
OPERATORS = {ast.Lt: operator.lt, ast.LtE: operator.le, ast.Gt: operator.gt, ast.GtE: operator.ge, ast.Eq: operator.eq}


def possible(tree: ast.AST) -> set[str] | None:
    """Returns the names in all branches that may run, or None if the script computes one."""
    nodes = list(reachable(tree))
    values = [node.value for node in nodes if isinstance(node, ast.keyword) and node.arg == KEY]
    values += [node.value for node in nodes if isinstance(node, ast.Assign) and KEY in keys_of(node.targets[0])]
    if sum(isinstance(node, ast.Constant | ast.keyword) and is_key(node) for node in nodes) != len(values):
        return None

    for variable in {value.id for value in values if isinstance(value, ast.Name)}:
        changes = [change for node in nodes if (change := change_of(variable, node))]
        passed = [value for value in values if isinstance(value, ast.Name) and value.id == variable]
        if sum(isinstance(node, ast.Name) and node.id == variable for node in nodes) != len(changes) + len(passed):
            return None
        values = [value for value in values if value not in passed] + changes
        if not changes:
            return None

    items = [item for value in values for item in (value.elts if isinstance(value, ast.List | ast.Tuple) else [value])]
    texts = [item.value for item in items if isinstance(item, ast.Constant) and isinstance(item.value, str)]
    return names_in(texts) if len(texts) == len(items) else None


def names_in(lines: list[str]) -> set[str]:
    """Leaves out backports such as argparse."""
    names = re.findall(r"^\s*(\w[\w.-]*)", "\n".join(lines), re.MULTILINE)
    return {normalized(name) for name in names if name not in sys.stdlib_module_names}


def is_key(node: ast.Constant | ast.keyword) -> bool:
    return (node.arg if isinstance(node, ast.keyword) else node.value) == KEY


def keys_of(target: ast.expr) -> list[object]:
    return [target.slice.value] if isinstance(target, ast.Subscript) and isinstance(target.slice, ast.Constant) else []


def change_of(variable: str, node: ast.AST) -> ast.expr | None:
    """Returns what the node assigns or adds to the variable."""
    if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == variable:
        return node.value
    if isinstance(node, ast.AugAssign) and ast.unparse(node.target) == variable:
        return node.value
    is_call = isinstance(node, ast.Call) and ast.unparse(node.func) in (f"{variable}.append", f"{variable}.extend")
    return node.args[0] if is_call and isinstance(node, ast.Call) and node.args else None


def reachable(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    children: list[Any] = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.If) and (is_taken := outcome(node.test)) is not None:
        children = node.body if is_taken else node.orelse
    for child in children:
        yield from reachable(child)


def outcome(test: ast.expr) -> bool | None:
    if not isinstance(test, ast.Compare) or len(test.ops) > 1:
        return None
    try:
        compare: Any = OPERATORS[type(test.ops[0])]
        return bool(compare(FACTS[ast.unparse(test.left)], ast.literal_eval(test.comparators[0])))
    except (KeyError, TypeError, ValueError):
        return None
