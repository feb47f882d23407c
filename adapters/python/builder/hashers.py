"""Supplies the native parts of bcrypt and argon2-cffi: the makers' C code, and a module in `guest/ports` that calls it.

Both algorithms are fixed, so one release of the C code serves every version of its package.
"""

from pathlib import Path

from . import compiler, emscripten, releases
from .compiler import Compiler
from .errors import BuildError
from .extensions import GUEST, add_extension, add_file, assemble
from .installer import EMSCRIPTEN, Installer, platform, shortened
from .requirements import Requirements

ARGON2_WHEEL = "argon2-cffi-bindings==26.2.0"
ARGON2_SHA256 = "1e61d4840665b8937d4a5a8741c2afd76b56de94319c634f7250b8d19291d32a"
# The last release in C. Later ones need a compiler for Rust.
BCRYPT_ARCHIVE = ("bcrypt", "3.2.2", "433c410c2177057705da2a9f2cd01dd157493b2a7ac14c8593a16b3dab6b6bfb")
ARGON2_NOTE = f"gets its C code from {ARGON2_WHEEL.replace('==', ' ')}"
BCRYPT_NOTE = f"gets its C code from bcrypt {BCRYPT_ARCHIVE[1]}"

# The numbers of parameters and of results. All are integers of 32 bits, or addresses.
ARGON2_FUNCTIONS = {
    "argon2_ctx": (2, 1),
    "argon2_encodedlen": (6, 1),
    "argon2_error_message": (1, 1),
    "argon2_hash": (13, 1),
    "argon2_verify": (4, 1),
}
BCRYPT_FUNCTIONS = {
    "Blowfish_expand0state": (3, 0),
    "Blowfish_expandstate": (5, 0),
    "Blowfish_initstate": (1, 0),
    "bcrypt_hashpass": (4, 1),
    "bcrypt_pbkdf": (7, 1),
    "blf_enc": (3, 0),
    "encode_base64": (3, 1),
    "timingsafe_bcmp": (3, 1),
}


def argon2(installer: Installer, requirements: Requirements, version: str, info: Path) -> None:
    folder, error = installer.for_tools().unpack(f"{ARGON2_WHEEL} --hash=sha256:{ARGON2_SHA256}", *platform(EMSCRIPTEN))
    if error:
        raise BuildError(f"cannot install {ARGON2_WHEEL} for WebAssembly: {shortened(error)}")

    library = (folder / "_argon2_cffi_bindings/_ffi.so").read_bytes()
    add_extension(info, "lib-argon2", emscripten.convert(library, "argon2"))
    add_extension(info, "_argon2_calls", calls("_argon2_calls", "argon2.", ARGON2_FUNCTIONS))
    add_file(info, "_argon2_cffi_bindings/_ffi.py", (GUEST / "ports/argon2.py").read_bytes())


def bcrypt(installer: Installer, requirements: Requirements, version: str, info: Path) -> None:
    def make(tool: Compiler) -> bytes:
        sources = sorted(tool.unpack(releases.pinned(installer, *BCRYPT_ARCHIVE), "bcrypt").glob("src/_csrc/*.c"))
        # Its header for the byte order knows Cygwin, which has the same functions, but not WASI.
        flags = ("-Ibcrypt/src/_csrc", "-D__CYGWIN__", "-D_DEFAULT_SOURCE", "-fvisibility=hidden")
        return tool.link(tool.compile(sources, *flags), *(f"--export={name}" for name in BCRYPT_FUNCTIONS))

    add_extension(info, "lib-bcrypt", compiler.cached(installer, "bcrypt", "", make))
    add_extension(info, "_bcrypt_calls", calls("_bcrypt_calls", "", BCRYPT_FUNCTIONS))
    add_file(info, "bcrypt/_bcrypt.py", (GUEST / "ports/bcrypt.py").read_bytes())


def calls(module: str, prefix: str, functions: dict[str, tuple[int, int]]) -> bytes:
    """Returns an extension that calls these functions by their position. The linker checks their types."""
    imports, cases = [], []
    for index, (name, (parameters, results)) in enumerate(functions.items()):
        imports.append(f'(import "env" "{prefix}{name}" (func ${name} (param{" i32" * parameters})')
        imports.append(f"(result{' i32' * results})))")
        loads = [f"(i32.load offset={4 + 4 * place} (local.get $words))" for place in range(parameters)]
        call = f"(call ${name} {' '.join(loads)}) {'' if results else '(i32.const 0)'}"
        cases.append(f"(if (i32.eq (local.get $index) (i32.const {index})) (then {call} (return (call $integer))))")

    text = (GUEST / "calls.wat").read_text().replace("PyInit_MODULE", f"PyInit_{module}")
    text = text.replace("FUNCTION_NAMES", " ".join(f"{name}/{count}" for name, (count, _) in functions.items()))
    return assemble(text.replace("(;IMPORTS;)", "\n".join(imports)).replace("(;CASES;)", "\n".join(cases)))
