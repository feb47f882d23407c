//! What every node does for its tasks: it gets its tasks from the leader, starts and stops them,
//! and stores their images, volumes and logs.
pub mod agent;
pub mod certificates;
pub mod checkup;
pub mod console;
pub(crate) mod disk_watch;
pub mod executor;
pub mod files;
pub mod images;
pub mod logs;
pub(crate) mod monitor;
pub mod program;
pub mod public_addresses;
pub mod session;
pub mod volumes;
