//! What the cluster does for a service by itself: it chooses the number of tasks, starts the runs of a job, and
//! judges an update by its answers.
//!
//! `spec/automation.rs` has the settings, and `state/automation.rs` applies the commands. `plan/autoscaler.rs`,
//! `plan/schedule.rs` and `plan/rebalance.rs` decide.
mod backups;
mod runs;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::certificate::SealedKey;
use crate::deployment::DeploymentCommand;
use crate::id::{Index, NodeId, ServiceId, TaskId};
use crate::limits::REBALANCE_DELAY_DEFAULT;
use crate::preview::PreviewCommand;
use crate::time::Timestamp;
pub use backups::{BackupOutcome, BackupPlan, SavedBackup, ScheduledBackups};
pub use runs::{Run, RunCause, RunState, RunStep, Runs, RunsChange, Trigger};

/// What the autoscaler has decided for a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    Resize {
        replicas: u32,
        reason: String,
    },
    /// The service is overloaded, but more tasks would not help, or are not possible.
    Blocked(String),
    /// The service has not been overloaded for a while.
    Calm,
}

/// The last decision of the autoscaler for a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Sizing {
    pub at: Timestamp,
    pub reason: String,
    /// Whether the service is overloaded, but does not grow.
    pub is_blocked: bool,
}

/// Whether the cluster evens out its load by itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Rebalancing {
    pub is_automatic: bool,
    /// How long a node must have been up before tasks move to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
}

/// The commands of this module.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AutomationCommand {
    /// A decision of the autoscaler. It is rejected unless the service still has `replicas`.
    Size {
        service: ServiceId,
        replicas: u32,
        decision: Decision,
    },
    /// The verdict on the answers of an update: `failure` rolls it back, and `None` lets it continue. It is rejected
    /// unless the update to `template_version` is still in progress.
    Judge {
        service: ServiceId,
        template_version: Index,
        failure: Option<String>,
    },
    /// Starts a run of a job now.
    Run {
        service: ServiceId,
    },
    /// Pauses or resumes a schedule.
    Pause {
        service: ServiceId,
        is_paused: bool,
    },
    /// Begins to move tasks to other nodes. Tasks that no longer run are left out.
    Move(Vec<(TaskId, NodeId)>),
    /// Changes the settings for rebalancing. An absent one keeps its value.
    Rebalance {
        is_automatic: Option<bool>,
        delay_ms: Option<u64>,
    },
    /// Replaces or ends the schedule for the backups of the cluster.
    ScheduleBackups(Option<Box<(BackupPlan, SealedKey)>>),
    /// The result of one attempt. It is ignored if the plan has changed since `version`.
    BackedUp {
        version: Index,
        outcome: BackupOutcome,
    },
    Deploy(Box<DeploymentCommand>),
    Preview(Box<PreviewCommand>),
}

impl Rebalancing {
    pub fn is_default(&self) -> bool {
        *self == Rebalancing::default()
    }

    pub fn delay(&self) -> Duration {
        self.delay_ms
            .map_or(REBALANCE_DELAY_DEFAULT, Duration::from_millis)
    }
}
