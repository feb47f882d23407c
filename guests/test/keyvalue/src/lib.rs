//! A test HTTP service on WASI 0.2 that uses both drafts of `wasi:keyvalue`, and `wasi:logging`.
#![cfg(target_family = "wasm")]

mod bindings;
mod check;
mod handler;
