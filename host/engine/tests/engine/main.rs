//! Tests of the engine with real components on a real virtual network, without a cluster.
//!
//! Build the components first: `cd guests && cargo build --release --target wasm32-wasip2`.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod cache;
mod commands;
mod components;
mod dockercoins;
mod draining;
mod exceptions;
mod files;
mod http_services;
mod images;
mod instances;
mod keyvalue;
mod lifecycle;
mod limits;
mod local_requests;
mod pool;
mod recursion;
#[cfg(target_os = "linux")]
mod recycling;
mod registry;
mod slow_clients;
mod sockets;
mod stuck_requests;
mod support;
mod suspension;
mod volumes;
mod wat_command;
