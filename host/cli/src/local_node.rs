//! The nodes on this machine: finds the one that a command uses, connects to it, and starts and stops
//! its process. The process itself is in `minicloud-daemon`.
pub(crate) mod connect;
pub(crate) mod data_dir;
pub(crate) mod resting;
pub(crate) mod stop;
pub(crate) mod users;

#[cfg(has_node)]
mod hidden;
#[cfg(has_node)]
pub(crate) mod launch;
#[cfg(has_node)]
pub(crate) mod leftovers;
#[cfg(has_node)]
pub(crate) mod newer;
#[cfg(has_node)]
pub(crate) mod not_running;
#[cfg(has_node)]
mod of_project;
#[cfg(has_node)]
pub(crate) mod service;
#[cfg(has_node)]
pub(crate) use {
    hidden::run_hidden, launch::start_again, leftovers::is_free, not_running::not_running,
    of_project::create_for_project,
};

#[cfg(not(has_node))]
pub(crate) mod no_node;
#[cfg(not(has_node))]
pub(crate) use no_node::{create_for_project, is_free, not_running, run_hidden, start_again};
