"""`hashlib.scrypt` and `hashlib.pbkdf2_hmac`, with which frameworks store passwords. `guests/kdf` computes them."""

import hashlib
import hmac
import math
import operator

import _kdf

# The limits of OpenSSL, and of the argument `maxmem`.
SCRYPT_MEMORY_DEFAULT_BYTES = 32 * 1024 * 1024
NUMBER_MAX = 2**31 - 1


def install() -> None:
    vars(hashlib).update(pbkdf2_hmac=pbkdf2_hmac, scrypt=scrypt)


def pbkdf2_hmac(hash_name: str, password: bytes, salt: bytes, iterations: int, dklen: int | None = None) -> bytes:
    password, salt = bytes(memoryview(password)), bytes(memoryview(salt))
    algorithm = hashlib.new(hash_name.lower())
    length = algorithm.digest_size if dklen is None else dklen
    check_number("the number of iterations", iterations)
    check_number("the key length", length)

    key: bytes | None = _kdf.pbkdf2(password, salt, algorithm.name, iterations, length)
    return key or with_other_hash(hmac.new(password, digestmod=algorithm.name), salt, iterations, length)


def with_other_hash(keyed: hmac.HMAC, salt: bytes, iterations: int, length: int) -> bytes:
    """The library has only the usual hashes, SHA-1, SHA-256 and SHA-512, because every image contains it."""
    blocks = []
    for index in range(math.ceil(length / keyed.digest_size)):
        message, total = salt + (index + 1).to_bytes(4, "big"), 0
        for _ in range(iterations):
            signer = keyed.copy()
            signer.update(message)
            message = signer.digest()
            total ^= int.from_bytes(message, "big")
        blocks.append(total.to_bytes(keyed.digest_size, "big"))
    return b"".join(blocks)[:length]


def scrypt(password: bytes, *, salt: bytes, n: int, r: int, p: int, maxmem: int = 0, dklen: int = 64) -> bytes:
    password, salt = bytes(memoryview(password)), bytes(memoryview(salt))
    if n < 2 or n & (n - 1):
        raise ValueError("n must be a power of 2")
    for name, number in {"r": r, "p": p, "the key length": dklen}.items():
        check_number(name, number)
    if not 0 <= maxmem <= NUMBER_MAX:
        raise ValueError(f"maxmem must be between 0 and {NUMBER_MAX}")
    if 128 * r * (n + 2 + p) > (maxmem or SCRYPT_MEMORY_DEFAULT_BYTES):
        raise ValueError("memory limit exceeded: raise maxmem, or lower n, r or p")

    return bytes(_kdf.scrypt(password, salt, n.bit_length() - 1, r, p, dklen))


def check_number(name: str, number: int) -> None:
    if not 1 <= operator.index(number) <= NUMBER_MAX:
        raise ValueError(f"{name} must be between 1 and {NUMBER_MAX}")
