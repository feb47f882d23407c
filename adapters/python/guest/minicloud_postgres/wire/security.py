"""Decides what `sslmode` and its neighbours mean in a task.

The node does the handshake, and checks as much as libpq would. With the roots of the system, that is its usual check, which
also trusts the authorities of `--egress-ca`.
"""

import functools
import os
import ssl
import sys
from enum import Enum

from . import WireError
from .settings import in_home
from .trust import Trust


class Encryption(Enum):
    NONE = "none"
    IF_OFFERED = "if offered"
    REQUIRED = "required"


# The second attempt follows if the handshake fails or the server refuses the login.
ATTEMPTS = {
    "disable": [Encryption.NONE],
    "allow": [Encryption.NONE, Encryption.REQUIRED],
    "prefer": [Encryption.IF_OFFERED, Encryption.NONE],
}
# Where the usual base images have the public roots.
SYSTEM_ROOTS = {"system", "/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/cert.pem", "/etc/pki/tls/certs/ca-bundle.crt"}
# The node refuses more.
ROOTS_BYTES_MAX = 1024 * 1024
VERSIONS = ["tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"]


def attempts(values: dict[str, str]) -> list[Encryption]:
    """Returns the ways to connect, in their order. Raises an error if the node cannot give what the options demand."""
    mode, roots = values["sslmode"], values.get("sslrootcert")
    if values["gssencmode"] == "require":
        raise WireError("gssencmode=require is not supported: use sslmode=require")
    if values["channel_binding"] == "require":
        raise WireError("channel_binding=require is not supported: remove it, and set sslmode=verify-full")
    if roots == "system" and mode != "verify-full":
        raise WireError(f'weak sslmode "{mode}" may not be used with sslrootcert=system (use "verify-full")')

    if mode != "disable":
        check_handshake(values)
    return ATTEMPTS.get(mode, [Encryption.REQUIRED])


def trust(values: dict[str, str]) -> Trust | None:
    """Returns `None` for the usual check of the node. As in libpq, a file that exists counts in every mode."""
    mode, path = values["sslmode"], values.get("sslrootcert") or in_home(".postgresql/root.crt")
    if path in SYSTEM_ROOTS or mode == "disable":
        return None

    try:
        with open(path, "rb") as file:
            text = file.read(ROOTS_BYTES_MAX + 1).decode("utf-8-sig", errors="replace")
    except (FileNotFoundError, NotADirectoryError):
        if mode.startswith("verify"):
            raise WireError(
                f'root certificate file "{path}" does not exist: provide the file, for example as a secret, '
                "or use the roots of the node with sslrootcert=system"
            ) from None
        return Trust()
    except OSError as error:
        raise WireError(f'could not read root certificate file "{path}": {error.strerror}') from None
    return Trust(path, text, checks_name=mode == "verify-full")


def check_handshake(values: dict[str, str]) -> None:
    has_certificate = os.path.exists(values.get("sslcert") or in_home(".postgresql/postgresql.crt"))
    if values.get("sslcertmode") == "require" or (has_certificate and values.get("sslcertmode") != "disable"):
        raise WireError("client certificates (sslcert) are not supported: log in with a password")
    if values.get("sslcrl") or values.get("sslcrldir"):
        raise WireError("the node does not read revocation lists: remove sslcrl and sslcrldir")
    if values["sslnegotiation"] == "direct":
        raise WireError("sslnegotiation=direct is not supported: remove it")

    for name, allowed in (("ssl_min_protocol_version", VERSIONS[:-1]), ("ssl_max_protocol_version", VERSIONS[-1:])):
        if values.get(name) and values[name].lower() not in allowed:
            raise WireError(f"{name}={values[name]} is not supported, because the node uses TLS 1.2 or 1.3: remove it")


def explain(error: OSError, name: str, trusted: Trust | None) -> str:
    if not isinstance(error, ssl.SSLCertVerificationError):
        return f"SSL error: {error}"

    if "not valid for name" in error.verify_message:
        return f'server certificate does not match host name "{name}": use its name as host, or set sslmode=verify-ca'
    advice = f'check that "{trusted.path}" has its authority' if trusted else "add its authority with --egress-ca FILE"
    return f"SSL error: certificate verify failed ({error.verify_message}): {advice}"


@functools.cache
def report_plain_text(server: str, reason: str) -> None:
    """Writes one line for each server and reason."""
    print(
        f"warning: the connection to PostgreSQL at {server} is not encrypted (sslmode=prefer): {reason}",
        file=sys.stderr,
    )
