"""Compiles libcrypto, the part of OpenSSL that has no TLS, with OpenSSL's own build scripts."""

import io
import os
import shlex
import zipfile
from pathlib import Path

from . import cargo, compiler, tools
from .compiler import Compiler
from .errors import progress
from .installer import Installer, shortened
from .releases import Refusal

VERSION = "4.1.1"
# The makers publish nothing in a registry. The Rust project for OpenSSL has their releases in this crate.
CRATE = ("openssl-src", "400.1.1", "3d7dbf75536463b8819db223632b7feac23407bdb4297487b19973883726e4de")

# WASI lacks these, or cryptography does not call them. All algorithms stay.
LEFT_OUT = """
    apps asm async autoload-config cmp cms ct docs dso http makedepend module posix-io quic secure-memory shared sock
    srp stdio tests threads ts ui-console
"""
OPTIONS = (
    "linux-generic32",
    "--with-rand-seed=getrandom",
    *(f"no-{name}" for name in LEFT_OUT.split()),
    # WebAssembly has no instructions for AES. The default code has tables, whose timing can reveal the key.
    "-DOPENSSL_AES_CONST_TIME",
    "-D_WASI_EMULATED_GETPID",
    "-D_WASI_EMULATED_SIGNAL",
    "-fvisibility=hidden",
    "-O2",
    "CC=../cc",
    "AR=../ar",
    "RANLIB=true",
)


def library(installer: Installer) -> bytes:
    """Returns an archive for `unpack`."""
    return compiler.cached(installer, f"OpenSSL {VERSION}", repr([CRATE, OPTIONS]), make)


def unpack(tool: Compiler, archive: bytes) -> Path:
    """Returns a new folder with `include` and `lib/libcrypto.a`."""
    with zipfile.ZipFile(io.BytesIO(archive)) as files:
        files.extractall(tool.folder / "openssl")
    return tool.folder / "openssl"


def make(tool: Compiler) -> bytes:
    progress("This takes minutes, and runs the build scripts of OpenSSL, which is pinned by hash")
    source = (cargo.source_of(tool.folder, *CRATE) / "openssl").rename(tool.folder / "openssl")
    write_commands(tool)
    run(source, "perl", "Configure", *OPTIONS)
    for goal in ("build_generated", "libcrypto.a"):
        run(source, "make", f"-j{os.cpu_count() or 1}", goal)

    with zipfile.ZipFile(result := io.BytesIO(), "w") as archive:
        archive.write(source / "libcrypto.a", "lib/libcrypto.a")
        for path in sorted(source.glob("include/openssl/*.h")):
            archive.writestr(path.relative_to(source).as_posix(), path.read_bytes())
    return result.getvalue()


def write_commands(tool: Compiler) -> None:
    """Writes `cc` and `ar`, for build scripts that expect one program each."""
    headers = [f"-isystem{tool.zig / 'lib' / name}" for name in compiler.HEADERS]
    for name, arguments in {"cc": ["clang", *compiler.FLAGS, *headers], "ar": ["ar"]}.items():
        (tool.folder / name).write_text(f'#!/bin/sh\nexec {shlex.join([str(tool.zig / "zig"), *arguments])} "$@"\n')
        (tool.folder / name).chmod(0o755)


def run(folder: Path, *command: str) -> None:
    # OpenSSL records the time of its build, unless this variable replaces it.
    env = tools.inherited("PATH", "TMPDIR", "PERL5LIB") | {"SOURCE_DATE_EPOCH": "1"}
    result = tools.run(command, env=env, cwd=folder)
    if result.returncode != 0:
        errors = [line for line in result.stderr.splitlines() if "error:" in line]
        reason = shortened(errors[0] if errors else " ".join(result.stderr.split()) or "no message")
        raise Refusal(f"needs OpenSSL, whose build has failed ({reason}): check that Perl has its standard modules")
