//! Rolling updates: the settings for replacing tasks when their service changes, and the progress
//! of the replacement.
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ServiceSpec;
use crate::id::Index;
use crate::limits;
use crate::time::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UpdateConfig {
    /// The number of slots that are updated at the same time. 0 means all of them.
    #[serde(default = "parallelism_default")]
    pub parallelism: u32,
    /// The delay between two batches of slots, in milliseconds.
    #[serde(default)]
    pub delay_ms: u64,
    /// Whether the new task starts first or the old one stops first. If it is `None`, the new task
    /// starts first, unless the service mounts a volume, publishes a port in host mode, or has one replica
    /// and a writable bind mount.
    #[serde(default)]
    pub order: Option<UpdateOrder>,
    /// How long each new task is watched for failures, in milliseconds.
    #[serde(default = "monitor_default")]
    pub monitor_ms: u64,
    /// The action if too many tasks fail while they are watched. A rollback is never rolled back.
    #[serde(default)]
    pub failure_action: FailureAction,
    /// The share of tasks that can fail before the failure action is taken, in thousandths.
    #[serde(default)]
    pub max_failure_permille: u32,
}

fn parallelism_default() -> u32 {
    1
}

fn monitor_default() -> u64 {
    limits::UPDATE_MONITOR_DEFAULT.as_millis() as u64
}

impl Default for UpdateConfig {
    fn default() -> Self {
        UpdateConfig {
            parallelism: parallelism_default(),
            delay_ms: 0,
            order: None,
            monitor_ms: monitor_default(),
            failure_action: FailureAction::Pause,
            max_failure_permille: 0,
        }
    }
}

impl UpdateConfig {
    pub fn monitor(&self) -> Duration {
        Duration::from_millis(self.monitor_ms)
    }

    pub fn delay(&self) -> Duration {
        Duration::from_millis(self.delay_ms)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
pub enum UpdateOrder {
    StartFirst,
    StopFirst,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum FailureAction {
    #[default]
    Pause,
    Continue,
    Rollback,
}

/// The progress of a rolling update or rollback, or its result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UpdateProgress {
    pub state: UpdateState,
    pub started_at: Timestamp,
    /// The index at which the update started. It is 0 if the cluster version was below 0.3.
    #[serde(default)]
    pub started: Index,
    #[serde(default)]
    pub completed_at: Option<Timestamp>,
    #[serde(default)]
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum UpdateState {
    Updating,
    Paused,
    Completed,
    /// The service returns to an earlier spec. The settings for rollbacks apply.
    #[strum(serialize = "rollback started")]
    RollbackStarted,
    #[strum(serialize = "rollback paused")]
    RollbackPaused,
    #[strum(serialize = "rollback completed")]
    RollbackCompleted,
}

impl UpdateState {
    /// Whether tasks are being replaced.
    pub fn is_under_way(self) -> bool {
        matches!(self, UpdateState::Updating | UpdateState::RollbackStarted)
    }

    /// Whether the update or rollback ended successfully.
    pub fn is_complete(self) -> bool {
        matches!(
            self,
            UpdateState::Completed | UpdateState::RollbackCompleted
        )
    }

    /// Whether the update or rollback was paused because tasks failed. The user has to continue it
    /// with another change.
    pub fn is_paused(self) -> bool {
        matches!(self, UpdateState::Paused | UpdateState::RollbackPaused)
    }

    pub fn is_rollback(self) -> bool {
        matches!(
            self,
            UpdateState::RollbackStarted
                | UpdateState::RollbackPaused
                | UpdateState::RollbackCompleted
        )
    }
}

/// A version of a service to which a failed update can be rolled back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProvenVersion {
    pub spec: Arc<ServiceSpec>,
    pub template_version: Index,
}
