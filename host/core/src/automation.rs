//! What the cluster does for a service by itself: it chooses the number of tasks, starts the runs of a job, and
//! judges an update by its answers.
//!
//! These settings are not part of the template, so a change replaces no task. `state/automation.rs` applies the
//! commands, and `plan/schedule.rs` and `plan/rebalance.rs` are the stages of the planner.
mod autoscaler;
mod backups;
mod calendar;
mod change;
mod runs;

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::certificate::SealedKey;
use crate::deployment::DeploymentCommand;
use crate::id::{Index, NodeId, ServiceId, TaskId};
use crate::limits::REBALANCE_DELAY_DEFAULT;
use crate::preview::PreviewCommand;
use crate::time::Timestamp;
pub use autoscaler::{Autoscaler, Decision, Sample};
pub use backups::{BackupOutcome, BackupPlan, SavedBackup, ScheduledBackups};
pub use calendar::Calendar;
pub use change::AutomationChange;
pub use runs::{Run, RunCause, RunState, RunStep, Runs, RunsChange, Trigger};

/// The stored settings. The JSON leaves out those that are off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Automation {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<Autoscale>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<Schedule>,
    /// The share of failed requests above which an update is rolled back, in millionths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub update_max_error_ppm: Option<u32>,
    /// The 95th percentile of the latency above which an update is rolled back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub update_max_latency_ms: Option<u64>,
}

/// The bounds of the number of replicas. A service with 0 replicas is stopped, and stays so.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Autoscale {
    pub min: u32,
    pub max: u32,
    /// The CPU that a task should use, as a percentage of its limit, or of one core.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_percent: Option<u32>,
}

/// When a job runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Schedule {
    /// As in a crontab, such as `*/5 * * * *`.
    pub expression: String,
    /// A name such as `Europe/Paris`. The default is UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timezone: Option<String>,
    pub overlap: Overlap,
    /// A run is stopped after this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_limit_ms: Option<u64>,
    /// Whether no run makes up for the due times that an outage has missed.
    pub skips_missed: bool,
}

/// What happens if a run is due while the previous one continues.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Overlap {
    #[default]
    Skip,
    /// The run waits. At most one run waits at a time.
    Queue,
    /// The previous run is stopped.
    Replace,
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

/// The commands of this module. They need the cluster version 0.4.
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
    /// This one and the next need the cluster version 0.5.
    Deploy(Box<DeploymentCommand>),
    Preview(Box<PreviewCommand>),
}

impl Automation {
    pub fn is_empty(&self) -> bool {
        *self == Automation::default()
    }

    /// Whether updates are judged by their answers.
    pub fn watches_updates(&self) -> bool {
        self.update_max_error_ppm.is_some() || self.update_max_latency_ms.is_some()
    }
}

impl Autoscale {
    /// Returns the nearest number that a service may have.
    pub fn nearest(&self, replicas: u32) -> u32 {
        match replicas {
            0 => 0,
            _ => replicas.min(self.max).max(self.min),
        }
    }
}

impl fmt::Display for Autoscale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.min, self.max)
    }
}

impl Schedule {
    pub fn calendar(&self) -> Result<Calendar, String> {
        Calendar::new(&self.expression, self.timezone.as_deref())
    }

    pub(crate) fn has_times_of(&self, other: &Schedule) -> bool {
        self.expression == other.expression && self.timezone == other.timezone
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} ({})",
            self.expression,
            self.timezone.as_deref().unwrap_or("UTC")
        )
    }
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
