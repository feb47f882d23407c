"""Prints a line for each use of OpenSSL's random numbers. No two instances may print the same line."""

import sys

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, mlkem, rsa, x25519
from cryptography.hazmat.primitives.ciphers.aead import AESGCM


def lines() -> list[str]:
    # Two signatures with one nonce would reveal this key.
    signature = ec.derive_private_key(7, ec.SECP256R1()).sign(b"milk", ec.ECDSA(hashes.SHA256()))
    return [
        signature.hex(),
        AESGCM.generate_key(256).hex(),
        ed25519.Ed25519PrivateKey.generate().private_bytes_raw().hex(),
        x25519.X25519PrivateKey.generate().private_bytes_raw().hex(),
        mlkem.MLKEM768PrivateKey.generate().private_bytes_raw().hex(),
        hex(ec.generate_private_key(ec.SECP256R1()).private_numbers().private_value),
        hex(rsa.generate_private_key(65537, 2048).private_numbers().p),
    ]


if __name__ == "__main__":
    assert "early" in sys.modules, "the snapshot must have used random numbers"
    print(*(f"random {line}" for line in lines()), sep="\n")
