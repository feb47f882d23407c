"""Unpacks the wheels of the dependencies with uv, without running any of their code.

It asks for wheels for Linux, because packages with an optional native extension often publish no others. `packages.py`
then removes the extensions.
"""

import ast
import json
import os
import re
import sys
from pathlib import Path

from . import tools
from .errors import BuildError
from .indexes import Index, is_pypi
from .native import ALTERNATIVES, normalized
from .requirements import Requirements

PLATFORM = "x86_64-manylinux_2_39"
# An old release has wheels only for old versions of Python. Their Python code is the same.
MINOR_VERSION_MIN = 8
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


def install(requirements: Requirements, folder: Path, stage: Path, cache: Path) -> Path:
    """Returns the folder in `stage` that has the packages."""
    target = stage / "packages"
    target.mkdir()
    if not requirements.lines:
        return target

    constraints = stage / "constraints.txt"
    constraints.write_text("\n".join(requirements.constraints), encoding="utf-8")
    command: list[str | Path] = [folder / "bin/uv", "pip", "install", "--quiet", "--color=never"]
    command += ["--only-binary=:all:", "--no-python-downloads", "--link-mode=copy", f"--python-platform={PLATFORM}"]
    command += [f"--python={sys.executable}", f"--cache-dir={cache}", f"--target={target}", "--requirements=-"]
    # uv splits this one option at spaces, so it gets a URL.
    command += [f"--constraints={constraints.as_uri()}"] if requirements.constraints else []

    env, settings = environment(), stage / "uv.toml"
    settings.write_text(choose_indexes(requirements, env), encoding="utf-8")
    command += [f"--config-file={settings}"]

    messages = []
    for minor in range(tools.GUEST_VERSION[1], MINOR_VERSION_MIN - 1, -1):
        data = "\n".join(requirements.lines).encode()
        result = tools.run([*command, f"--python-version=3.{minor}"], data=data, env=env, cwd=requirements.folder)
        if result.returncode == 0:
            return target

        messages.append(" ".join(re.sub(r"[×╰├│─▶]|^error:", " ", result.stderr).split()))
        if "wheel" not in messages[0]:
            break
    raise BuildError(explain(messages))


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


def explain(messages: list[str]) -> str:
    # The first message can be about an old release that has a wheel for another version.
    for message in reversed(messages):
        if match := re.search(r"(?:all versions of )?([\w.-]+)(?:[=<>~!][^ ]*)? ha(?:s|ve) no usable wheels", message):
            name = normalized(match[1])
            advice = ALTERNATIVES.get(name, "use a release that has one, or copy the package into the project")
            return f"{name} has no wheel, and minicloud does not run build scripts: {advice}"
    return f"cannot install the dependencies: {messages[0].partition(' hint: ')[0][:MESSAGE_CHARACTERS_MAX]}"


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
