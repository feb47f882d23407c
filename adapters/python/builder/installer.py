"""Runs uv with the package indexes of the project and of this machine."""

import ast
import json
import os
import re
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from . import tools
from .indexes import Index, is_pypi
from .requirements import Requirements

if TYPE_CHECKING:
    from subprocess import CompletedProcess

LINUX = "x86_64-manylinux_2_39"
EMSCRIPTEN = "wasm32-pyemscripten_2026_0"
MESSAGE_CHARACTERS_MAX = 600

PIP_SETTINGS = {
    "index-url": "UV_DEFAULT_INDEX",
    "extra-index-url": "UV_EXTRA_INDEX_URL",
    "cert": "SSL_CERT_FILE",
    "client-cert": "SSL_CLIENT_CERT",
    "proxy": "HTTPS_PROXY",
}
# For uv, these variables take precedence over the indexes of a project.
EXTRA_INDEX_VARIABLES = ("UV_INDEX", "UV_EXTRA_INDEX_URL")
DEFAULT_INDEX_VARIABLES = ("UV_DEFAULT_INDEX", "UV_INDEX_URL")
NAME = re.compile(r"[\w.-]+", re.ASCII)
INDEX_OPTION = re.compile(r"(?:-i|--index-url)[\s=]*(\S+)")


class Installer:
    def __init__(self, requirements: Requirements, folder: Path, stage: Path, cache: Path) -> None:
        self.folder = folder
        self.project = requirements.folder
        self.stage = stage
        self.cache = cache
        self.env = environment()
        self.settings = choose_indexes(requirements, self.env)
        # Such as --index-url. Every list of requirements needs them.
        self.options = [line for line in requirements.lines if line.startswith("-")]

    def for_tools(self) -> "Installer":
        """Returns an installer that ignores the indexes of the project."""
        return Installer(Requirements(self.project, [], []), self.folder, self.stage, self.cache)

    def run(
        self, action: Sequence[str], lines: list[str], constraints: Sequence[str] = (), settings: str = ""
    ) -> "CompletedProcess[str]":
        """Runs `uv pip`. It builds no package from source, unless `action` names it with --no-binary."""
        command: list[str | Path] = [self.folder / "bin/uv", "pip", *action, "--quiet", "--color=never"]
        command += ["--only-binary=:all:", "--no-python-downloads"]
        command += [f"--python={sys.executable}", f"--cache-dir={self.cache}"]

        (self.stage / "uv.toml").write_text(f"{self.settings}\n{settings}", encoding="utf-8")
        command += [f"--config-file={self.stage / 'uv.toml'}"]
        if constraints:
            (self.stage / "constraints.txt").write_text("\n".join(constraints), encoding="utf-8")
            # uv splits this one option at spaces, so it gets a URL.
            command += [f"--constraints={(self.stage / 'constraints.txt').as_uri()}"]
        return tools.run(command, data="\n".join(lines).encode(), env=self.env, cwd=self.project)

    def unpack(self, line: str, *options: str) -> tuple[Path, str]:
        """Installs one package without its dependencies. Returns a new folder, and the error if there is one."""
        target = Path(tempfile.mkdtemp(dir=self.stage))
        result = self.run([*install_into(target), "--no-deps", *options], [*self.options, line])
        return target, message_of(result)


def install_into(target: Path) -> list[str]:
    return ["install", "--link-mode=copy", f"--target={target}", "--requirements=-"]


def platform(name: str = LINUX, minor: int = tools.GUEST_VERSION[1]) -> list[str]:
    return [f"--python-platform={name}", f"--python-version=3.{minor}"]


def message_of(result: "CompletedProcess[str]") -> str:
    if result.returncode == 0:
        return ""
    return " ".join(re.sub(r"[×╰├│─▶]|^error:", " ", result.stderr).split()) or f"exit status {result.returncode}"


def shortened(message: str) -> str:
    return message.partition(" hint: ")[0][:MESSAGE_CHARACTERS_MAX]


def choose_indexes(requirements: Requirements, env: dict[str, str]) -> str:
    """Returns the settings of uv, and takes from `env` what would come before the indexes of the project."""
    own, has_public = list(requirements.indexes.own), requirements.indexes.has_public
    named = [match[1] for match in map(INDEX_OPTION.fullmatch, requirements.lines) if match]
    has_own_default = not has_public or not all(is_pypi(Index(url)) for url in named)
    if not own and not has_own_default:
        return ""

    extra = [url for name in EXTRA_INDEX_VARIABLES for url in env.pop(name, "").split()]
    for name in ("UV_INDEX_STRATEGY", *(("UV_FIND_LINKS", *DEFAULT_INDEX_VARIABLES) if has_own_default else ())):
        env.pop(name, None)
    if not has_own_default:
        own += [Index(url, name) for name, url in (re.findall(r"(?:([\w.-]+)=)?(.+)", text)[0] for text in extra)]
    if not own:
        return "" if named else "no-index = true"

    lines, names = [], {""}
    for index in own:
        lines += ["[[index]]", f"url = {json.dumps(index.url, ensure_ascii=False)}"]
        lines += [f'name = "{index.name}"'] if index.name not in names and NAME.fullmatch(index.name) else []
        lines += ['format = "flat"'] if index.is_flat else []
        names.add(index.name)
    return "\n".join([*lines, "" if has_public or named else "default = true"])


def environment() -> dict[str, str]:
    """Returns the variables that make uv use the same package index as pip."""
    settings = {}
    for line in sorted(tools.run([sys.executable, "-I", "-m", "pip", "config", "list"]).stdout.splitlines(), key=rank):
        match = re.fullmatch(r"(?:global|install|:env:)\.([\w-]+)=('.*')", line)
        if match and match[1] in PIP_SETTINGS:
            settings[PIP_SETTINGS[match[1]]] = " ".join(ast.literal_eval(match[2]).splitlines()).strip()

    if "UV_INDEX_URL" in os.environ:
        settings.pop("UV_DEFAULT_INDEX", None)
    return {**settings, **os.environ, "UV_COMPILE_BYTECODE": "0", "UV_NO_WRAP": "1"}


def rank(line: str) -> tuple[bool, bool]:
    """Sorts the settings of pip so that those with a higher precedence come later."""
    return line.startswith(":env:"), line.startswith("install.")
