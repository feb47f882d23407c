"""Decides whether a project needs a new snapshot, and shares snapshots between projects with the same packages.

A snapshot consists of the component and of its library: the archive with the modules that are not preloaded.
"""

import contextlib
import hashlib
import json
import os
import shutil
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Literal

from . import consent, files, programs
from .errors import BuildError, progress
from .requirements import Requirements

ADAPTER = Path(__file__).resolve().parent.parent
# The library of `guests/kdf`. minicloud writes it beside the files of the adapter.
KDF = "kdf.wasm"
SCRIPTS = "scripts.json"
NOTES = "notes.json"
RESULTS = ("component.wasm", "library")
SHARED_SNAPSHOTS_MAX = 8

Goal = Literal["snapshot", "check"]


def update(requirements: Requirements, tools: Path, work: Path, goal: Goal) -> None:
    """Leaves the results in `work`. Unpinned versions stay as they are until the requirements change."""
    wit = Path(os.environ.get("MINICLOUD_WIT", "")) / "deps"
    if "MINICLOUD_WIT" not in os.environ or not wit.is_dir():
        raise BuildError("MINICLOUD_WIT must name a folder with the definitions of WASI: use minicloud build")

    inputs = [ADAPTER / name for name in ("builder", "guest", "wit")] + [wit]
    own = [path.read_bytes() for path in (ADAPTER / "tools.txt", *ADAPTER.glob(KDF))]
    base = digest([*own, *(part for folder in inputs for part in contents(folder))])
    wanted = digest([base.encode(), repr(requirements[1:]).encode(), consent.summary()])
    stamp = work / "requirements.digest"
    if files.has_content(stamp, wanted.encode()) and all(
        (work / name).is_file() for name in (*RESULTS, SCRIPTS, NOTES)
    ):
        return

    for path in (stamp, work / SCRIPTS, work / NOTES):
        path.unlink(missing_ok=True)
    stage = work / "stage"
    shutil.rmtree(stage, ignore_errors=True)
    stage.mkdir()
    try:
        with excluding(requirements.skipped, stage):
            provide(requirements, base if goal == "snapshot" else None, wit, tools, work)
    finally:
        shutil.rmtree(stage, ignore_errors=True)
    if goal == "snapshot":
        stamp.write_text(wanted)


@contextlib.contextmanager
def excluding(names: Iterable[str], stage: Path) -> Iterator[None]:
    """Makes every run of uv leave out these packages, whichever package requires them."""
    (stage / "excluded.txt").write_text("\n".join(names), encoding="utf-8")
    if names:
        # uv splits this variable at spaces, so it gets a URL.
        os.environ["UV_EXCLUDE"] = (stage / "excluded.txt").as_uri()
    try:
        yield
    finally:
        os.environ.pop("UV_EXCLUDE", None)


def provide(requirements: Requirements, base: str | None, wit: Path, tools: Path, work: Path) -> None:
    """Without `base`, the digest of the adapter, this only installs the packages."""
    # An edit needs none of these modules.
    from . import componentize, packages, postgres, wheels

    stage, shared = work / "stage", work.parent / "shared" / "python"
    (shared / "snapshots").mkdir(parents=True, exist_ok=True)
    progress("Installing the dependencies")
    goal: Goal = "snapshot" if base else "check"
    folder = wheels.install(postgres.with_wheels(requirements), tools, stage, shared / "wheels", goal)
    (work / SCRIPTS).write_text(json.dumps(programs.scripts_in(folder)))
    installed = packages.prepare(folder)
    (work / NOTES).write_text(json.dumps(packages.notes_about(installed)))
    postgres.adapt(folder)

    if base is None:
        packages.judge_without_snapshot(installed)
        return

    records = [path.read_bytes() for path in sorted(folder.glob("*.dist-info/RECORD"))]
    cached = shared / "snapshots" / digest([base.encode(), *records])
    with files.locked(shared / "lock"):
        if not all((cached / name).is_file() for name in RESULTS):
            progress("Preloading the dependencies; this is needed only when they change")
            made = componentize.run(installed, ADAPTER, wit, tools, stage)
            shutil.rmtree(cached, ignore_errors=True)
            shutil.move(made, cached)

        os.utime(cached)
        for name in RESULTS:
            files.link(cached / name, work / name)

        by_use = sorted(cached.parent.iterdir(), key=lambda path: path.stat().st_mtime_ns)
        for old in by_use[:-SHARED_SNAPSHOTS_MAX]:
            shutil.rmtree(old, ignore_errors=True)


def contents(folder: Path) -> Iterable[bytes]:
    for path in sorted(folder.rglob("*")):
        if path.suffix in (".py", ".wat", ".wit", ".c", ".h", ".keys", ".options", ".workers"):
            yield os.fsencode(path.relative_to(folder))
            yield path.read_bytes()


def digest(parts: Iterable[bytes]) -> str:
    hasher = hashlib.sha256()
    for part in parts:
        hasher.update(b"%d:" % len(part) + part)
    return hasher.hexdigest()[:32]
