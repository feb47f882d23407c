"""Converts a shared library for Emscripten into one that componentize-py can link with the C library of WASI.

Both use the same conventions for dynamic linking and for calls, and both C libraries derive from musl. Nobody promises
that they agree on a function, though. So a library may import only what is listed here, after a comparison of its
arguments, structures and constants.
"""

import re

from . import unwinding, wasm
from .wasm import Symbol

# These are the same. So are the values of `errno`, because Emscripten uses those of WASI.
SAME = re.compile(
    r"malloc|calloc|realloc|free|posix_memalign|memcmp|memset|strlen|strncmp|strerror_r|__errno_location|abort"
    r"|getcwd|getentropy|getenv|write|writev|fmod|lround|nextafter"
    r"|pthread_mutex_(?:init|lock|trylock|unlock|destroy)|pthread_mutexattr_(?:init|settype|destroy)"
    r"|pthread_cond_(?:init|signal|wait|destroy)|pthread_condattr_(?:init|destroy)"
    r"|memory|__indirect_function_table|__stack_pointer|__memory_base|__table_base|_?Py\w+"
)
# guest/emscripten.wat has these.
WRAPPED = ("_Unwind_DeleteException", "_Unwind_RaiseException", "clock_gettime", "pthread_condattr_setclock", "sysconf")
ARITHMETIC = ("__lshrti3", "__multi3")
OTHER_NAMES = {name: f"emscripten.{name}" for name in WRAPPED + ARITHMETIC} | {"siprintf": "sprintf"}

# The linker and the interpreter look these up by name.
WELL_KNOWN = ("PyInit_", "__wasm_")
MEMORY_INFO = 1


def convert(library: bytes, prefix: str) -> bytes:
    """All libraries share one namespace, so the symbols of this one get `prefix`. Raises `ValueError`."""
    sections = wasm.sections(library)
    exports = [symbol for kind, data in sections if kind == wasm.EXPORTS for symbol in wasm.exports(data)]
    names = {name: name if name.startswith(WELL_KNOWN) else f"{prefix}.{name}" for _, name, _, _ in exports}
    imports = [symbol for kind, data in sections if kind == wasm.IMPORTS for symbol in wasm.imports(data)]
    has_exceptions = any(symbol.kind == wasm.TAG for symbol in imports)

    result: list[tuple[int, bytes]] = []
    for kind, data in sections:
        if kind == wasm.CUSTOM:
            result += [(kind, info)] if (info := linking_info(data)) else []
        elif kind == wasm.IMPORTS:
            result.append((kind, renamed(imports, names)))
        elif kind == wasm.EXPORTS:
            result.append((kind, renamed(exports, names)))
        elif kind == wasm.CODE and has_exceptions:
            result.append((kind, unwinding.remove(data)))
        elif kind == wasm.TAGS:
            raise ValueError("it defines exceptions")
        else:
            result.append((kind, data))
    return wasm.module_of(result)


def linking_info(section: bytes) -> bytes | None:
    """Keeps the sizes of the memory and the table. The other entries are about symbols by their old names."""
    reader = wasm.Reader(section)
    if reader.sized() != b"dylink.0" or reader.number() != MEMORY_INFO:
        return None
    reader.sized()
    return section[: reader.position]


def renamed(symbols: list[Symbol], own: dict[str, str]) -> bytes:
    names = OTHER_NAMES | own
    kept = [symbol for symbol in symbols if symbol.kind != wasm.TAG]
    if unknown := {symbol.name for symbol in kept if symbol.name not in names and not SAME.fullmatch(symbol.name)}:
        raise ValueError(f"it imports {', '.join(sorted(unknown)[:5])}, which may differ in WASI")
    return wasm.section_of([symbol._replace(name=names.get(symbol.name, symbol.name)) for symbol in kept])
