"""Runs the Rust toolchain of this machine, for packages that the build compiles from their source."""

import json
import os
import re
import shutil
from pathlib import Path

from . import tools
from .installer import shortened
from .releases import Refusal

TARGET = "wasm32-wasip2"
# The standard library of older releases reaches WASI in other ways, which no test has covered.
VERSION_MIN = (1, 95)
# Build scripts inherit only what finds the toolchain and the registry, and so no arguments of the build.
VARIABLES = re.compile(
    r"PATH|HOME|TMPDIR|SDKROOT|DEVELOPER_DIR|SSL_CERT_\w+|(?i:(?:https?|all|no)_proxy)"
    r"|RUSTUP_\w+|CARGO_(?:HOME|BUILD_JOBS|(?:HTTP|NET|REGISTRY|REGISTRIES)_\w+)"
)


def lacking() -> list[str]:
    """Returns what the user must do before `run` can compile."""
    if not (shutil.which("cargo") and shutil.which("rustc")):
        return ["install Rust with rustup", f"run 'rustup target add {TARGET}'"]

    # In the folder of a project, rustup could choose another toolchain than in that of the compilation.
    version, library = (
        tools.run(["rustc", *arguments], env=environment(), cwd=Path("/")).stdout.strip()
        for arguments in (["--version"], ["--print=target-libdir", f"--target={TARGET}"])
    )
    steps = []
    if tuple(map(int, re.findall(r"\d+", version)[:2])) < VERSION_MIN:
        steps.append(f"update Rust to {VERSION_MIN[0]}.{VERSION_MIN[1]} or later with 'rustup update'")
    if not library or not Path(library).is_dir():
        steps.append(f"run 'rustup target add {TARGET}'")
    return steps


def source_of(folder: Path, name: str, version: str, sha256: str) -> Path:
    """Returns a new folder inside `folder` with the files of a crate. None of its code runs."""
    (folder / "fetch").mkdir()
    package = '[package]\nname = "fetch"\nedition = "2021"\n[lib]\npath = "none.rs"\n[workspace]\n'
    (folder / "fetch/Cargo.toml").write_text(f'{package}[dependencies]\n{name} = "={version}"\n')
    run(folder / "fetch", "vendor", "--respect-source-config", "crates")

    # Cargo has compared the download with this hash.
    crate = folder / "fetch/crates" / name
    if json.loads((crate / ".cargo-checksum.json").read_bytes())["package"] != sha256:
        raise Refusal(f"needs the crate {name} {version}, which does not have the expected hash: check the registry")
    return crate


def run(folder: Path, *arguments: str, **variables: str) -> None:
    result = tools.run(["cargo", "--quiet", "--color=never", *arguments], env=environment() | variables, cwd=folder)
    if result.returncode != 0:
        text = " ".join(result.stderr[max(result.stderr.find("error"), 0) :].split()) or "no message"
        raise Refusal(f"cannot be compiled for WebAssembly ({shortened(text)}): check Cargo and its registry")


def environment() -> dict[str, str]:
    return tools.inherited(*filter(VARIABLES.fullmatch, os.environ))


def home() -> Path:
    return Path(os.environ.get("CARGO_HOME") or Path.home() / ".cargo")
