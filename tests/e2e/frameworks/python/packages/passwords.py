"""The hashes must be those of Python on Linux, which has made the constants."""

import hashlib
from unittest import TestCase

import argon2
import bcrypt
from django.contrib.auth.hashers import Argon2PasswordHasher

BCRYPT = b"$2b$04$Y2Hrp4NjUmaVzJ.VU08Zzeo58YBID/UXB86wpAYTeoATqOVMN5zk2"
ARGON2 = "$argon2id$v=19$m=1024,t=3,p=4$dzFR5Jc9X3+9HLZ1q4l5EA$Ijz++/PBf9bRpJ42niWCQVTBWUVDqKtxWHlLax7dT04"
SCRYPT = "1b645c210094a1836cb89dd97a418f5f"
PBKDF2_ENDS = {
    "sha1": "4e88e0450078692597c7889daa45182a",
    "sha256": "b65390c7f75d52e3cc9847b892df2df0",
    "sha384": "63f63c0ceb674e56a82b853edb2d5bef",
    "sha512": "a03b23556d705c30981708ffc3b4237f",
}

expect = TestCase().assertRaises


def check() -> None:
    assert hashlib.scrypt(b"milk", salt=b"salt", n=1024, r=3, p=2, dklen=16).hex() == SCRYPT
    for name, end in PBKDF2_ENDS.items():
        assert hashlib.pbkdf2_hmac(name, b"p" * 130, b"salt", 1000, 70).hex().endswith(end), name

    assert bcrypt.checkpw(b"milk\0tea", BCRYPT)
    assert not bcrypt.checkpw(b"milk\0", bcrypt.hashpw(b"milk\0tea", bcrypt.gensalt(4)))

    hasher = argon2.PasswordHasher(memory_cost=1024)
    assert hasher.verify(ARGON2, "milk") and not hasher.check_needs_rehash(ARGON2)
    assert hasher.verify(hasher.hash("tea"), "tea")
    expect(argon2.exceptions.VerifyMismatchError, hasher.verify, ARGON2, "tea")

    # A lack of memory must neither look like a wrong password nor stop the instance.
    expect(MemoryError, Argon2PasswordHasher().verify, "milk", "argon2" + ARGON2.replace("m=1024", "m=1000000"))
    expect(MemoryError, hashlib.scrypt, b"milk", salt=b"salt", n=2**20, r=8, p=1, maxmem=2**31 - 1)
