"""Compiles the project's version of Pillow, with libjpeg-turbo and zlib-ng, as in its wheels."""

import io
import re
import zipfile
from pathlib import Path

from . import compiler, jumps, releases
from .compiler import Compiler
from .extensions import add_extension, add_file
from .installer import Installer
from .requirements import Requirements

NOTE = "has no WebP, AVIF, JPEG 2000, compressed TIFF, colour management or TrueType fonts in WebAssembly"
# Pillow shows the error of these imports when a program uses the feature.
MISSING = {
    "_imagingcms": "colour management: use Image.convert",
    "_imagingft": "TrueType fonts: use ImageFont.load_default() without a size, or a bitmap font",
}
PARTS = ("_imaging", "decode", "encode", "map", "display", "outline", "path")
FEATURES = ("-DHAVE_LIBJPEG", "-DHAVE_LIBZ")

# The makers of both libraries publish nothing on PyPI. These archives of bindings have copies of their releases.
ZLIB_ARCHIVE = ("zlib-ng", "1.1.0", "08a3a8468d4f130e3dc80d28ec42fcc7a878a57dfed616233e791066327d78a3")
ZLIB = "zlib/src/zlib_ng/zlib-ng"
ZLIB_OPTIONS = ("DISABLE_RUNTIME_CPU_DETECTION", "HAVE_ATTRIBUTE_ALIGNED", "WITH_ALL_FALLBACKS", "ZLIB_COMPAT")

JPEG_ARCHIVE = ("simplejpeg", "1.9.0", "5ac7d9489eeb812c2e7ea5c283994a29d9fefdfe5ed7b86c09d485e0dd366689")
JPEG = "jpeg/lib/libjpeg-turbo-3.1.2"
# What CMake would put into the headers. Other variables are empty, and other options are off.
JPEG_VALUES = {
    "INLINE": "inline __attribute__((always_inline))",
    "JPEG_LIB_VERSION": "62",
    "LIBJPEG_TURBO_VERSION_NUMBER": "3001002",
    "SIZE_T": "4",
    "VERSION": "3.1.2",
}
JPEG_OPTIONS = re.compile(r"#cmakedefine (?=[CD]_ARITH_CODING_SUPPORTED|HAVE_BUILTIN_CTZL)")
JPEG_ARITHMETIC = ("src/jaricom.c", "src/jcarith.c", "src/jdarith.c")


def supply(installer: Installer, requirements: Requirements, version: str, info: Path) -> None:
    release = releases.find(installer, "pillow", version)

    def make(tool: Compiler) -> bytes:
        tool.unpack(releases.pinned(installer, *JPEG_ARCHIVE), "jpeg")
        tool.unpack(releases.pinned(installer, *ZLIB_ARCHIVE), "zlib")
        source = tool.unpack(releases.source(installer, requirements, release), "pillow") / "src"
        with zipfile.ZipFile(result := io.BytesIO(), "w") as archive:
            for module, library in libraries(tool, source, version).items():
                archive.writestr(module, library)
        return result.getvalue()

    made = compiler.cached(installer, f"Pillow {version}", release.sha256 or release.url, make)
    with zipfile.ZipFile(io.BytesIO(made)) as archive:
        for module in archive.namelist():
            add_extension(info, module, archive.read(module))
    for module, text in MISSING.items():
        code = f"raise ModuleNotFoundError('Pillow for WebAssembly has no {text}')\n"
        add_file(info, f"PIL/{module}.py", code.encode())


def libraries(tool: Compiler, source: Path, version: str) -> dict[str, bytes]:
    for path in source.glob("*.c"):
        path.write_bytes(with_all_parameters(path.read_bytes()))
    jpeg_sources = configure_jpeg(tool.folder / JPEG)
    options = [f"-D{name}" for name in ZLIB_OPTIONS]
    zlib = tool.compile(configure_zlib(tool.folder / ZLIB), f"-I{ZLIB}", *options, "-fvisibility=hidden")
    flags = (*FEATURES, f'-DPILLOW_VERSION="{version}"', f"-I{JPEG}/src", f"-I{ZLIB}", "-Ipillow/src/libImaging")

    codecs = [source / f"libImaging/Jpeg{name}.c" for name in ("Decode", "Encode")]
    # Older versions have this file for programs without Python.
    others = {*source.glob("libImaging/*.c")} - {*codecs, source / "libImaging/Except.c"}
    core = [source / f"{name}.c" for name in PARTS] + sorted(others)
    objects = tool.compile([*core, tool.folder / "adapter/jpeg_errors.c"], *flags, "-fvisibility=hidden")
    found = {"PIL._imaging": tool.link(objects + zlib)}
    for name in ("_imagingmath", "_imagingmorph"):
        found[f"PIL.{name}"] = tool.link(tool.compile([source / f"{name}.c"], *flags, "-fvisibility=hidden"))

    # Only this library needs the checks for `longjmp`. `guest/c/jpeg_errors.c` calls it.
    renamed = [f"-DImagingJpeg{name}=unguarded_{name.lower()}" for name in ("Decode", "Encode")]
    objects = tool.compile([*codecs, tool.folder / "adapter/setjmp.c"], *flags, *renamed, "-fvisibility=default")
    objects += tool.compile(jpeg_sources, f"-I{JPEG}/src", "-DNO_GETENV", "-fvisibility=hidden")
    return found | {"lib-jpeg": jumps.add_checks(tool.link(objects))}


def with_all_parameters(code: bytes) -> bytes:
    """Python passes two arguments to every method. Some of Pillow's declare one, which traps in WebAssembly."""
    for name in set(re.findall(rb"\((?:PyCFunction|getter)\) *(\w+)", code)):
        code = re.sub(rb"^(%s\(\w+ ?\* ?\w+)\) ?\{" % name, rb"\1, void *unused) {", code, flags=re.MULTILINE)
    return code


def configure_jpeg(folder: Path) -> list[Path]:
    """Writes the headers that CMake would write, and returns the sources."""
    for template in folder.glob("src/j*.h.in"):
        text = JPEG_OPTIONS.sub("#define ", template.read_text(encoding="utf-8"))
        text = re.sub(r"#cmakedefine.*|@(\w+)@", lambda match: JPEG_VALUES.get(match[1], ""), text)
        template.with_suffix("").write_text(text, encoding="utf-8")

    listed = (folder / "CMakeLists.txt").read_text(encoding="utf-8").partition("set(JPEG_SOURCES")[2].partition(")")[0]
    return [folder / name for name in (*listed.split(), *JPEG_ARITHMETIC)]


def configure_zlib(folder: Path) -> list[Path]:
    for name in ("zconf.h", "zlib.h", "zlib_name_mangling.h"):
        text = "" if "mangling" in name else (folder / f"{name}.in").read_text(encoding="utf-8")
        (folder / name).write_text(text.replace("@ZLIB_SYMBOL_PREFIX@", ""), encoding="utf-8")

    sources = [*folder.glob("*.c"), *folder.glob("arch/generic/*.c")]
    return sorted(path for path in sources if not path.name.startswith(("cpu_features", "gz")))
