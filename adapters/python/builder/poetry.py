"""Translates the table [tool.poetry.dependencies] into requirements."""

import re
from typing import Any

from .errors import BuildError

CONSTRAINT = re.compile(r"(?:[<>=!~^]+\s*)?[^\s,<>=!~^]+")


def requirements(name: str, value: Any) -> list[str]:
    """A list has a version for each platform or version of Python."""
    if isinstance(value, list):
        return [line for item in value for line in requirements(name, item)]

    table = value if isinstance(value, dict) else {"version": value}
    version, extras = table.get("version"), table.get("extras", [])
    if table.get("optional"):
        return []
    if isinstance(table.get("path"), str) and isinstance(extras, list):
        return [f"{name}[{','.join(map(str, extras))}] @ file:{table['path']}"]
    url = url_of(table)
    if not (url or isinstance(version, str) and "|" not in version) or "source" in table or type(extras) is not list:
        raise BuildError(f"cannot read the dependency {name} in [tool.poetry]: export it to requirements.txt")

    line = name + (f"[{','.join(map(str, extras))}]" if extras else "")
    line += f" @ {url}" if url else ",".join(ranges(str(version)))
    markers = [table.get("markers"), platform_marker(table.get("platform")), python_marker(table.get("python"))]
    marker = " and ".join(f"({marker})" for marker in markers if marker)
    return [f"{line} ; {marker}" if marker else line]


def url_of(table: object) -> str | None:
    """Reads a dependency from Git or a URL. [tool.uv.sources] has the same keys."""
    if not isinstance(table, dict) or not isinstance(table.get("git", table.get("url")), str) or "marker" in table:
        return None
    revision = next((f"@{table[key]}" for key in ("rev", "tag", "branch") if key in table), "")
    url = f"git+{table['git']}{revision}" if "git" in table else table["url"]
    return url + (f"#subdirectory={table['subdirectory']}" if "subdirectory" in table else "")


def ranges(text: str) -> list[str]:
    parts = ("".join(part.split()) for part in CONSTRAINT.findall(text))
    return [bound for part in parts if part != "*" for bound in bounds(part)]


def bounds(text: str) -> list[str]:
    match = re.fullmatch(r"([\^~])((\d+(?:\.\d+)*).*)", text)
    if not match:
        return [re.sub(r"^=?(?=\d)", "==", text)]

    # `^` keeps the first number that is not zero, and `~` keeps the first two.
    numbers = [int(number) for number in match[3].split(".")]
    last = len(numbers) - 1
    kept = next((index for index, number in enumerate(numbers) if number), last) if match[1] == "^" else min(1, last)
    return [f">={match[2]}", f"<{'.'.join(map(str, [*numbers[:kept], numbers[kept] + 1]))}"]


def python_marker(constraint: Any) -> str:
    def comparison(bound: str) -> str:
        version = bound.lstrip("<>=!~")
        variable = "python_full_version" if version.count(".") > 1 else "python_version"
        return f"{variable} {bound.removesuffix(version)} '{version}'"

    return any_of([list(map(comparison, ranges(choice))) for choice in choices(constraint)])


def platform_marker(constraint: Any) -> str:
    def comparison(part: str) -> str:
        return f"sys_platform {'!=' if part.startswith('!=') else '=='} '{part.lstrip('!= ')}'"

    found = (CONSTRAINT.findall(choice) for choice in choices(constraint))
    return any_of([[comparison(part) for part in parts if part != "*"] for parts in found])


def choices(constraint: Any) -> list[str]:
    return [] if constraint is None else re.split(r"\|\|?", str(constraint))


def any_of(alternatives: list[list[str]]) -> str:
    """An alternative without conditions always holds."""
    return " or ".join(" and ".join(conditions) for conditions in alternatives) if all(alternatives) else ""
