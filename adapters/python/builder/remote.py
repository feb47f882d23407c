"""Fetches the packages that a project takes from Git or from the URL of a source archive, and makes wheels of them."""

import os
import re
import shutil
import tempfile
from pathlib import Path
from urllib.parse import parse_qs

from . import consent, download, native, sdist, source_tree, substitutes, tools
from .errors import BuildError
from .installer import Installer
from .needs import REMOTE, Requirements, name_of
from .packages import OBSTACLE
from .releases import Refusal, Release
from .setup_script import Unsure

# The project chooses the URL, so it gets no key or stored password of the user, and no other protocol.
GIT_SETTINGS = ("-c", "credential.helper=", "-c", "core.askPass=")
GIT_VARIABLES = {"GIT_ALLOW_PROTOCOL": "http:https", "GIT_TERMINAL_PROMPT": "0", "GIT_ASKPASS": "", "SSH_ASKPASS": ""}


def with_wheels(installer: Installer, requirements: Requirements) -> Requirements:
    """The wheel of a package that cannot work holds only the reason, so that the other obstacles are found too."""
    lines, replaced = [], set()
    for line in requirements.lines:
        if match := REMOTE.fullmatch(line):
            name = native.normalized(match["name"])
            real_name, wheel = make(installer, name, match["url"])
            replaced |= {name, real_name}
            line = f"{real_name}{match['extras'] or ''} @ {wheel.as_uri()} {match['marker'] or ''}".strip()
        lines.append(line)

    constraints = [line for line in requirements.constraints if name_of(line) not in replaced]
    return requirements._replace(lines=lines, constraints=constraints)


def make(installer: Installer, name: str, url: str) -> tuple[str, Path]:
    """`name` can be a guess. Returns the real name, and the wheel."""
    try:
        files = content(installer, name, url)
    except (BuildError, Refusal) as error:
        shown = re.sub(r"//[^/@\s]*@", "//", f"comes from {url.partition('#')[0]}, but {error}")
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: 0\n"
        files = {f"{sdist.INFO}/METADATA": metadata.encode(), f"{sdist.INFO}/{OBSTACLE}": shown.encode()}

    metadata = next(data for path, data in files.items() if re.fullmatch(r"[^/]*\.dist-info/METADATA", path)).decode()
    name, version = (re.findall(rf"^{field}: *(\S+)", metadata, re.MULTILINE)[0] for field in ("Name", "Version"))
    release = Release(native.normalized(name), re.sub(r"[^\w.!+]", ".", version), url, None)
    return release.name, substitutes.wheel_of(installer, release, files)


def content(installer: Installer, name: str, url: str) -> dict[str, bytes]:
    address, _, fragment = url.partition("#")
    options = {key: values[-1] for key, values in parse_qs(fragment).items()}
    folder = options.get("subdirectory", "").strip("/")
    if address.startswith("git+"):
        data = archive_of(address.removeprefix("git+"), folder, Path(tempfile.mkdtemp(dir=installer.stage)))
    elif folder:
        raise Refusal("a subdirectory is supported only with Git: use a URL that starts with git+https")
    else:
        data = download.fetch(address, options.get("sha256"), installer.env, installer.cache)

    if name in consent.names(consent.RUN_SETUP):
        return substitutes.built(installer, Release(name, "0", url, None), data)
    try:
        return source_tree.read(name, data, Path(tempfile.mkdtemp(dir=installer.stage)))
    except Unsure as doubt:
        remedy = f"name a wheel, or let its build script run on this machine with {consent.RUN_SETUP}={name}"
        raise Refusal(f"{doubt}: {remedy}") from None


def archive_of(address: str, folder: str, repository: Path) -> bytes:
    """Returns the files of a commit. There is no checkout, so no hook or filter runs."""
    if not shutil.which("git"):
        raise Refusal("this machine has no git: install it")
    url, revision = re.findall(r"(\w+://[^/]*[^@]*)@?(.*)", address)[0]
    env = {name: value for name, value in os.environ.items() if not re.match("GIT_(?!SSL|CONFIG)", name)}

    def git(*arguments: str) -> str:
        """Returns the error, if there is one."""
        result = tools.run(["git", *GIT_SETTINGS, f"--git-dir={repository}", *arguments], env=env | GIT_VARIABLES)
        return (result.stderr.strip().splitlines() or ["no reason"])[-1] if result.returncode else ""

    error, commit = git("init", "--bare", "--template="), "FETCH_HEAD"
    (repository / "info").mkdir(exist_ok=True)
    (repository / "info/attributes").write_text("* -export-ignore -export-subst -filter\n")
    # An abbreviated commit needs the whole history, and so do some servers.
    if not error and git("fetch", "--depth=1", "--", url, revision or "HEAD"):
        error = git("fetch", "--tags", "--", url, "+refs/heads/*:refs/heads/*", "+HEAD:refs/default")
        commit = revision or "refs/default"

    path = repository / "files.tar.gz"
    if error := error or git("archive", "--prefix=source/", f"--output={path}", "--", f"{commit}:{folder}"):
        raise Refusal(f"git fails with '{error}': check the URL and the revision")
    return path.read_bytes()
