//! The nodes on this machine: finds the one that a command uses, connects to it, and starts and stops
//! its process. The process itself is in `minicloud-daemon`.
pub mod connect;
pub mod data_dir;
pub mod launch;
pub mod leftovers;
pub mod resting;
pub mod service;
pub mod stop;
