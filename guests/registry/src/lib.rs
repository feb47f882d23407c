//! `registry`: an OCI registry that stores its data in a volume. It implements the Distribution
//! Specification 1.1 and serves every client that can reach it.
//!
//! Blobs are received and hashed in chunks. A blob gets its name only when it is complete, has the
//! right digest and is synced to disk. Decisions are pure functions or methods of [`store::Store`],
//! which uses plain files. Only `handler`, `answer`, `content`, `upload` and the
//! modules in `store` use WASI.

pub mod digest;
pub mod fault;
pub mod manifest;
pub mod name;
pub mod page;
pub mod query;
pub mod range;
pub mod referrers;
pub mod route;
pub mod store;

#[cfg(target_family = "wasm")]
mod answer;
#[cfg(target_family = "wasm")]
mod content;
#[cfg(target_family = "wasm")]
mod handler;
#[cfg(target_family = "wasm")]
mod upload;
