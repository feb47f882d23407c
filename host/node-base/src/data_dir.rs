//! The names in a data directory that the command line needs even where it has no node.
//! `minicloud_node::node::data_dir` describes all of them.

/// The file that a running node keeps open and locked.
pub const LOCK: &str = "minicloud.lock";
pub const LOG_FILE: &str = "minicloud.log";
/// The file that is written last when a node is created. Without it, the directory contains no
/// node.
pub const NODE: &str = "node.json";
/// The file that exists until the API of a starting node is available.
pub const STARTING: &str = "minicloud.starting";
/// The data of the volumes, which outlives the node.
pub const VOLUMES: &str = "volumes";
