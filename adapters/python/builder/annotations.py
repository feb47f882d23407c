"""Finds packages that would see no annotations in a class of Python 3.14. See `minicloud_runtime/annotations.py`."""

import re
from pathlib import Path

# It takes them from the namespace of a class, as in `namespace.get("__annotations__", {})`.
READER = re.compile(
    rb"""(?:\.get\(|\.pop\(|\.setdefault\(|\[)\s*["']__annotations__["']|["']__annotations__["'] in\b"""
)
# Only a package that knows Python 3.14 names this module.
KNOWLEDGE = b"annotationlib"


def has_old_reader(folder: Path) -> bool:
    for top in folder.iterdir():
        paths = [top] if top.suffix == ".py" else list(top.rglob("*.py"))
        sources = [path.read_bytes() for path in paths if path.is_file()]
        has_reader = any(b"__annotations__" in source and READER.search(source) for source in sources)
        if has_reader and not any(KNOWLEDGE in source for source in sources):
            return True
    return False
