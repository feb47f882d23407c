//! The capabilities of a task, one module for each: its network, HTTP, clock, log, volumes, files,
//! configs, key-value buckets, and information about the task itself.
pub(crate) mod capture;
pub(crate) mod clocks;
pub(crate) mod config_store;
pub(crate) mod console;
pub(crate) mod files;
pub(crate) mod http;
pub(crate) mod keyvalue;
pub(crate) mod logging;
pub(crate) mod logs;
mod paced;
pub(crate) mod program_host;
pub(crate) mod programs;
pub(crate) mod random;
pub(crate) mod sockets;
pub(crate) mod task;
pub(crate) mod tls;
pub(crate) mod volumes;
