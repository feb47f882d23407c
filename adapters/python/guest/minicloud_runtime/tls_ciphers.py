"""Evaluates a cipher list of OpenSSL for the cipher suites that the node offers with TLS 1.2.

Many packages set such a list only to exclude weak suites, which the node lacks anyway. See `man openssl-ciphers`.
"""

import re

COMMON = "ALL DEFAULT HIGH TLSv1.2 ECDHE EECDH kECDHE kEECDH ECDH"
SIGNATURES = {"ECDSA": "ECDSA aECDSA", "RSA": "aRSA"}
CIPHERS = {
    "AES128-GCM-SHA256": "AES AES128 AESGCM",
    "AES256-GCM-SHA384": "AES AES256 AESGCM",
    "CHACHA20-POLY1305": "CHACHA20",
}
# Each suite with the words that select it.
SUITES = {
    f"ECDHE-{signature}-{cipher}": {f"ECDHE-{signature}-{cipher}", *f"{COMMON} {signers} {kinds}".split()}
    for signature, signers in SIGNATURES.items()
    for cipher, kinds in CIPHERS.items()
}
# Higher levels demand longer keys than the node does.
SECURITY_LEVEL_MAX = 2


def excluded_by(text: str) -> list[str]:
    allowed: set[str] = set()
    banned: set[str] = set()
    for word in re.split("[:, ]+", text):
        if (level := re.search(r"@SECLEVEL=(\d)", word)) and int(level[1]) > SECURITY_LEVEL_MAX:
            return [f"security level {SECURITY_LEVEL_MAX}"]

        wanted = set(word.partition("@")[0].lstrip("!-+").split("+"))
        selected = {name for name, words in SUITES.items() if wanted <= words}
        if word.startswith("!"):
            banned |= selected
        elif word.startswith("-"):
            allowed -= selected
        elif not word.startswith("+"):
            allowed |= selected
    return [name for name in SUITES if name in banned or name not in allowed]
