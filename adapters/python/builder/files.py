"""Keeps the folder that becomes `/app` up to date, and touches only what has changed."""

import contextlib
import fcntl
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

# An instance finds these in the folder that `guest/minicloud_runtime/programs/installed.py` names.
SETTINGS = "__minicloud__/application.json"
LIBRARY = "__minicloud__/library"


def changed(sources: dict[str, Path], folder: Path) -> dict[str, bytes]:
    """Returns the content of the files that differ from their copies. Times would miss an edit during a build."""
    contents = ((name, path.read_bytes()) for name, path in sources.items())
    return {name: data for name, data in contents if not has_content(folder / name, data)}


def update(folder: Path, sources: dict[str, Path], contents: dict[str, bytes], settings: str, library: Path) -> None:
    wanted = {*sources, SETTINGS, LIBRARY}
    for parent, _, names in os.walk(folder, topdown=False):
        for name in names:
            if Path(parent, name).relative_to(folder).as_posix() not in wanted:
                Path(parent, name).unlink()
        if not os.listdir(parent):
            os.rmdir(parent)

    if not has_content(folder / SETTINGS, settings.encode()):
        contents = {**contents, SETTINGS: settings.encode()}
    for name, data in contents.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    link(library, folder / LIBRARY)


def has_content(path: Path, data: bytes) -> bool:
    return path.is_file() and path.stat().st_size == len(data) and path.read_bytes() == data


def link(source: Path, target: Path) -> None:
    """Makes `target` a hard link to `source`, or a copy where the file system has no links."""
    if target.exists():
        old, new = target.stat(), source.stat()
        if os.path.samestat(old, new) or (old.st_size, old.st_mtime_ns) == (new.st_size, new.st_mtime_ns):
            return

    temporary = target.with_name(target.name + ".new")
    temporary.unlink(missing_ok=True)
    try:
        os.link(source, temporary)
    except OSError:
        shutil.copy2(source, temporary)
    temporary.replace(target)


@contextlib.contextmanager
def locked(path: Path) -> Iterator[None]:
    """Waits for another build that uses the same files. The time limits of its tools also limit this wait."""
    with open(path, "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield
