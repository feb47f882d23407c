"""Runs in a task. The wheel for Linux has made the expected values, and passes all but the last test."""

import datetime
import hashlib
import unittest

import jwt
from cryptography import x509
from cryptography.exceptions import InvalidSignature, InvalidTag
from cryptography.fernet import Fernet, InvalidToken
from cryptography.hazmat.bindings.openssl.binding import Binding
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

KEY = bytes(range(32))
# Two Mersenne primes make a key that is short to write, and good only for a test.
P, Q = 2**1279 - 1, 2**2203 - 1


def rsa_key() -> rsa.RSAPrivateKey:
    d = rsa.rsa_recover_private_exponent(65537, P, Q)
    parts = (rsa.rsa_crt_dmp1(d, P), rsa.rsa_crt_dmq1(d, Q), rsa.rsa_crt_iqmp(P, Q))
    numbers = rsa.RSAPrivateNumbers(P, Q, d, *parts, rsa.RSAPublicNumbers(65537, P * Q))
    return numbers.private_key(unsafe_skip_rsa_key_validation=True)


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


class ResultsTest(unittest.TestCase):
    def test_fernet(self) -> None:
        fernet = Fernet(b"A" * 43 + b"=")
        token = b"gAAAAABfXhAA0mp4wsloSNNudam0xTRlnGMdHeBGLx18Bg5xAwUrbJMv65zdwkJCBLHrgs6IUkoiEOtqj1IiBkfcgBAzEZtnyQ=="
        self.assertEqual(fernet.decrypt(token), b"milk")
        self.assertRaises(InvalidToken, fernet.decrypt, token, ttl=60)
        self.assertEqual(fernet.decrypt(fernet.encrypt(b"tea"), ttl=60), b"tea")

    def test_aes_gcm(self) -> None:
        sealed = AESGCM(KEY).encrypt(KEY[:12], b"milk" * 1000, b"shop")
        self.assertEqual(digest(sealed), "1283c5c389ff443a")
        self.assertRaises(InvalidTag, AESGCM(KEY).decrypt, KEY[:12], sealed, b"shoe")

    def test_rsa(self) -> None:
        key = rsa_key()
        self.assertEqual(digest(key.sign(b"milk", padding.PKCS1v15(), hashes.SHA256())), "e689cf4ad562a531")
        oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
        self.assertEqual(key.decrypt(key.public_key().encrypt(b"milk", oaep), oaep), b"milk")

    def test_elliptic_curves(self) -> None:
        key, method = ec.derive_private_key(7, ec.SECP256R1()), ec.ECDSA(hashes.SHA256(), deterministic_signing=True)
        signature = key.sign(b"milk", method)
        self.assertEqual(digest(signature), "2074de5f9525d307")
        self.assertRaises(InvalidSignature, key.public_key().verify, signature, b"tea", method)

    def test_a_certificate_with_ed25519(self) -> None:
        key, name = ed25519.Ed25519PrivateKey.from_private_bytes(KEY), x509.Name.from_rfc4514_string("CN=shop")
        start, end = (datetime.datetime(year, 1, 1, tzinfo=datetime.UTC) for year in (2020, 2060))
        builder = x509.CertificateBuilder(name, name, key.public_key(), 2**100, start, end)
        pem = builder.sign(key, None).public_bytes(serialization.Encoding.PEM)
        self.assertEqual(digest(pem), "70dc57171bb258a8")

        certificate = x509.load_pem_x509_certificate(pem)
        certificate.verify_directly_issued_by(certificate)
        self.assertEqual(certificate.not_valid_after_utc, end)

    def test_tokens(self) -> None:
        keys = (rsa_key(), rsa.generate_private_key(65537, 2048))
        right, wrong = (jwt.Key.load(key.public_key(), "PS256") for key in keys)
        token = jwt.encode({"sub": "7"}, jwt.Key.load(keys[0], "PS256"), "PS256")
        self.assertEqual(jwt.decode(token, right, ["PS256"]), {"sub": "7"})
        self.assertRaises(jwt.InvalidSignatureError, jwt.decode, token, wrong, ["PS256"])

    def test_the_bindings_for_cffi_raise_an_error(self) -> None:
        for part, name in ((Binding.lib, "X509_new"), (Binding.ffi, "new")):
            self.assertRaisesRegex(AttributeError, f"cannot use {name} in WebAssembly", getattr, part, name)
