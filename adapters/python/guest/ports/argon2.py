"""Becomes `_argon2_cffi_bindings._ffi`. The names and values are those of argon2.h."""

from collections.abc import Callable
from typing import Any

import _argon2_calls
from minicloud_runtime.foreign import Interface, Library

CONTEXT = """
    out outlen pwd pwdlen salt saltlen secret secretlen ad adlen t_cost m_cost lanes threads version allocate_cbk
    free_cbk flags
"""
CONSTANTS = {
    "Argon2_d": 0,
    "Argon2_i": 1,
    "Argon2_id": 2,
    "ARGON2_OK": 0,
    "ARGON2_VERIFY_MISMATCH": -35,
    "ARGON2_VERSION_10": 0x10,
    "ARGON2_VERSION_13": 0x13,
    "ARGON2_VERSION_NUMBER": 0x13,
    "ARGON2_DEFAULT_FLAGS": 0,
    "ARGON2_FLAG_CLEAR_PASSWORD": 1,
    "ARGON2_FLAG_CLEAR_SECRET": 2,
    "ARGON2_MIN_LANES": 1,
    "ARGON2_MIN_MEMORY": 8,
    "ARGON2_MIN_OUTLEN": 4,
    "ARGON2_MIN_PWD_LENGTH": 0,
    "ARGON2_MIN_SALT_LENGTH": 8,
    "ARGON2_MIN_TIME": 1,
}
MEMORY_ALLOCATION_ERROR = -22


def checked(function: Callable[..., int]) -> Callable[..., int]:
    """argon2-cffi reports this failure as a `VerificationError`, which Django and pwdlib take for a wrong password."""

    def call(*arguments: object) -> int:
        if (result := function(*arguments)) == MEMORY_ALLOCATION_ERROR:
            raise MemoryError("the task has too little memory for this argon2 hash: raise --limit-memory")
        return result

    return call


ffi = Interface(_argon2_calls, {"argon2_context *": CONTEXT.split()})
lib: Any = Library(ffi, CONSTANTS)
lib.argon2_hash, lib.argon2_verify = checked(lib.argon2_hash), checked(lib.argon2_verify)
