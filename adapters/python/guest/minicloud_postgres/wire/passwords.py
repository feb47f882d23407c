"""Answers the server's requests for a password: in clear text, with MD5, or with SCRAM-SHA-256 (RFC 5802)."""

import base64
import functools
import hashlib
import hmac
import os
import re
import stringprep
import unicodedata

from . import WireError
from .conninfo import to_bytes
from .messages import message

OK, CLEAR_TEXT, MD5, SASL, SASL_CONTINUE, SASL_FINAL = 0, 3, 5, 10, 11, 12
METHODS = {CLEAR_TEXT: "password", MD5: "md5", SASL: "scram-sha-256"}
KNOWN_METHODS = {*METHODS.values(), "gss", "sspi", "none"}
MECHANISM = b"SCRAM-SHA-256"
ITERATIONS = 4096
CHALLENGE = re.compile(rb"r=([^,]+),s=((?:[\w+/=]{4})+),i=([1-9][0-9]{0,8})")
PROHIBITED = ("a1", "c12", "c21_c22", "c3", "c4", "c5", "c6", "c7", "c8", "c9")


class Login:
    def __init__(self, user: str, password: str, require_auth: str) -> None:
        self.user, self.password = user, password
        self.allowed = allowed_methods(require_auth)
        self.method = "none"
        self.is_accepted = False
        self.nonce = base64.b64encode(os.urandom(18))
        self.server_proof: bytes | None = None
        self.is_server_proven = False

    def answer(self, request: bytes) -> bytes:
        code, data = int.from_bytes(request[:4], "big"), request[4:]
        if code in METHODS and self.method == "none":
            self.method = METHODS[code]
        elif code != OK and not (code in (SASL_CONTINUE, SASL_FINAL) and self.method == METHODS[SASL]):
            raise WireError(f"authentication method {code} is not supported: let the server ask for a password")
        if self.method not in self.allowed:
            raise WireError(f'the server uses the authentication method "{self.method}", which require_auth forbids')

        if code == OK:
            if self.method == METHODS[SASL] and not self.is_server_proven:
                raise WireError("the server has not proved that it knows the password")
            self.is_accepted = True
            return b""
        if not self.password:
            raise WireError("fe_sendauth: no password supplied")

        if code == CLEAR_TEXT:
            return message(b"p", to_bytes(self.password) + b"\0")
        if code == MD5:
            return message(b"p", md5(md5(to_bytes(self.password + self.user))[3:] + data) + b"\0")
        if code == SASL:
            if MECHANISM not in data.split(b"\0"):
                raise WireError("none of the server's SASL authentication mechanisms are supported")
            first = b"n,,n=,r=" + self.nonce
            return message(b"p", MECHANISM + b"\0" + len(first).to_bytes(4, "big") + first)
        if code == SASL_CONTINUE:
            return message(b"p", self.prove(data))

        if self.server_proof is None or not hmac.compare_digest(data, self.server_proof):
            raise WireError("incorrect server signature")
        self.is_server_proven = True
        return b""

    def prove(self, challenge: bytes) -> bytes:
        match = CHALLENGE.fullmatch(challenge)
        if not match or not match[1].startswith(self.nonce):
            raise WireError("malformed SCRAM message")

        client_key, server_key = keys(self.password, base64.b64decode(match[2]), int(match[3]))
        final = b"c=biws,r=" + match[1]
        transcript = b",".join([b"n=,r=" + self.nonce, challenge, final])
        signature = sign(hashlib.sha256(client_key).digest(), transcript)
        self.server_proof = b"v=" + base64.b64encode(sign(server_key, transcript))
        return final + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(client_key, signature, strict=True)))


def allowed_methods(require_auth: str) -> set[str]:
    items = require_auth.split(",") if require_auth else []
    names = {item.removeprefix("!") for item in items}
    if names - KNOWN_METHODS or len({item.startswith("!") for item in items}) > 1:
        raise WireError(f'invalid require_auth value: "{require_auth}"')
    return names if items and not require_auth.startswith("!") else KNOWN_METHODS - names


def encrypt(password: bytes, user: bytes, algorithm: bytes) -> bytes:
    """Returns what the server stores for a password."""
    if algorithm in (b"md5", b"on", b"off"):
        return md5(password + user)
    if algorithm != b"scram-sha-256":
        raise WireError(f'unrecognized password encryption algorithm "{algorithm.decode(errors="replace")}"')

    salt = os.urandom(16)
    client_key, server_key = keys(password.decode(errors="surrogateescape"), salt, ITERATIONS)
    stored = b":".join(map(base64.b64encode, (hashlib.sha256(client_key).digest(), server_key)))
    return b"%s$%d:%s$%s" % (MECHANISM, ITERATIONS, base64.b64encode(salt), stored)


# Django connects for each request by default, and the server sends the same salt each time.
@functools.lru_cache(maxsize=8)
def keys(password: str, salt: bytes, iterations: int) -> tuple[bytes, bytes]:
    salted = hashlib.pbkdf2_hmac("sha256", to_bytes(normalized(password)), salt, iterations)
    return sign(salted, b"Client Key"), sign(salted, b"Server Key")


def normalized(password: str) -> str:
    """Applies SASLprep (RFC 4013). Like the server, it leaves a password that breaks those rules as it is."""
    if password.isascii():
        return password

    spaced = (" " if stringprep.in_table_c12(letter) else letter for letter in password)
    text = "".join(letter for letter in spaced if not stringprep.in_table_b1(letter))
    if not text or any(getattr(stringprep, f"in_table_{table}")(letter) for table in PROHIBITED for letter in text):
        return password

    right_to_left = [stringprep.in_table_d1(letter) for letter in text]
    if any(right_to_left) and (any(map(stringprep.in_table_d2, text)) or not (right_to_left[0] and right_to_left[-1])):
        return password
    return unicodedata.normalize("NFKC", text)


def sign(key: bytes, data: bytes) -> bytes:
    return hmac.digest(key, data, "sha256")


def md5(data: bytes) -> bytes:
    return b"md5" + hashlib.md5(data).hexdigest().encode()
