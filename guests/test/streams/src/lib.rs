//! An HTTP component for the tests of routes. Its paths:
//!
//! - `/test.Echo/Echo` is a gRPC method that returns each message, and ends with the status `NOT_FOUND` if
//!   the last one is `fail`
//! - `/echo` returns the request body while it arrives
//! - `/events?ms=100` sends two server-sent events, with this pause between them
//! - `/empty` responds with the status 204
//! - `/late?ms=100` responds after this time
//! - `/lookup` responds after a call of `wasi:keyvalue`
//! - all others return the host name of the task and the path

#[cfg(target_family = "wasm")]
mod bindings;
#[cfg(target_family = "wasm")]
mod handler;
