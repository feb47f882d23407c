"""Finds the source archives of packages in the indexes, without running their build scripts."""

import hashlib
import importlib
import sys
from pathlib import Path
from typing import Any, NamedTuple

from . import download, lines
from .errors import BuildError
from .installer import Installer, message_of, platform, shortened
from .requirements import Requirements


class Release(NamedTuple):
    name: str
    version: str
    # Those of the source archive.
    url: str
    sha256: str | None

    @staticmethod
    def of(package: dict[str, Any], project: Path) -> "Release":
        """Reads a package of pylock.toml."""
        source = package["sdist"]
        url = source.get("url") or (project / source["path"]).as_uri()
        return Release(package["name"], package["version"], url, source.get("hashes", {}).get("sha256"))

    @property
    def stem(self) -> str:
        return f"{self.name.replace('-', '_')}-{self.version}"


class Refusal(Exception):
    """The text follows the name of the package in the message."""


def resolve(installer: Installer, requirements: Requirements, names: set[str]) -> tuple[list[Release], str]:
    """Returns the releases that uv chooses for `names` if it may use their source, or else its error."""
    # uv would run a build script to learn the dependencies of a package. These tables say that there are none.
    settings = "".join(f'[[dependency-metadata]]\nname = "{name}"\n' for name in names)
    action = ["compile", "-", "--format=pylock.toml", *platform(), *(f"--no-binary={name}" for name in names)]
    result = installer.run(action, requirements.lines, requirements.constraints, settings)
    if message := message_of(result):
        return [], message

    lock = importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "tomli").loads(result.stdout)
    chosen = [package for package in lock.get("packages", []) if package["name"] in names and "sdist" in package]
    found = [Release.of(package, installer.project) for package in chosen]
    return found, "" if found else f"no usable wheels or source for {', '.join(sorted(names))}"


def find(installer: Installer, name: str, version: str) -> Release:
    wanted = Requirements(installer.project, [*installer.options, f"{name}=={version}"], [])
    found, message = resolve(installer, wanted, {name})
    if not found:
        raise BuildError(f"cannot find the source of {name} {version}: {shortened(message)}")
    return found[0]


def source(installer: Installer, requirements: Requirements, release: Release) -> bytes:
    data = download.fetch(release.url, release.sha256, installer.env, installer.cache)
    accepted = lines.hashes(requirements, release.name)
    if accepted and f"sha256:{hashlib.sha256(data).hexdigest()}" not in accepted:
        raise Refusal("comes from its source archive, whose hash the project does not list: check and add that hash")
    return data


def pinned(installer: Installer, name: str, version: str, sha256: str) -> bytes:
    """Returns an archive that the adapter needs. Like the tools, it comes from the index of this machine."""
    public = installer.for_tools()
    return download.fetch(find(public, name, version).url, sha256, public.env, public.cache)
