"""The part of PBKDF2 and scrypt that is in Python. `tests/e2e/frameworks/python/packages` tests `guests/kdf`."""

import hashlib
import sys
import types
import unittest

# This library knows no hash, and has no scrypt.
sys.modules["_kdf"] = types.SimpleNamespace(pbkdf2=lambda *_: None)

from minicloud_runtime import passwords


class PasswordsTest(unittest.TestCase):
    def test_other_hashes_agree_with_openssl(self):
        for arguments in [
            ("md5", b"", b"", 1),
            ("SHA384", bytearray(b"p" * 200), b"s" * 100, 100, 70),
            ("sha3_256", b"password", b"salt", 3, 1),
        ]:
            with self.subTest(arguments):
                self.assertEqual(passwords.pbkdf2_hmac(*arguments), hashlib.pbkdf2_hmac(*arguments))

    def test_invalid_arguments_do_not_reach_the_library(self):
        for n, r, p in [(0, 1, 1), (1, 1, 1), (3, 1, 1), (2, 0, 1), (2, 1, 0), (2**40, 1, 1), (32768, 8, 1)]:
            with self.subTest(n=n, r=r, p=p), self.assertRaises(ValueError):
                passwords.scrypt(b"", salt=b"", n=n, r=r, p=p)
        self.assertRaises(ValueError, passwords.scrypt, b"", salt=b"", n=2, r=1, p=1, dklen=0)

        for name, iterations, length in [("sha256", 0, 1), ("sha256", 2**32 + 1, 1), ("sha256", 1, 0), ("none", 1, 1)]:
            self.assertRaises(ValueError, passwords.pbkdf2_hmac, name, b"", b"", iterations, length)
