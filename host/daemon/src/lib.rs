//! The process of a node. It connects the node with the engine and keeps its log.
//!
//! It parses no flags, and gets its access to the terminal from the command line, its only caller.
mod bundled;
mod executor;
mod log;
mod log_file;
mod log_queue;
mod log_repeats;
mod process;
mod supervisor;
mod systemd;

pub use executor::COMPILER_SUBCOMMAND;
pub use log_file::{LOG_FILE, PREVIOUS_LOG_FILE};
pub use process::{DaemonRequest, SUBCOMMAND, background, foreground, spawn};
pub use supervisor::{SUPERVISOR_SUBCOMMAND, supervise};
pub use systemd::{
    RequestFailed, SERVICE_ERROR, SERVICE_MARKER, SERVICE_REQUEST, SERVICE_SUBCOMMAND, service,
};
