//! The nodes on this machine: finds the one that a command uses, connects to it, and starts and stops
//! its process. The process itself is in `minicloud-daemon`.
pub mod connect;
pub mod data_dir;
pub mod resting;
pub mod stop;
pub mod users;

#[cfg(has_node)]
mod hidden;
#[cfg(has_node)]
pub mod launch;
#[cfg(has_node)]
pub mod leftovers;
#[cfg(has_node)]
pub mod not_running;
#[cfg(has_node)]
mod of_project;
#[cfg(has_node)]
pub mod service;
#[cfg(has_node)]
pub use {
    hidden::run_hidden, launch::start_again, leftovers::is_free, not_running::not_running,
    of_project::create_for_project,
};

#[cfg(not(has_node))]
pub mod no_node;
#[cfg(not(has_node))]
pub use no_node::{create_for_project, is_free, not_running, run_hidden, start_again};
