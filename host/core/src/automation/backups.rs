//! The backups that the cluster makes of itself. The leader creates and uploads them.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::certificate::SealedKey;
use crate::id::Index;
use crate::limits::CLOCK_STEP_BACK_MAX;
use crate::spec::Schedule;
use crate::time::Timestamp;

/// What the user has asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct BackupPlan {
    /// The folder of the backups: `s3://BUCKET/PATH`.
    pub url: String,
    /// Only its expression and its time zone count.
    pub schedule: Schedule,
    /// Older backups are removed after each complete one.
    pub retention_ms: u64,
    /// The volumes whose data the backups contain. The default is all that have no continuous backup.
    pub volumes: Vec<String>,
    pub all_volumes: bool,
    /// Whether the backups contain the data of no volume. This needs the cluster version 0.6.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_volumes: bool,
}

/// What has come of the attempts so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct BackupOutcome {
    pub last: Option<SavedBackup>,
    /// Why the last attempt has failed, or what the last backup lacks.
    pub problem: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct SavedBackup {
    pub url: String,
    /// When it was begun. It stands for all due times until then.
    pub at: Timestamp,
    pub bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScheduledBackups {
    pub plan: BackupPlan,
    /// The credentials for the bucket, and the passphrase.
    pub access: SealedKey,
    /// The command that has set the plan.
    pub version: Index,
    pub outcome: BackupOutcome,
}

impl BackupPlan {
    pub fn retention(&self) -> Duration {
        Duration::from_millis(self.retention_ms)
    }
}

impl ScheduledBackups {
    /// Returns when the next backup is due, which can be in the past. The first one is due at once.
    pub fn due_at(&self, now: Timestamp) -> Option<Timestamp> {
        match &self.outcome.last {
            Some(last) if last.at.since(now) <= CLOCK_STEP_BACK_MAX => {
                self.plan.schedule.calendar().ok()?.next_after(last.at)
            }
            _ => Some(now),
        }
    }
}
