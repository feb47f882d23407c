//! A test program that tries to exhaust the resources of its node. The first argument selects the
//! attack.
//!
//! Each attack prints a line that starts with `done:`. The program then keeps what it has taken until
//! it is stopped.

#[cfg(target_family = "wasm")]
mod connections;
#[cfg(target_family = "wasm")]
mod files;
#[cfg(target_family = "wasm")]
mod memory;
#[cfg(target_family = "wasm")]
mod run;
