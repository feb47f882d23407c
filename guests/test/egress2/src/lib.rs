//! A test HTTP service on WASI 0.2 that connects to other servers. The path of a request is a command,
//! with commas between its words. The response is the result or the error code.
//!
//! - `get URL`; `get-late URL` finishes its empty body only after the response has arrived
//! - `post URL BYTES` announces the length of its body, and `put URL BYTES` does not
//! - `trap URL BYTES` is like `put`, but traps instead of finishing the body
//! - `tcp HOST PORT BYTES` sends data, closes its direction, and reads the answer
//! - `udp HOST PORT` sends a datagram on a connected socket, and `udp-to HOST PORT` on an unconnected one
//! - `tls HOST PORT BYTES` stores a file on an HTTPS server and fetches it, and reads only after all writes
#![cfg(target_family = "wasm")]

mod data;
mod handler;
mod http;
mod sockets;
mod tls;
