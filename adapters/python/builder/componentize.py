"""Makes a snapshot with componentize-py, which imports `guest/minicloud_entry.py` inside WebAssembly.

That code sees three temporary folders, and neither the project nor the environment of this machine.
"""

import json
import shutil
import sys
from pathlib import Path

from . import annotations, packages, removed, tools
from .errors import BuildError, progress
from .snapshot import KDF

SCRIPT = "import sys; sys.path.insert(0, sys.argv.pop(1)); import componentize_py; componentize_py.script()"
TLS_PACKAGE = b"package wasi:tls@0.2.0-draft"
MESSAGE_LINES_MAX = 30
# What componentize-py says about more than 128 MiB of memory.
TOO_LARGE = "too much data is being copied"
# Every program of a project that has one of these imports it.
FRAMEWORKS = ("django", "fastapi", "flask", "pydantic", "sqlalchemy")


def run(installed: list[packages.Package], adapter: Path, wit: Path, folder: Path, stage: Path) -> Path:
    """Returns a folder with the results. `stage` must contain the folder `packages`."""
    for name in ("entry", "exchange", "result", "environment/lib/site-packages"):
        (stage / name).mkdir(parents=True)
    is_eager = annotations.has_old_reader(stage / "packages")
    stage_adapter(adapter / "guest", stage)
    stage_time_zones(folder, stage / "packages")
    removed.stage(folder, stage / "packages")
    stage_wit(adapter / "wit", wit, stage / "wit")

    command: list[str | Path] = [sys.executable, "-I", "-c", SCRIPT, folder, "--wit-path=wit", "--features=tls"]
    command += ["--world=minicloud:python/service", "componentize", "minicloud_entry", "--output=result/component.wasm"]
    command += [f"--python-path={name}" for name in ("entry", "packages", "exchange")]
    # Without a virtual environment, componentize-py adds the packages of this machine.
    env = tools.inherited("LD_LIBRARY_PATH", "TMPDIR") | {"VIRTUAL_ENV": str(stage / "environment")}
    while True:
        shutil.rmtree(stage / "exchange")
        (stage / "exchange").mkdir()
        plan = {"packages": [package._asdict() for package in installed], "has_eager_annotations": is_eager}
        (stage / "exchange/plan.json").write_text(json.dumps(plan))
        result = tools.run(command, env=env, cwd=stage)

        names = largest(installed, stage / "packages") if TOO_LARGE in result.stderr else []
        if not names:
            break
        progress(f"The snapshot is too large, so each instance imports these when it needs them: {', '.join(names)}")
        installed = [package._replace(modules=[]) if package.name in names else package for package in installed]

    if result.returncode != 0:
        packages.reject(installed)
        text = result.stderr.partition("AssertionError: ")[2] or result.stderr or f"exit status {result.returncode}"
        lines = [line for line in text.splitlines() if line.strip()]
        raise BuildError("cannot preload the dependencies:\n" + "\n".join(lines[:MESSAGE_LINES_MAX]))

    # The dependencies have had access to this folder, and a link would lead to a file of this machine.
    if any(path.is_symlink() for path in (stage / "exchange").iterdir()):
        raise BuildError("a dependency has changed the files of the build: remove it")
    packages.judge(installed, json.loads((stage / "exchange/report.json").read_bytes()))
    (stage / "exchange/library").rename(stage / "result/library")
    return stage / "result"


def largest(installed: list[packages.Package], folder: Path) -> list[str]:
    """Returns the largest preloaded packages, which together have half of the source that an image can load later."""
    sizes = {}
    # Only the preload shows whether a package works without its extensions.
    for package in installed:
        if package.modules and not package.extensions and package.name not in FRAMEWORKS:
            tops = [folder.joinpath(*module.split(".")) for module in package.modules]
            paths = [path for top in tops for path in (*top.rglob("*.py"), top.with_suffix(".py"))]
            sizes[package.name] = sum(path.stat().st_size for path in paths if path.is_file())

    names: list[str] = []
    for name in sorted(sizes, key=lambda name: -sizes[name]):
        names.append(name)
        if 2 * sum(sizes[other] for other in names) >= sum(sizes.values()):
            break
    return names


def stage_adapter(guest: Path, stage: Path) -> None:
    shutil.copyfile(guest / "minicloud_entry.py", stage / "entry/minicloud_entry.py")
    shutil.copyfile(guest.parent / KDF, stage / "entry/_kdf.abi3.so")
    # They are linked into the component, and need no copy in the library.
    (stage / "packages" / packages.EXTENSIONS).mkdir(exist_ok=True)
    (stage / "packages" / packages.EXTENSIONS).rename(stage / "entry/extensions")

    for name in ("hrana", "minicloud_runtime"):
        shutil.copytree(guest / name, stage / "packages" / name, dirs_exist_ok=True)


def stage_time_zones(folder: Path, target: Path) -> None:
    """Packages such as Django require `tzdata` only on Windows, because Linux has the zones in a folder."""
    if not (target / "tzdata").exists():
        shutil.copytree(folder / "tzdata", target / "tzdata", ignore=shutil.ignore_patterns("__pycache__"))


def stage_wit(own: Path, deps: Path, target: Path) -> None:
    shutil.copytree(deps, target / "deps", ignore=shutil.ignore_patterns("minicloud"))
    shutil.copyfile(own / "lifecycle.wit", target / "deps/adapter-lifecycle.wit")
    shutil.copyfile(own / "trust.wit", target / "deps/adapter-trust.wit")
    shutil.copyfile(own / "world.wit", target / "world.wit")
    if not any(TLS_PACKAGE in path.read_bytes() for path in deps.rglob("*.wit")):
        shutil.copyfile(own / "tls.wit", target / "deps/adapter-tls.wit")
