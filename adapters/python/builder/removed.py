"""Supplies the modules that Python 3.12 and 3.13 have removed, from the `standard-*` packages of tools.txt.

It also supplies polib, which takes the place of the program `msgfmt`.
"""

import shutil
from pathlib import Path


def stage(tools: Path, target: Path) -> None:
    if (target / "django").is_dir() and not (target / "polib.py").exists():
        shutil.copyfile(tools / "polib.py", target / "polib.py")

    for info in tools.glob("standard_*.dist-info"):
        name = info.name.removeprefix("standard_").partition("-")[0]
        # A dependency can bring its own copy.
        if not (target / name).exists() and not (target / f"{name}.py").exists():
            shutil.copytree(tools / name, target / name, ignore=shutil.ignore_patterns("__pycache__", "tests", "*.exe"))
