"""Takes the place of cryptography's bindings for cffi, through which pyOpenSSL calls OpenSSL.

It has only what cryptography itself reads. Any other name raises an error.
"""

import importlib
from types import ModuleType
from typing import NoReturn


def missing(name: str) -> NoReturn:
    raise AttributeError(f"cannot use {name} in WebAssembly, which has no cffi: use the interface of cryptography")


def openssl_version() -> int:
    return int(importlib.import_module("cryptography.hazmat.bindings._rust").openssl.openssl_version())


ffi = ModuleType("ffi")
vars(ffi).update(__getattr__=missing, string=bytes)

lib = ModuleType("lib")
# Each of these says whether `lib` has a group of functions.
conditions = importlib.import_module("cryptography.hazmat.bindings.openssl._conditional").CONDITIONAL_NAMES
vars(lib).update(
    dict.fromkeys(conditions, 0),
    __getattr__=missing,
    CRYPTOGRAPHY_PACKAGE_VERSION=importlib.import_module("cryptography").__version__.encode(),
    Cryptography_HAS_EVP_PKEY_DHX=1,
    OpenSSL_version_num=openssl_version,
)
