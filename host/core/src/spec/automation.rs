//! The settings with which the cluster steers a service by itself: autoscaling, a schedule, and the limits of an update.
//!
//! They are not part of the template, so a change replaces no task.
mod calendar;
mod change;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use calendar::Calendar;
pub use change::AutomationChange;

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
