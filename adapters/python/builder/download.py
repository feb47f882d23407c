"""Fetches the source archive of a package, and reads its files into memory."""

import base64
import hashlib
import http.client
import io
import netrc
import os
import ssl
import tarfile
import urllib.parse
import urllib.request
import zipfile
import zlib
from pathlib import Path

from .errors import BuildError

TIMEOUT_SECONDS = 120
ARCHIVE_BYTES_MAX = 256 * 1024 * 1024


def fetch(url: str, sha256: str | None, env: dict[str, str], cache: Path) -> bytes:
    """`env` has the certificates and the proxy, as for uv."""
    cached = cache / "sources" / (sha256 if sha256 and sha256.isalnum() else "unknown")
    if cached.is_file() and hashlib.sha256(data := cached.read_bytes()).hexdigest() == sha256:
        return data

    name = urllib.parse.urlsplit(url).path.rpartition("/")[2]
    try:
        with opener(env).open(request_for(url), timeout=TIMEOUT_SECONDS) as response:
            data = bytes(response.read(ARCHIVE_BYTES_MAX + 1))
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise BuildError(f"cannot download {name}: {error}") from None
    if len(data) > ARCHIVE_BYTES_MAX:
        raise BuildError(f"{name} is larger than {ARCHIVE_BYTES_MAX >> 20} MiB: use a release that has a wheel")
    if sha256 and hashlib.sha256(data).hexdigest() != sha256:
        raise BuildError(f"{name} does not have the expected hash: build again, or check the index")

    cached.parent.mkdir(parents=True, exist_ok=True)
    cached.write_bytes(data)
    return data


def opener(env: dict[str, str]) -> urllib.request.OpenerDirector:
    context = ssl.create_default_context(cafile=env.get("SSL_CERT_FILE") or None)
    if env.get("SSL_CLIENT_CERT"):
        context.load_cert_chain(env["SSL_CLIENT_CERT"])
    proxies = ({"https": env["HTTPS_PROXY"]} if env.get("HTTPS_PROXY") else {}) | urllib.request.getproxies()
    return urllib.request.build_opener(
        urllib.request.HTTPSHandler(context=context), urllib.request.ProxyHandler(proxies)
    )


def request_for(url: str) -> urllib.request.Request:
    parts = urllib.parse.urlsplit(url)
    request = urllib.request.Request(parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl())

    login = None
    if parts.username:
        login = urllib.parse.unquote(f"{parts.username}:{parts.password or ''}")
    elif parts.hostname:
        try:
            entry = netrc.netrc(os.environ.get("NETRC")).authenticators(parts.hostname)
        except (OSError, netrc.NetrcParseError):
            entry = None
        login = f"{entry[0]}:{entry[2]}" if entry else None
    if login:
        request.add_unredirected_header("Authorization", f"Basic {base64.b64encode(login.encode()).decode()}")
    return request


def members(data: bytes) -> dict[str, bytes | None]:
    """Returns the files by their paths inside the top folder. A link has no content. Raises `ValueError`."""
    found: dict[str, bytes | None] = {}
    size = 0

    def count(name: str, length: int) -> str:
        nonlocal size
        size += length + 1024
        parts = [part for part in name.split("/") if part != "."]
        if size > ARCHIVE_BYTES_MAX:
            raise ValueError(f"it holds more than {ARCHIVE_BYTES_MAX >> 20} MiB")
        if ".." in parts or "" in parts:
            raise ValueError(f"it has the path {name!a}")
        return "/".join(parts[1:])

    try:
        if data.startswith(b"PK"):
            with zipfile.ZipFile(io.BytesIO(data)) as archive:
                for entry in archive.infolist():
                    if not entry.is_dir():
                        path = count(entry.filename, entry.file_size)
                        found[path] = archive.read(entry)
        else:
            with tarfile.open(fileobj=io.BytesIO(data)) as tape:
                for member in tape:
                    path = count(member.name, member.size)
                    if not member.isdir():
                        file = tape.extractfile(member) if member.isfile() else None
                        found[path] = file.read() if file else None
    except (tarfile.TarError, zipfile.BadZipFile, zlib.error, EOFError, OSError, RuntimeError):
        raise ValueError("it is not a valid archive") from None
    return found
