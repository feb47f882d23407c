//! Tasks: their states, the reports of agents, and the next step from the observed to the desired
//! state.
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

mod step;

pub use step::{Step, next_step};

/// The states of a task, in order. The observed state never moves back: of two reports, the later
/// state in this order wins.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum TaskState {
    #[default]
    New,
    Pending,
    Assigned,
    Accepted,
    Preparing,
    Ready,
    Starting,
    Running,
    Complete,
    Shutdown,
    Failed,
    Rejected,
    Remove,
    Orphaned,
}

impl TaskState {
    /// Whether the task has ended, so that its agent does not change the state any more.
    pub fn is_final(self) -> bool {
        self >= TaskState::Complete
    }
}

/// The observed state of a task.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskStatus {
    pub state: TaskState,
    /// When the task reached the state, by the clock of the node that observed it.
    pub at: Timestamp,
    /// The problem of the task, or what it waits for. It is empty if there is nothing to report.
    #[serde(default)]
    pub message: String,
    /// The exit code of a command that has ended.
    #[serde(default)]
    pub exit_code: Option<i32>,
    /// The backtrace of a component that trapped. It is empty for other tasks.
    #[serde(default)]
    pub backtrace: String,
    /// The result of the health check, or `None` for a task without one.
    #[serde(default)]
    pub health: Option<Health>,
}

/// The result of the health check of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Health {
    /// No health check has succeeded yet.
    Starting,
    Healthy,
    /// Too many health checks failed. The task gets no new connections and is stopped.
    Unhealthy,
}

impl TaskStatus {
    /// Returns the status of a task whose node was removed, so that no agent reports its state.
    pub(crate) fn orphaned(at: Timestamp) -> TaskStatus {
        TaskStatus {
            state: TaskState::Orphaned,
            at,
            message: "its node was removed from the cluster".to_owned(),
            ..TaskStatus::default()
        }
    }

    /// Merges another report into this one. The later state wins. If the states are equal, `other`
    /// wins unless it is older. Returns whether the status changed.
    pub fn merge(&mut self, other: &TaskStatus) -> bool {
        let wins = other.state > self.state
            || (other.state == self.state && other.at >= self.at && other != self);
        if wins {
            self.clone_from(other);
        }
        wins
    }
}

/// The output stream of a task that a log line comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum LogStream {
    Stdout,
    Stderr,
}

/// How a running task ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Exit {
    /// It returned without an error, or with exit code 0.
    Completed,
    /// It returned an error, or an exit code other than 0.
    Failed { code: i32 },
    /// The component trapped or exceeded its memory limit.
    Trapped { message: String, backtrace: String },
    /// It was stopped, gracefully or not.
    Stopped,
}

/// The resources that a task uses, as current values and as counters since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TaskUsage {
    pub memory_bytes: u64,
    pub cpu_us: u64,
    /// The number of requests that an HTTP component has accepted.
    pub requests: u64,
    /// The number of requests that the component processes at the moment.
    pub active: u32,
    /// The number of requests that wait for the component at the moment.
    pub queued: u32,
    /// The maximum number of requests that the component processes at the same time. 0 means no
    /// limit.
    pub concurrency: u32,
    /// The total time during which the component processed this maximum number of requests, in
    /// microseconds.
    pub saturated_us: u64,
    /// The time since the task started running, in microseconds.
    pub uptime_us: u64,
    pub connections: u32,
    pub received_bytes: u64,
    pub sent_bytes: u64,
    /// The part of `received_bytes` that came from servers outside the cluster.
    #[serde(default)]
    pub egress_received_bytes: u64,
    /// The part of `sent_bytes` that went to servers outside the cluster.
    #[serde(default)]
    pub egress_sent_bytes: u64,
    /// Whether the task has no instance until its next connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_sleeping: bool,
    /// The number of instances of a WASI 0.3 HTTP component at the moment. 0 for other components.
    #[serde(default)]
    pub instances: u32,
    /// For how long the task has held a lock of SQLite that others have asked for, in microseconds.
    #[serde(default)]
    pub blocking_us: u64,
}

/// A folder or single file of the host that the task sees at the path `guest`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostMount {
    pub host: PathBuf,
    pub guest: String,
    pub read_only: bool,
    /// The size limit of a volume.
    pub size_bytes: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(state: TaskState, at: u64, message: &str) -> TaskStatus {
        TaskStatus {
            state,
            at: Timestamp(at),
            message: message.to_owned(),
            ..TaskStatus::default()
        }
    }

    #[test]
    fn the_later_state_wins_and_then_the_later_report() {
        let mut merged = status(TaskState::Running, 10, "");
        assert!(!merged.merge(&status(TaskState::Starting, 99, "late")));
        assert!(!merged.merge(&status(TaskState::Running, 9, "older")));
        assert!(!merged.merge(&merged.clone()));

        assert!(merged.merge(&status(TaskState::Running, 11, "port 80 is in use")));
        assert!(merged.merge(&status(TaskState::Failed, 5, "trap")));
        assert!(!merged.merge(&status(TaskState::Complete, 99, "")));
        assert_eq!(merged, status(TaskState::Failed, 5, "trap"));
    }

    #[test]
    fn the_order_of_reports_does_not_matter() {
        let reports = [
            status(TaskState::Accepted, 1, ""),
            status(TaskState::Running, 2, ""),
            status(TaskState::Complete, 3, ""),
        ];
        let orders = [
            [0, 1, 2],
            [0, 2, 1],
            [1, 0, 2],
            [1, 2, 0],
            [2, 0, 1],
            [2, 1, 0],
        ];

        for order in orders {
            let mut merged = TaskStatus::default();
            for index in order {
                merged.merge(&reports[index]);
            }
            assert_eq!(merged, reports[2]);
        }
    }
}
