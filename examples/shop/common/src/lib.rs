//! What the services of the shop share: short forms of `wasi:http`, and `wasi:keyvalue`.
#![cfg(target_family = "wasm")]

mod client;
mod response;

pub use client::get;
pub use response::Response;
pub use wasi::keyvalue::store;

wit_bindgen_rust_macro::generate!({ generate_all });

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
