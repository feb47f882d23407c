"""Compiles the extension of cryptography from the makers' source, with the Rust toolchain of this machine.

The source stays as it is, except that its bindings for cffi are not built. `guest/c/cryptography.c` takes their place,
and also connects OpenSSL to the random numbers of the node. The modules in Python are those of the wheel for Linux.
"""

import shutil
from pathlib import Path

from . import cargo, compiler, download, openssl, releases
from .compiler import Compiler
from .errors import progress
from .extensions import GUEST, add_extension, add_file
from .installer import Installer
from .releases import Refusal
from .requirements import Requirements
from .tools import GUEST_VERSION

# The hashes of the source archives, whose Cargo.lock has those of all crates. The oldest version comes first.
# A release needs the OpenSSL of its wheels. With 4.1, 50.0.2 raises ValueError instead of InvalidTag.
ARCHIVES = {"51.0.1": "1f763c5bcb70bd3edcf94ba085ea576de3e1f8ca77703b7c06838a67762d7483"}
VERSIONS = tuple(ARCHIVES)
NOTE = f"has OpenSSL {openssl.VERSION} in WebAssembly, without the bindings for pyOpenSSL"

# Cargo links its build scripts with `cc`.
PROGRAMS = {"cc": "a C compiler", "make": "make", "perl": "Perl"}
INTERPRETER = f"""implementation=CPython
version={GUEST_VERSION[0]}.{GUEST_VERSION[1]}
shared=true
abi3=true
pointer_width=32
suppress_build_script_link_lines=true
"""
LINKING = ("--no-export-dynamic", "--export=PyInit__rust", "--wrap=EVP_RAND_generate")


def supply(installer: Installer, requirements: Requirements, version: str, info: Path) -> None:
    steps = [f"install {title}" for name, title in PROGRAMS.items() if not shutil.which(name)] + cargo.lacking()
    if steps:
        raise Refusal(f"must be compiled for WebAssembly on this machine: {', and '.join(steps)}")
    libcrypto = openssl.library(installer)

    def make(tool: Compiler) -> bytes:
        progress("This takes minutes, and runs the build scripts of its crates, which are pinned by hash")
        archive = releases.pinned(installer, "cryptography", version, ARCHIVES[version])
        openssl.write_commands(tool)
        openssl.unpack(tool, libcrypto)
        return link(tool, compile_rust(tool, archive))

    key = repr([openssl.CRATE, openssl.OPTIONS, Path(__file__).read_bytes()])
    extension = compiler.cached(installer, f"cryptography {version}", key, make)
    add_extension(info, "cryptography.hazmat.bindings._rust", extension)
    add_file(info, "cryptography/hazmat/bindings/_openssl.py", (GUEST / "ports/cryptography.py").read_bytes())


def compile_rust(tool: Compiler, archive: bytes) -> str:
    """Returns the static library."""
    source = tool.folder / "cryptography"
    for name, data in download.members(archive).items():
        if data is not None and name != "src/rust/cryptography-cffi/build.rs":
            (source / name).parent.mkdir(parents=True, exist_ok=True)
            (source / name).write_bytes(data)
    (tool.folder / "interpreter.txt").write_text(INTERPRETER)

    # Messages of panics have the paths of the sources.
    folders = {cargo.home(): "cargo", tool.folder: "."}
    cargo.run(
        source,
        *("rustc", "--locked", "--release", "--package=cryptography-rust", "--crate-type=staticlib"),
        *(f"--target={cargo.TARGET}", "--target-dir=target"),
        CARGO_ENCODED_RUSTFLAGS="\x1f".join(f"--remap-path-prefix={old}={new}" for old, new in folders.items()),
        # The algorithms are in OpenSSL. Less code around them shortens the start of a task.
        CARGO_PROFILE_RELEASE_OPT_LEVEL="s",
        TARGET_CC=str(tool.folder / "cc"),
        OPENSSL_DIR=str(tool.folder / "openssl"),
        OPENSSL_LIBS="",
        OPENSSL_STATIC="1",
        PYO3_CONFIG_FILE=str(tool.folder / "interpreter.txt"),
    )
    return f"cryptography/target/{cargo.TARGET}/release/libcryptography_rust.a"


def link(tool: Compiler, library: str) -> bytes:
    objects = tool.compile([tool.folder / "adapter/cryptography.c"], "-Iopenssl/include", "-fvisibility=hidden")
    return tool.link([*objects, library, "openssl/lib/libcrypto.a"], *LINKING)
