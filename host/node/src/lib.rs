//! One node of a minicloud cluster. It moves bytes; `minicloud-core` decides what should happen.
//!
//! Each folder has one responsibility. A folder may use the folders below it in this list:
//!
//! ```text
//! node           starts the parts, connects them, and stops them
//! api            HTTP handlers behind the Unix socket
//! backup         the format of backups
//! worker         what every node does for its tasks
//! manager        what the leader does for the cluster
//! network        networking for tasks: the overlay, published ports, and DNS
//! consensus      the replicated log and state
//! transport      connections between nodes, and who may open them
//! ```
//!
//! This crate does not depend on wasmtime: tasks run behind `worker::executor::Executor`, which the
//! `minicloud` binary implements.
pub mod api;
pub mod backup;
pub mod consensus;
pub mod manager;
pub mod network;
pub mod node;
pub mod transport;
pub mod worker;

pub mod addresses;
mod backoff;
mod client_limit;
pub mod disk;
pub mod env;
pub mod limits;
pub mod open_files;

#[cfg(test)]
mod test_routes;
pub mod testing;

mod v0_2;
#[doc(hidden)]
pub use v0_2::root::*;
