"""Decides what `sslmode` and its neighbours mean in a task.

The node does the handshake. It always checks the certificate and the name, against the roots of its system and those of
`--egress-ca`. That is what libpq does for `sslmode=verify-full sslrootcert=system`. Options that ask for less get this
check too. Options that ask for more, such as trust in only one authority, are refused.
"""

import functools
import os
import ssl
import sys
from enum import Enum

from . import WireError
from .settings import in_home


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
VERSIONS = ["tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"]
USE_NODE_ROOTS = "set sslmode=verify-full and sslrootcert=system, and add a private authority with --egress-ca FILE"


def attempts(values: dict[str, str]) -> list[Encryption]:
    """Returns the ways to connect, in their order. Raises an error if the node cannot give what the options demand."""
    mode, roots = values["sslmode"], values.get("sslrootcert")
    if values["gssencmode"] == "require":
        raise WireError("gssencmode=require is not supported: use sslmode=require")
    if values["channel_binding"] == "require":
        raise WireError(
            "channel_binding=require is not supported: remove it and set sslmode=require, "
            "with which the node checks the certificate and the name of the server"
        )
    if roots == "system" and mode != "verify-full":
        raise WireError(f'weak sslmode "{mode}" may not be used with sslrootcert=system (use "verify-full")')

    if mode != "disable":
        check_handshake(values)
    if mode in ATTEMPTS:
        return ATTEMPTS[mode]

    path = roots or in_home(".postgresql/root.crt")
    if path not in SYSTEM_ROOTS:
        if os.path.exists(path):
            raise WireError(f'the node cannot limit its trust to the file "{path}" (sslrootcert): {USE_NODE_ROOTS}')
        if mode != "require":
            raise WireError(f'root certificate file "{path}" does not exist: {USE_NODE_ROOTS}')
    return [Encryption.REQUIRED]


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


def explain(error: OSError, name: str) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return (
            "the node checks the server's certificate for every sslmode, and does not accept it: add it or its "
            f"authority with --egress-ca FILE; it must not have expired, and must have {name} as a subjectAltName"
        )
    return f"SSL error: {error}"


@functools.cache
def report_plain_text(server: str, reason: str) -> None:
    """Writes one line for each server and reason."""
    print(
        f"warning: the connection to PostgreSQL at {server} is not encrypted (sslmode=prefer): {reason}",
        file=sys.stderr,
    )
