//! The capabilities of a task, one module for each: its network, HTTP, clock, log, volumes, files,
//! configs, key-value buckets, and information about the task itself.
pub mod capture;
pub mod clocks;
pub mod config_store;
pub mod console;
pub mod files;
pub mod http;
pub mod keyvalue;
pub mod logging;
pub mod logs;
mod paced;
pub mod program_host;
pub mod programs;
pub mod random;
pub mod sockets;
pub mod task;
pub mod tls;
pub mod volumes;
