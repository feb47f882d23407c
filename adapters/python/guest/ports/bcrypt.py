"""Becomes `bcrypt._bcrypt`, whose interface depends on the version.

Version 3 uses `ffi` and `lib`, version 4.0 the functions below them, and later versions export the rest.
"""

import base64
import hmac
import importlib.metadata
import operator
import os
import re
import struct
import warnings
from typing import Any

import _bcrypt_calls
from minicloud_runtime.foreign import Array, Interface, Library

# passlib takes a module with `__version__` for another library.
__version_ex__ = importlib.metadata.version("bcrypt")
__title__ = "bcrypt"
__summary__ = importlib.metadata.metadata("bcrypt")["Summary"]
__uri__ = "https://github.com/pyca/bcrypt/"
__author__ = "The Python Cryptographic Authority developers"
__email__ = "cryptography-dev@python.org"
__license__ = "Apache License, Version 2.0"
__copyright__ = f"Copyright {__author__}"

PASSWORD_BYTES_MAX = 72
REFUSES_LONG_PASSWORDS = int(__version_ex__.partition(".")[0]) >= 5
SALT = re.compile(rb"\$*(2[abxy])\$+\+?(\d{1,9})\$+([./A-Za-z0-9]{21}[.Oeu])[^$]*\$*")
STATE_BYTES = 4 * (4 * 256 + 18)
LETTERS = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
ENCODING, DECODING = (
    bytes.maketrans(LETTERS + b"+/", b"./" + LETTERS),
    bytes.maketrans(b"./" + LETTERS, LETTERS + b"+/"),
)

ffi = Interface(_bcrypt_calls, {})
lib: Any = Library(ffi, {})


def encode_base64(data: bytes) -> bytes:
    return base64.b64encode(data).rstrip(b"=").translate(ENCODING)


def hashpass(password: bytes, salt: bytes) -> bytes:
    """`lib.bcrypt_hashpass` would end the password at its first zero byte, so this takes the steps itself."""
    check_bytes(password, salt)
    match = SALT.fullmatch(salt)
    if not match or not 4 <= (cost := int(match[2])) <= 31:
        raise ValueError("Invalid salt")

    key = Array((password + b"\0")[:PASSWORD_BYTES_MAX])
    raw_salt = Array(base64.b64decode(match[3].translate(DECODING) + b"=="))
    state = Array(STATE_BYTES)
    lib.Blowfish_initstate(state)
    lib.Blowfish_expandstate(state, raw_salt, len(raw_salt), key, len(key))
    for _ in range(2**cost):
        lib.Blowfish_expand0state(state, key, len(key))
        lib.Blowfish_expand0state(state, raw_salt, len(raw_salt))

    text = Array(struct.pack("<6I", *struct.unpack(">6I", b"OrpheanBeholderScryDoubt")))
    for _ in range(64):
        lib.blf_enc(state, text, 3)
    digest = struct.pack(">6I", *struct.unpack("<6I", text))[:23]
    return b"$%s$%02d$%s%s" % (match[1], cost, match[3], encode_base64(digest))


def pbkdf(password: bytes, salt: bytes, rounds: int, desired_key_bytes: int) -> bytes:
    check_bytes(password, salt)
    key = Array(desired_key_bytes)
    if lib.bcrypt_pbkdf(password, len(password), salt, len(salt), key, len(key), rounds) != 0:
        raise ValueError("invalid arguments for bcrypt_pbkdf")
    return bytes(key)


def gensalt(rounds: int = 12, prefix: bytes = b"2b") -> bytes:
    check_bytes(prefix)
    if prefix not in (b"2a", b"2b"):
        raise ValueError("Supported prefixes are b'2a' or b'2b'")
    if not 4 <= operator.index(rounds) <= 31:
        raise ValueError("Invalid rounds")
    return b"$%s$%02d$%s" % (prefix, rounds, encode_base64(os.urandom(16)))


def hashpw(password: bytes, salt: bytes) -> bytes:
    check_bytes(password, salt)
    if REFUSES_LONG_PASSWORDS and len(password) > PASSWORD_BYTES_MAX:
        raise ValueError("password cannot be longer than 72 bytes, truncate manually if necessary")
    return hashpass(password, salt)


def checkpw(password: bytes, hashed_password: bytes) -> bool:
    return hmac.compare_digest(hashpw(password, hashed_password), hashed_password)


def kdf(password: bytes, salt: bytes, desired_key_bytes: int, rounds: int, ignore_few_rounds: bool = False) -> bytes:
    check_bytes(password, salt)
    if min(operator.index(desired_key_bytes), operator.index(rounds)) < 0:
        raise OverflowError("desired_key_bytes and rounds must not be negative")
    if not password or not salt:
        raise ValueError("password and salt must not be empty")
    if not 1 <= desired_key_bytes <= 512:
        raise ValueError("desired_key_bytes must be 1-512")
    if rounds < 1:
        raise ValueError("rounds must be 1 or more")

    if rounds < 50 and not ignore_few_rounds:
        warnings.warn(f"bcrypt.kdf() called with only {rounds} round(s), which is not secure", stacklevel=2)
    return pbkdf(password, salt, rounds, desired_key_bytes)


def check_bytes(*values: object) -> None:
    for value in values:
        if not isinstance(value, bytes):
            raise TypeError(f"expected bytes, not {type(value).__name__}")
