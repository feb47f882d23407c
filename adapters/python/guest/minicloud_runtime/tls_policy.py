"""The settings of an `SSLContext` that make a handshake stricter. The node applies them, or the handshake fails."""

import base64
import contextlib
import os
import re
from collections.abc import Iterator
from typing import Any

from componentize_py_types import Err
from wit_world.imports import trust

from . import keys, tls_ciphers
from .tls_constants import Options, TLSVersion, VerifyFlags, VerifyMode
from .tls_errors import SSLError

# The roots of the node take the place of these collections of public roots.
PUBLIC_ROOTS = re.compile(
    r"""(?x) /site-packages/.*/cacerts?\.(pem|txt) | /etc/ssl/(certs|cert\.pem|certs/ca-certificates\.crt)
    | /etc/pki/tls/certs/ca-bundle\.crt"""
)
# OpenSSL finds the certificates of a folder by such names.
HASHED_NAME = re.compile(r"[0-9a-f]{8}\.\d+")
# See `host/engine/src/guest/capability/tls/trust.rs`.
NO_COMMON_NAME = "Names: subjectAltName"
CERTIFICATE = re.compile(r"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----")


class Policy:
    def __init__(self) -> None:
        self.authorities: list[str] = []
        self.has_public_roots = False
        # What the node cannot do, by the name of the setting.
        self.unsupported: dict[str, str] = {}

    def add_defaults(self) -> None:
        """OpenSSL reads a file and a folder. The roots of the system remain unless variables replace both."""
        file, folder = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")
        self.has_public_roots |= file is None or folder is None
        for cafile, capath in ((file, None), (None, folder)):
            with contextlib.suppress(OSError, TypeError):
                self.add(cafile, capath, None)

    def add(self, cafile: Any, capath: Any, cadata: Any) -> None:
        if cafile is None and capath is None and cadata is None:
            raise TypeError("cafile, capath and cadata cannot be all omitted")

        if cafile is not None and not self.takes_public(cafile):
            self.add_text(read(cafile))
        if capath is not None and not self.takes_public(capath):
            names = filter(HASHED_NAME.fullmatch, os.listdir(capath) if os.path.isdir(capath) else [])
            # An empty folder trusts nobody.
            self.authorities += ["", *(read(os.path.join(capath, name)) for name in names)]
        if cadata is not None:
            self.add_text(cadata if isinstance(cadata, str) else pem_of(bytes(cadata)))

    def takes_public(self, path: Any) -> bool:
        is_public = bool(PUBLIC_ROOTS.fullmatch(os.path.normpath(os.fsdecode(path))))
        self.has_public_roots |= is_public
        return is_public

    def add_text(self, text: str) -> None:
        if not (found := CERTIFICATE.findall(text)) and "BEGIN X509 CRL" not in text:
            raise SSLError(9, "no certificate or crl found: use the format PEM")
        self.authorities += ["", *found]

    def set_ciphers(self, ciphers: str) -> None:
        self.unsupported.pop("ciphers", None)
        if missing := tls_ciphers.excluded_by(ciphers):
            self.unsupported["ciphers"] = f"the node also offers {missing[0]}, so allow it"

    def check(self, context: Any) -> None:
        unsupported = dict(self.unsupported)
        needs_newest = context.minimum_version in (TLSVersion.TLSv1_3, TLSVersion.MAXIMUM_SUPPORTED)
        if needs_newest or context.options & Options.OP_NO_TLSv1_2:
            unsupported["minimum_version"] = "the node also offers TLS 1.2, so allow it"
        if context.verify_flags & VerifyFlags.VERIFY_CRL_CHECK_LEAF:
            unsupported["verify_flags"] = "the node reads no lists of revoked certificates"

        for key, remedy in unsupported.items():
            if not keys.is_skipped("ssl", key):
                raise SSLError(1, keys.refusal("ssl", key, key, remedy))

    def own_authorities(self, context: Any) -> str | None:
        """Returns the only authorities that the context trusts, or None if the roots of the node apply."""
        if self.has_public_roots or not self.authorities or context.verify_mode == VerifyMode.CERT_NONE:
            return None
        return "\n".join([*([] if context.hostname_checks_common_name else [NO_COMMON_NAME]), *self.authorities])


@contextlib.contextmanager
def trusting(authorities: str | None) -> Iterator[None]:
    """Applies to the handshakes that begin inside the block."""
    if authorities is None:
        yield
        return

    try:
        trust.replace(authorities, True)
    except Err as error:
        raise SSLError(1, f"cannot use the authorities of the context: {error.value}") from None
    try:
        yield
    finally:
        trust.reset()


def read(path: Any) -> str:
    with open(path, encoding="ascii", errors="replace") as file:
        return file.read()


def pem_of(data: bytes) -> str:
    """`data` has certificates in the format DER, one after the other."""
    texts = []
    while data[:2] == b"\x30\x82":
        size = 4 + int.from_bytes(data[2:4], "big")
        texts.append(
            f"-----BEGIN CERTIFICATE-----\n{base64.encodebytes(data[:size]).decode()}-----END CERTIFICATE-----"
        )
        data = data[size:]
    return "\n".join(texts)
