//! The module `_kdf` of a Python image: PBKDF2 and scrypt, from the crates of RustCrypto.
//!
//! CPython takes both from OpenSSL, which its build for WASI lacks. The only caller is
//! `adapters/python/guest/minicloud_runtime/passwords.py`, which checks the arguments.
#![cfg(all(target_arch = "wasm32", not(test)))]
#![no_std]
#![expect(unsafe_code, reason = "Python has an interface for C")]

mod python;

use core::ffi::CStr;
use core::ptr::null;

use pbkdf2::pbkdf2_hmac;
use python::{Bytes, Method, Module, Object, PyArg_ParseTuple};

static mut METHODS: [Method; 3] = [
    Method::new(c"pbkdf2", pbkdf2),
    Method::new(c"scrypt", scrypt),
    Method::END,
];
static mut MODULE: Module = Module::new(c"_kdf", (&raw const METHODS).cast());

#[unsafe(export_name = "PyInit__kdf")]
extern "C" fn define() -> Object {
    // SAFETY: only Python uses the definition.
    unsafe { python::PyModuleDef_Init(&raw mut MODULE) }
}

/// `pbkdf2(password, salt, hash_name, iterations, length)` returns the key, or `None` for an unknown hash.
extern "C" fn pbkdf2(_module: Object, arguments: Object) -> Object {
    let (mut password, mut salt) = (Bytes::EMPTY, Bytes::EMPTY);
    let (mut name, mut iterations, mut length) = (null(), 0_u32, 0_usize);

    // SAFETY: the format has the types of the variables, and the arguments outlive this call.
    let (password, salt, name) = unsafe {
        let parsed = PyArg_ParseTuple(
            arguments,
            c"y#y#sIn".as_ptr(),
            &raw mut password.start,
            &raw mut password.length,
            &raw mut salt.start,
            &raw mut salt.length,
            &raw mut name,
            &raw mut iterations,
            &raw mut length,
        );
        if parsed == 0 {
            return python::RAISED;
        }
        (password.get(), salt.get(), CStr::from_ptr(name))
    };

    let derive = match name.to_bytes() {
        b"sha1" => pbkdf2_hmac::<sha1::Sha1>,
        b"sha256" => pbkdf2_hmac::<sha2::Sha256>,
        b"sha512" => pbkdf2_hmac::<sha2::Sha512>,
        _ => return python::none(),
    };
    python::bytes(length, |key| derive(password, salt, iterations, key))
}

/// `scrypt(password, salt, log_n, r, p, length)` returns the key.
extern "C" fn scrypt(_module: Object, arguments: Object) -> Object {
    let (mut password, mut salt) = (Bytes::EMPTY, Bytes::EMPTY);
    let (mut log_n, mut r, mut p, mut length) = (0_u8, 0_u32, 0_u32, 0_usize);

    // SAFETY: the format has the types of the variables, and the arguments outlive this call.
    let (password, salt) = unsafe {
        let parsed = PyArg_ParseTuple(
            arguments,
            c"y#y#bIIn".as_ptr(),
            &raw mut password.start,
            &raw mut password.length,
            &raw mut salt.start,
            &raw mut salt.length,
            &raw mut log_n,
            &raw mut r,
            &raw mut p,
            &raw mut length,
        );
        if parsed == 0 {
            return python::RAISED;
        }
        (password.get(), salt.get())
    };

    let parameters = scrypt::Params::new(log_n, r, p).expect("the caller checks the parameters");
    // The crate allocates p blocks, n blocks and one block.
    let needed_bytes = 128 * r as usize * (p as usize + (1 << log_n) + 1);
    if !python::has_memory(needed_bytes.saturating_add(length)) {
        return python::memory_error();
    }

    python::bytes(length, |key| {
        scrypt::scrypt(password, salt, &parameters, key).expect("the caller checks the length");
    })
}
