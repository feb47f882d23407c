//! The properties of a node. Users set its role and availability, and the node reports its
//! description.
use serde::{Deserialize, Serialize};

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Role {
    Manager,
    Worker,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Availability {
    /// The node gets new tasks.
    #[default]
    Active,
    /// The node keeps its tasks but gets no new ones.
    Pause,
    /// The tasks of the node are replaced by tasks on other nodes.
    Drain,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum NodeStatus {
    /// The node was added, but has not had a session yet.
    #[default]
    Unknown,
    Ready,
    Down,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeDescription {
    /// The version of minicloud that the node runs.
    pub version: String,
    pub os: String,
    pub arch: String,
    /// The memory of the machine, in bytes.
    pub memory_bytes: u64,
    /// The CPU cores of the machine, in thousandths of a core.
    pub cpu_millis: u32,
    /// The maximum number of tasks on the node. 0 means that it is unknown.
    #[serde(default)]
    pub tasks_max: u32,
    /// The address on which the node listens for published ports.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub ingress: Option<std::net::IpAddr>,
    /// What is wrong with the disk of the data directory. With a problem, the node gets no new tasks or copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_problem: Option<DiskProblem>,
}

/// As a text, it completes the sentence "the disk …".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum DiskProblem {
    /// A small write does not end.
    #[strum(to_string = "hangs")]
    Hanging,
    /// Writes fail with an I/O error, or the file system has become read-only.
    #[strum(to_string = "has failed")]
    Failed,
}
