"""Compiles C into a shared library for the component. The compiler is that of Zig, installed when first needed."""

import hashlib
import os
import shutil
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import download, files, tools
from .errors import BuildError, progress
from .extensions import GUEST
from .installer import Installer, shortened
from .releases import Refusal

ZIG = "ziglang==0.16.0"
# For Linux and macOS, on x86-64 and ARM.
ZIG_HASHES = (
    "9fcda73f62b851dd72a54b710ad40a209896db14cfb13649e62191243556342b",
    "e27d409812b11e0fb89ed0200cf2e55b6464d43f9461553104e4a4f9a94a1fd5",
    "18e14f6b25678d7b7c65708c82501ee6090fe39ed5c783477d56267af1fa5629",
    "b61e5413c49508d9d62e5dcea543e3af491594154d74a00ff52f84ed508260cc",
)
# The C library is that of the component, so only its headers come from Zig.
HEADERS = ("include", "libc/include/wasm-wasi-musl", "libc/include/generic-musl")
FLAGS = ("--target=wasm32-wasip1", "-nostdinc", "-O2", "-fPIC", "-DNDEBUG", "-fno-strict-aliasing", "-fwrapv")
# WebAssembly traps if a function is called with another number of arguments than it has.
CHECKS = ("-Werror=cast-function-type", "-Wno-cast-function-type-strict")
LINKING = ("-shared", "--experimental-pic", "--unresolved-symbols=import-dynamic", "-Bsymbolic", "--strip-debug")
# A change to one of these modules can change the results.
RECIPES = ("compiler", "hashers", "jumps", "pillow")


class Compiler:
    """All paths are relative to `folder`, so that the results contain no paths of this machine."""

    def __init__(self, installer: Installer) -> None:
        self.zig = installed_zig(installer)
        self.folder = Path(tempfile.mkdtemp(dir=installer.stage))
        shutil.copytree(GUEST / "c", self.folder / "adapter")

    def unpack(self, archive: bytes, name: str) -> Path:
        """Returns a new folder with the files of a source archive that a compilation can need."""
        for path, data in download.members(archive).items():
            if data is not None and path.endswith((".c", ".h", ".in", "CMakeLists.txt")):
                (self.folder / name / path).parent.mkdir(parents=True, exist_ok=True)
                (self.folder / name / path).write_bytes(data)
        return self.folder / name

    def compile(self, sources: Sequence[Path], *flags: str) -> list[str]:
        """Returns the object files."""
        headers = [f"-isystem{self.zig / 'lib' / name}" for name in HEADERS]
        names = [str(source.relative_to(self.folder)) for source in sources]

        def one(name: str) -> None:
            self.run("clang", *FLAGS, *CHECKS, "-Iadapter", *flags, *headers, "-c", name, "-o", f"{name}.o")

        with ThreadPoolExecutor(os.cpu_count()) as pool:
            list(pool.map(one, names))
        return [f"{name}.o" for name in names]

    def link(self, objects: list[str], *flags: str) -> bytes:
        self.run("wasm-ld", *LINKING, "--fatal-warnings", *flags, *objects, "-o", "library.so")
        return (self.folder / "library.so").read_bytes()

    def run(self, *arguments: str) -> None:
        result = tools.run([self.zig / "zig", *arguments], env=tools.inherited("TMPDIR"), cwd=self.folder)
        if result.returncode != 0:
            errors = [line for line in result.stderr.splitlines() if "error" in line] or ["no message"]
            raise Refusal(f"cannot be compiled for WebAssembly ({shortened(errors[0])}): use another version")


def cached(installer: Installer, title: str, key: str, make: Callable[[Compiler], bytes]) -> bytes:
    """Returns what `make` has returned before for this `title` and `key`, or calls it."""
    adapter = [*(Path(__file__).with_name(f"{name}.py") for name in RECIPES), *sorted((GUEST / "c").iterdir())]
    name = hashlib.sha256(repr([title, key, *map(Path.read_bytes, adapter)]).encode()).hexdigest()[:32]
    path = installer.cache / "compiled" / name
    path.parent.mkdir(parents=True, exist_ok=True)

    with files.locked(path.parent / "lock"):
        if not path.is_file():
            compiler = Compiler(installer)
            progress(f"Compiling {title} for WebAssembly, once")
            path.with_suffix(".new").write_bytes(make(compiler))
            path.with_suffix(".new").replace(path)
    return path.read_bytes()


def installed_zig(installer: Installer) -> Path:
    target = installer.cache / ZIG.replace("==", "-")
    if not target.is_dir():
        progress("Installing a C compiler, once")
        line = " --hash=sha256:".join([ZIG, *ZIG_HASHES])
        folder, error = installer.for_tools().unpack(line, "--require-hashes")
        if error:
            raise BuildError(f"cannot install the C compiler: {shortened(error)}")
        (folder / "ziglang").rename(target)
    return target
