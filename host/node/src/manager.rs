//! The duties of a manager. The leader plans changes, tells each node which tasks to run, carries out deployments
//! and uploads backups. Every manager admits nodes, watches them, and gives tasks their secrets and configs.
pub(crate) mod buckets;
pub mod certificates;
mod compilations;
pub mod deployments;
pub mod dispatcher;
pub mod files;
pub mod join;
pub mod leader;
pub mod liveness;
pub(crate) mod monitor;
pub(crate) mod pacing;
pub(crate) mod progress;
pub(crate) mod scheduled_backups;
pub mod seal;
pub(crate) mod standby;
pub(crate) mod upgrade;
