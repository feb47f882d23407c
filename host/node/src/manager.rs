//! The duties of a manager. The leader plans changes and tells each node which tasks to run. Every
//! manager admits nodes and gives tasks their secrets and configs.
pub(crate) mod buckets;
pub mod certificates;
mod compilations;
pub mod dispatcher;
pub mod files;
pub mod join;
pub mod leader;
pub mod liveness;
pub(crate) mod pacing;
pub mod seal;
pub(crate) mod upgrade;
