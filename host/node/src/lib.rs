//! One node of a minicloud cluster. It moves bytes; `minicloud-core` decides what should happen.
//!
//! Each folder has one responsibility. A folder may use the folders below it in this list:
//!
//! ```text
//! node           starts the parts, connects them, and stops them
//! api            HTTP handlers behind the Unix socket
//! backup         gathers the backup of the cluster
//! worker         what every node does for its tasks
//! manager        what the leader does for the cluster
//! ```
//!
//! The layers below them are the packages `minicloud-node-*`.
//!
//! This crate does not depend on wasmtime: tasks run behind `worker::executor::Executor`, which the
//! `minicloud` binary implements.
pub mod api;
pub mod backup;
pub mod manager;
mod migrate;
pub mod node;
pub mod worker;

pub mod addresses;
pub mod limits;
mod spawn;
mod task_log;

pub mod testing;

use spawn::spawn;
