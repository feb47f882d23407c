//! A test HTTP service on WASI 0.3 that connects to other servers. It has the commands of `test-egress2`,
//! and these:
//!
//! - `many COUNT COMMAND` runs a command that often at the same time, and counts the results
//! - `hold HOST PORT` opens connections until that fails, and never closes them
#![cfg(target_family = "wasm")]

#[path = "../../egress2/src/data.rs"]
mod data;
mod handler;
mod http;
mod sockets;
mod tls;
