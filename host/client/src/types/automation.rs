//! Schedules and rebalancing.
use minicloud_core::automation::{BackupOutcome, BackupPlan, Run};
use minicloud_core::id::TaskId;
use minicloud_core::spec::Schedule;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::BucketAccess;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ScheduleStatus {
    pub settings: Schedule,
    pub is_paused: bool,
    /// Absent while the job is paused, or scaled to 0.
    pub next_at_ms: Option<Timestamp>,
    /// It may still be running.
    pub last_run: Option<Run>,
}

/// `POST /v1/services/{service}/run`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RunStarted {
    /// Absent for a job without a schedule, which has no history.
    pub number: Option<u64>,
}

/// `POST /v1/rebalance`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Rebalance {
    /// Only returns the moves.
    pub dry_run: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PlannedMove {
    pub id: TaskId,
    /// Such as `web.3`.
    pub task: String,
    /// The hostnames of the nodes.
    pub from: String,
    pub to: String,
    /// The volumes that move with the task.
    pub volumes: Vec<String>,
}

/// `POST /v1/backup/schedule`. It replaces all earlier settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SetBackupSchedule {
    /// Its `key` is the passphrase of the backups, in UTF-8.
    pub bucket: BucketAccess,
    /// An expression such as `0 3 * * *`.
    pub schedule: String,
    pub timezone: Option<String>,
    /// The default is seven days.
    pub retention_ms: Option<u64>,
    /// The default is all volumes that have no continuous backup.
    pub volumes: Vec<String>,
    pub all_volumes: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_volumes: bool,
    /// Whether to use the folder of a schedule that a restore of the cluster has paused.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub take_over: bool,
}

/// `GET /v1/backup/schedule`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct BackupSchedule {
    #[serde(flatten)]
    pub plan: BackupPlan,
    #[serde(flatten)]
    pub outcome: BackupOutcome,
    /// In the past while a backup is in progress, or fails.
    pub next_at_ms: Option<Timestamp>,
}
