//! What a node reports about itself: counters since its start, and current values.
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use minicloud_client::types::{BackupProgress, NodeUsage};
use minicloud_core::id::{ServiceId, TaskId, VolumeId};
use minicloud_core::task::TaskUsage;
use minicloud_core::time::Timestamp;
use minicloud_net::monitor::{Counts, Flow, Refused};
use serde::{Deserialize, Serialize};

use crate::limits::{LISTENERS_REPORTED_MAX, LOCK_PATIENCE, START_PATIENCE};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The counters begin at 0 whenever this changes.
    pub started_at: Timestamp,
    pub usage: NodeUsage,
    pub disk: Option<Disk>,
    pub flows: BTreeMap<Flow, Counts>,
    pub services: BTreeMap<ServiceId, ServiceReport>,
    /// The volumes whose leading copy is on this node, if they have a problem or a backup.
    pub volumes: BTreeMap<VolumeId, VolumeReport>,
    /// The space that they use, as their size limits count it.
    pub volume_bytes: BTreeMap<VolumeId, u64>,
    pub refusals: Vec<Refused>,
    pub https_port: Option<u16>,
    /// Why a port for routes is not open.
    pub route_problems: Vec<String>,
    /// Why the last request to the collector has failed.
    pub export_problem: Option<String>,
    /// What the collector has recently rejected although it took the rest.
    pub export_rejection: Option<String>,
    /// The spans and log lines that the collector or the access log has not got.
    pub dropped: u64,
}

/// The disk of the data directory.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Disk {
    pub free_bytes: u64,
    pub total_bytes: u64,
    /// Whether only the reserve of the node is left, so that tasks cannot write.
    pub is_full: bool,
    /// The free space below which the owner of the node wants a warning, instead of the default.
    pub warning_bytes: Option<u64>,
}

/// The tasks of one service on one node. The counters include tasks that have ended.
///
/// Most values of a sleeping service are 0, and are not sent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceReport {
    #[serde(skip_serializing_if = "is_zero")]
    pub cpu_us: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub received_bytes: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub sent_bytes: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub tasks: u64,
    /// The part of `tasks` that has no instance.
    #[serde(skip_serializing_if = "is_zero")]
    pub sleeping: u64,
    /// The instances of all tasks, if the component is a WASI 0.3 service.
    #[serde(skip_serializing_if = "is_zero")]
    pub instances: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub memory_bytes: u64,
    /// That of the largest task.
    #[serde(skip_serializing_if = "is_zero")]
    pub task_memory_bytes_max: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub queued: u64,
    /// Why a published port is not open.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub port_problems: Vec<String>,
    /// Where the tasks accept TCP connections. `None` if that is not known yet, or if there are too many places.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listening: Option<BTreeSet<SocketAddr>>,
    /// The microseconds and the task of the oldest lock that keeps others waiting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocking: Option<(u64, TaskId)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct VolumeReport {
    pub problem: Option<String>,
    pub backup: Option<BackupProgress>,
}

impl ServiceReport {
    /// Returns the counters, without the current values.
    pub fn counters(&self) -> ServiceReport {
        ServiceReport {
            cpu_us: self.cpu_us,
            received_bytes: self.received_bytes,
            sent_bytes: self.sent_bytes,
            ..ServiceReport::default()
        }
    }

    /// Adds a task. The counters already contain its `earlier` usage.
    pub fn add_task(&mut self, now: &TaskUsage, earlier: &TaskUsage) {
        self.cpu_us += now.cpu_us.saturating_sub(earlier.cpu_us);
        self.received_bytes += now.received_bytes.saturating_sub(earlier.received_bytes);
        self.sent_bytes += now.sent_bytes.saturating_sub(earlier.sent_bytes);

        self.tasks += 1;
        self.sleeping += u64::from(now.is_sleeping);
        self.instances += u64::from(now.instances);
        self.memory_bytes += now.memory_bytes;
        self.task_memory_bytes_max = self.task_memory_bytes_max.max(now.memory_bytes);
        self.queued += u64::from(now.queued);
    }

    pub fn add_lock(&mut self, task: TaskId, usage: &TaskUsage) {
        if u128::from(usage.blocking_us) >= LOCK_PATIENCE.as_micros() {
            self.blocking = self.blocking.max(Some((usage.blocking_us, task)));
        }
    }

    /// Adds the addresses at which a task listens. A young task without any may still be loading its data.
    pub fn add_listeners(&mut self, usage: &TaskUsage, addresses: Vec<SocketAddr>) {
        let is_young = u128::from(usage.uptime_us) < START_PATIENCE.as_micros();
        if addresses.len() <= LISTENERS_REPORTED_MAX && !(addresses.is_empty() && is_young) {
            self.listening.get_or_insert_default().extend(addresses);
        }
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}
