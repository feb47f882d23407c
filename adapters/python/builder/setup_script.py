"""Decides from the text of setup.py whether it only copies files, so that nobody has to run it."""

import ast
import re
import warnings

from . import setup_needs

# Arguments with which a build compiles or converts something.
COMPILING = {"cffi_modules", "distclass", "ext_modules", "libraries", "rust_extensions"}
CONVERTING = {"extra_path", "use_2to3"}
# Commands that take part in an installation. Others, such as `test` and `upload`, do not matter.
INSTALLING = re.compile(r"build.*|install.*|bdist_wheel")
# The archive lists what these arguments were on the machine of the author.
RECORDED = ("install_requires", "extras_require", "packages", "py_modules")
MACHINE = re.compile(r"version_info|hexversion|python_version|python_implementation|platform|PY[23]\w*")


class Unsure(Exception):
    """Only the build script can tell what the package installs. The text says why."""

    def is_native(self) -> bool:
        """Returns whether the script would only produce code for Linux."""
        return "native code" in str(self)


class Script:
    def __init__(self, source: bytes) -> None:
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                self.nodes = list(ast.walk(ast.parse(source)))
        except (SyntaxError, ValueError, RecursionError, MemoryError):
            raise Unsure("its setup.py is not valid Python 3") from None

        # Every value that may reach `setup()` under a name. None stands for one that is stored in a dictionary.
        self.values: dict[str, list[ast.expr | None]] = {}
        for node in self.nodes:
            if isinstance(node, ast.keyword) and node.arg:
                self.values.setdefault(node.arg, []).append(node.value)
            elif isinstance(node, ast.Dict):
                for key, value in zip(node.keys, node.values, strict=True):
                    if isinstance(key, ast.Constant):
                        self.values.setdefault(str(key.value), []).append(value)
            elif isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Constant):
                self.values.setdefault(str(node.slice.value), []).append(None)

    def check_extensions(self) -> None:
        if any(self.is_set(name) for name in COMPILING):
            raise Unsure("its setup.py compiles native code")

        for value in self.values.get("cmdclass", []):
            keys = value.keys if isinstance(value, ast.Dict) else [None]
            if not all(isinstance(key, ast.Constant) and not INSTALLING.fullmatch(str(key.value)) for key in keys):
                raise Unsure("its setup.py has build steps of its own")

    def check_files(self, recorded: set[str] | None = None) -> None:
        """`recorded` has the names of the dependencies that the archive lists without a condition."""
        for name in sorted(CONVERTING):
            if self.is_set(name):
                raise Unsure(f"its setup.py uses {name}")

        for name in RECORDED if self.looks_at_machine() else ():
            values = self.values.get(name, [])
            if name == setup_needs.KEY and recorded is not None and setup_needs.possible(self.nodes[0]) == recorded:
                continue
            if len(values) > 1 or not all(map(is_fixed, values)):
                raise Unsure(f"its setup.py may choose {name} by the version of Python or the system")

    def literal(self, name: str) -> object:
        """Returns None if the argument is absent."""
        values = self.values.get(name, [])
        if len(values) > 1 or (values and not is_literal(values[0])):
            raise Unsure(f"its setup.py computes {name}")
        return ast.literal_eval(values[0]) if values and values[0] else None

    def is_set(self, name: str) -> bool:
        values = self.values.get(name, [])
        return any(value is None or not is_literal(value) or ast.literal_eval(value) for value in values)

    def looks_at_machine(self) -> bool:
        for node in self.nodes:
            if isinstance(node, ast.Name) and MACHINE.fullmatch(node.id):
                return True
            if isinstance(node, ast.Attribute) and MACHINE.fullmatch(node.attr):
                return True
            if isinstance(node, ast.Attribute) and ast.unparse(node) in ("os.name", "sys.version"):
                return True
        return False


def is_literal(value: ast.expr | None) -> bool:
    try:
        ast.literal_eval(value or "?")
    except (ValueError, TypeError, SyntaxError):
        return False
    return True


def is_fixed(value: ast.expr | None) -> bool:
    if isinstance(value, ast.Call) and re.search(r"\bfind_(?:namespace_)?packages$", ast.unparse(value.func)):
        return all(map(is_literal, [*value.args, *(keyword.value for keyword in value.keywords)]))
    return is_literal(value)
