//! Tasks, as `service ps` and `node ps` show them.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::spec::PublishedPort;
use minicloud_core::task::{Health, TaskState};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TaskSummary {
    pub id: TaskId,
    /// `SERVICE.SLOT`, such as `worker.3`. For a global service, `SERVICE.NODE`, such as `rng.n1`.
    pub name: String,
    /// The number of the replica, starting at 1. Absent for a task of a global service.
    pub slot: Option<u32>,
    pub image: String,
    /// The hostname of its node. Absent until the task is assigned to a node.
    pub node: Option<String>,
    pub desired_state: TaskState,
    pub current_state: TaskState,
    /// Why the task waits, has failed or was rejected, or which problem a running task has. Empty
    /// if there is no problem.
    pub error: String,
    /// The addresses of the task on the networks of its service.
    #[schema(value_type = Vec<String>)]
    pub addresses: Vec<Ipv4Addr>,
    /// The same addresses by the name of the network.
    #[serde(default)]
    #[schema(value_type = BTreeMap<String, String>)]
    pub networks: BTreeMap<String, Ipv4Addr>,
    #[serde(default)]
    pub node_id: Option<NodeId>,
    /// The published ports with the mode `host`, which lead only to this task. Ports with the mode
    /// `ingress` belong to the service.
    #[serde(default)]
    pub ports: Vec<PublishedPort>,
    /// The name of the service.
    pub service: String,
    /// When the task reached its current state.
    pub since_ms: Timestamp,
    /// The exit code of a command that has ended.
    #[serde(default)]
    pub exit_code: Option<i32>,
    /// The result of the health check. Absent for a task without a health check.
    #[serde(default)]
    pub health: Option<Health>,
    /// The backtrace of a trap. Empty if there was none.
    #[serde(default)]
    pub backtrace: String,
    /// Whether the running task has no instance until its next connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_sleeping: bool,
    /// The hostname of the node on which rebalancing replaces the task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub destination: Option<String>,
}
