"""Supplies the functions and classes that Python has removed since 3.9, because projects pin packages that use them.

`dir` does not list these names. `builder/removed.py` supplies whole modules.
"""

import ast
import asyncio
import collections
import configparser
import copy
import copyreg
import importlib.metadata
import importlib.util
import inspect
import pkgutil
import sqlite3
import sys
from collections import abc
from importlib.machinery import ModuleSpec
from types import EllipsisType, ModuleType, NoneType
from typing import Any, NamedTuple

# The classes of `ast` that have become `Constant`, with the types of their values.
CONSTANTS = {
    "Bytes": (bytes,),
    "Ellipsis": (EllipsisType,),
    "NameConstant": (bool, NoneType),
    "Num": (int, float, complex),
    "Str": (str,),
}


class ArgSpec(NamedTuple):
    args: list[str]
    varargs: str | None
    keywords: str | None
    defaults: tuple[Any, ...] | None


class ConstantKind(type):
    def __call__(cls, *values: Any, **fields: Any) -> ast.Constant:
        named = [fields.pop(name) for name in ("s", "n", "value") if name in fields]
        return ast.Constant([*values, *named, ...][0], **fields)

    def __instancecheck__(cls, node: object) -> bool:
        return isinstance(node, ast.Constant) and type(node.value) in CONSTANTS[cls.__name__]


class OldFinders:
    """Asks the finders that have only `find_module`, such as that of six before 1.16."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        finders: list[Any] = [finder for finder in sys.meta_path if not hasattr(finder, "find_spec")]
        for finder in finders:
            if loader := finder.find_module(name, path):
                return importlib.util.spec_from_loader(name, loader)
        return None


def install() -> None:
    restore(collections, **{name: getattr(abc, name) for name in abc.__all__})
    restore(configparser, SafeConfigParser=configparser.ConfigParser)
    restore(inspect, ArgSpec=ArgSpec, getargspec=getargspec, formatargspec=formatargspec)
    restore(pkgutil, get_loader=get_loader, find_loader=get_loader, ImpImporter=type("ImpImporter", (), {}))
    for module in (sqlite3, sqlite3.dbapi2):
        restore(module, version="2.6.0", version_info=(2, 6, 0))
    restore(ast, **{name: ConstantKind(name, (), {}) for name in CONSTANTS})

    value = property(lambda node: node.value, lambda node, new: setattr(node, "value", new))
    for owner, name, member in [
        (ast.Constant, "s", value),
        (ast.Constant, "n", value),
        (ast.NodeVisitor, "visit_Constant", visit_constant),
        (configparser.RawConfigParser, "readfp", configparser.RawConfigParser.read_file),
        (importlib.metadata.EntryPoints, "get", entry_points_of),
        (vars(asyncio.events)["_BaseDefaultEventLoopPolicy"], "get_event_loop", get_event_loop),
    ]:
        setattr(owner, name, member)
    sys.meta_path.append(OldFinders())

    # Before 3.14, `copy(super())` copies the object and not the proxy. The templates of Django before 5.2 rely on that.
    vars(copy)["_copy_atomic_types"] -= {super}
    copyreg.dispatch_table.pop(super, None)


def restore(module: ModuleType, **members: object) -> None:
    original = vars(module).get("__getattr__")

    def find(name: str) -> object:
        if name in members:
            return members[name]
        if original:
            return original(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}", name=name, obj=module)

    vars(module)["__getattr__"] = find


def getargspec(function: Any) -> ArgSpec:
    found = inspect.getfullargspec(function)
    if found.kwonlyargs:
        raise ValueError("the function has keyword-only parameters: use inspect.signature")
    return ArgSpec(found.args, found.varargs, found.varkw, found.defaults)


def formatargspec(*fields: Any, formatvalue: Any = lambda value: f"={value!r}") -> str:
    """Takes the fields of `ArgSpec` or `FullArgSpec`, and leaves out annotations."""
    names, star, stars, defaults, keywords, keyword_defaults = [*fields, *[()] * 5][:6]
    values = dict(zip(reversed(names), reversed(defaults or ()), strict=False)) | dict(keyword_defaults or {})
    names = [*names, *([f"*{star or ''}"] if star or keywords else []), *(keywords or ())]
    parts = [name + (formatvalue(values[name]) if name in values else "") for name in names]
    return f"({', '.join([*parts, f'**{stars}'] if stars else parts)})"


def get_loader(wanted: ModuleType | str) -> object:
    module = sys.modules.get(wanted) if isinstance(wanted, str) else wanted
    if module is not None:
        return getattr(module, "__loader__", None)
    spec = importlib.util.find_spec(str(wanted))
    return spec and spec.loader


def entry_points_of(points: importlib.metadata.EntryPoints, group: str, default: object = None) -> object:
    """Before 3.12, `entry_points()` was a dictionary of groups. Celery before 5.3 relies on that."""
    return points.select(group=group) or default


def visit_constant(visitor: ast.NodeVisitor, node: ast.Constant) -> Any:
    kind = next((name for name, types in CONSTANTS.items() if type(node.value) in types), None)
    return getattr(visitor, f"visit_{kind}", visitor.generic_visit)(node)


def get_event_loop(policy: Any) -> Any:
    """Creates the loop on first use, as Python did before 3.14."""
    if policy._local._loop is None:
        policy.set_event_loop(policy.new_event_loop())
    return policy._local._loop
