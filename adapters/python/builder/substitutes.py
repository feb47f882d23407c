"""Makes a wheel for a release that has none for the Python of the component."""

import base64
import csv
import hashlib
import io
import re
import tempfile
import zipfile
from pathlib import Path

from . import consent, drivers, lines, native, releases, sdist, tools
from .errors import progress
from .installer import Installer, platform, shortened
from .packages import OBSTACLE
from .releases import Refusal, Release
from .requirements import Requirements
from .setup_script import Unsure

# An old release has wheels only for old versions of Python. Their Python code is the same.
MINOR_VERSIONS = range(tools.GUEST_VERSION[1] - 1, 5, -1)
# What an installer adds.
INSTALLED = re.compile(r"bin/.*|\.lock|[^/]*\.dist-info/(?:RECORD|WHEEL|INSTALLER|REQUESTED|direct_url\.json|uv_.*)")


def make(installer: Installer, requirements: Requirements, release: Release) -> tuple[Path, str]:
    """Returns the wheel, and the reason if the package cannot work."""
    info, obstacle = f"{release.stem}.dist-info", ""
    files = {f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {release.name}\nVersion: {release.version}\n".encode()}
    try:
        if release.name in drivers.REPLACED:
            files = drivers.replacement(release, info, files[f"{info}/METADATA"])
        elif not native.is_left_out(release.name):
            files = content(installer, requirements, release)
    except Refusal as refusal:
        obstacle = str(refusal)
        files[f"{info}/{OBSTACLE}"] = obstacle.encode()

    return wheel_of(installer, release, files), obstacle


def wheel_of(installer: Installer, release: Release, files: dict[str, bytes]) -> Path:
    info = f"{release.stem}.dist-info"
    path = Path(tempfile.mkdtemp(dir=installer.stage)) / f"{release.stem}-py3-none-any.whl"
    pack({re.sub(r"^[^/]*\.dist-info(?=/)", info, name): data for name, data in files.items()}, info, path)
    return path


def content(installer: Installer, requirements: Requirements, release: Release) -> dict[str, bytes]:
    name, version = release.name, release.version
    for minor in MINOR_VERSIONS:
        folder, error = installer.unpack(lines.exact(requirements, name, version), *platform(minor=minor))
        if not error:
            return files_in(folder)
        if "Hash mismatch" in error:
            raise Refusal(f"cannot be installed: {shortened(error)}")
    if name in native.ALTERNATIVES:
        raise Refusal(native.refusal(name))

    data = releases.source(installer, requirements, release)
    if name in consent.names(consent.RUN_SETUP):
        return built(installer, release, data)

    try:
        return sdist.read(name, data)
    except Unsure as doubt:
        if doubt.is_native():
            raise Refusal(f"has no wheel for {version}, and {doubt}: {native.DEFAULT_ALTERNATIVE}") from None
        remedy = f"use a release that has one, or let its build script run on this machine with {consent.RUN_SETUP}="
        raise Refusal(f"has no wheel for {version}, and {doubt}: {remedy}{name}") from None


def built(installer: Installer, release: Release, data: bytes) -> dict[str, bytes]:
    progress(f"Running the build script of {release.name} on this machine, as {consent.RUN_SETUP} allows")
    archive = installer.stage / f"{release.stem}{'.zip' if data.startswith(b'PK') else '.tar.gz'}"
    archive.write_bytes(data)

    folder, error = installer.unpack(f"{release.name} @ {archive.as_uri()}", f"--no-binary={release.name}")
    if error:
        cause = shortened(error.partition(" hint: ")[0][-200:])
        raise Refusal(f"has no wheel, and its build script failed with '{cause}': use another release")
    return files_in(folder)


def files_in(folder: Path) -> dict[str, bytes]:
    paths = {path.relative_to(folder).as_posix(): path for path in folder.rglob("*") if path.is_file()}
    return {name: path.read_bytes() for name, path in paths.items() if not INSTALLED.fullmatch(name)}


def pack(files: dict[str, bytes], info: str, path: Path) -> None:
    files = {**files, f"{info}/WHEEL": b"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    record = io.StringIO()
    rows = [row_of(name, data) for name, data in sorted(files.items())]
    csv.writer(record).writerows([*rows, (f"{info}/RECORD", "", "")])

    with zipfile.ZipFile(path, "w") as archive:
        for name, data in {**files, f"{info}/RECORD": record.getvalue().encode()}.items():
            archive.writestr(name, data)


def row_of(name: str, data: bytes) -> tuple[str, str, str]:
    """The hashes in RECORD decide whether a snapshot can be used again."""
    digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
    return name, f"sha256={digest}", str(len(data))
