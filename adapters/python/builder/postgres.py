"""Makes psycopg and psycopg2 use `guest/minicloud_postgres` in place of libpq and of their native extensions."""

import re
import shutil
from pathlib import Path

from .errors import BuildError, progress
from .requirements import Requirements

GUEST = Path(__file__).resolve().parent.parent / "guest/minicloud_postgres"
# The releases whose interface to the native part is known: the first one, and the first one that is too new.
RELEASES = {"psycopg": ((3, 1), (4, 0)), "psycopg2": ((2, 8), (3, 0))}

NAME_END = r"(?![\w.-])(?!\s*@)"
ACCELERATOR = re.compile(rf"psycopg[-_.](?:c|binary){NAME_END}", re.IGNORECASE)
EXTRAS = re.compile(r"^(psycopg\s*)\[([^\]]*)\]", re.IGNORECASE)
SOURCE_ONLY = re.compile(rf"^psycopg2{NAME_END}", re.IGNORECASE)
HASH = re.compile(r"\s+--hash[\s=]+\S+")

PQ = '''"""Written by minicloud."""
from minicloud_postgres.pq import *
'''
EXTENSION = '''"""Written by minicloud."""
from minicloud_postgres.extension import *
__version__ = "{version} (dt dec pq3 ext lo64)"
'''


def with_wheels(requirements: Requirements) -> Requirements:
    """Asks for the same Python files, from the distributions that have wheels."""
    if any(SOURCE_ONLY.match(line) and HASH.search(line) for line in requirements.lines):
        progress(
            "warning: psycopg2 comes from psycopg2-binary, for which its hashes do not count: require that instead"
        )

    lines, constraints = (
        [rewritten(line) for line in part if not ACCELERATOR.match(line)]
        for part in (requirements.lines, requirements.constraints)
    )
    return requirements._replace(lines=lines, constraints=constraints)


def rewritten(line: str) -> str:
    if SOURCE_ONLY.match(line):
        return SOURCE_ONLY.sub("psycopg2-binary", HASH.sub("", line))
    if match := EXTRAS.match(line):
        extras = [extra for extra in re.findall(r"[\w.-]+", match[2]) if extra.lower() not in ("c", "binary")]
        return match[1] + (f"[{','.join(extras)}]" if extras else "") + line[match.end() :]
    return line


def adapt(folder: Path) -> None:
    """Changes the drivers among the installed packages. Without a driver, it adds nothing."""
    parts = []
    if version_of(folder, "psycopg"):
        parts.append("pq")
        (folder / "psycopg/pq/pq_ctypes.py").write_text(PQ, encoding="utf-8")
        # WASI has no ctypes. Only the search for libpq uses it.
        search = folder / "psycopg/pq/misc.py"
        search.write_bytes(search.read_bytes().replace(b"\nimport ctypes.util\n", b"\n\n"))

    if version := version_of(folder, "psycopg2"):
        parts.append("extension")
        if version.startswith("2.8"):
            progress(f"warning: psycopg2 {version} behaves as 2.9 does: 'with connection' always begins a transaction")
        (folder / "psycopg2/_psycopg.py").write_text(EXTENSION.format(version=version), encoding="utf-8")

    for part in (".", "wire", *parts) if parts else ():
        (folder / GUEST.name / part).mkdir(exist_ok=True)
        for path in (GUEST / part).glob("*.py"):
            shutil.copyfile(path, folder / GUEST.name / part / path.name)


def version_of(folder: Path, name: str) -> str | None:
    infos = sorted([*folder.glob(f"{name}-*.dist-info"), *folder.glob(f"{name}_binary-*.dist-info")])
    if not infos or not (folder / name / "__init__.py").is_file():
        return None

    version = infos[-1].name.removesuffix(".dist-info").rpartition("-")[2]
    first, limit = RELEASES[name]
    if not first <= tuple(map(int, re.findall(r"\d+", version)[:2])) < limit:
        raise BuildError(f"{name} {version} is not supported: require '{name}>={first[0]}.{first[1]},<{limit[0]}'")
    return version
