//! The API of a node, as its clients see it: the types, a typed client, and the Unix socket that
//! carries the requests.
//!
//! The command line and the tests use the client. The handlers of the node use the same types. This
//! package does not depend on Raft, QUIC or WebAssembly.
pub mod client;
pub mod console;
pub mod image;
pub mod remote;
pub mod socket;
pub mod types;

pub use client::{
    Client, ClientError, Download, ERROR_TRAILER, Lines, NetworkStream, UPGRADE_PROTOCOL,
};
