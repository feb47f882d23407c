//! Health checks of tasks.
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits;

/// A check that a node repeats for each of its tasks. A new task counts as running after its first
/// successful check. After that, the task is stopped if `retries` checks in a row fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HealthCheck {
    pub probe: HealthProbe,
    /// The time between two checks, in milliseconds. A task that starts is checked more often.
    #[serde(default = "interval_default")]
    pub interval_ms: u64,
    /// A check fails if it gets no answer within this time, in milliseconds.
    #[serde(default = "timeout_default")]
    pub timeout_ms: u64,
    /// The number of failed checks in a row after which a task is unhealthy.
    #[serde(default = "retries_default")]
    pub retries: u32,
    /// The time after the start during which failed checks do not count, in milliseconds.
    #[serde(default)]
    pub start_period_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum HealthProbe {
    /// Sends a GET request for this path. The check succeeds if the status is below 400.
    Http {
        path: String,
        /// The port. If it is `None`, the check uses the port of the HTTP component.
        #[serde(default)]
        port: Option<u16>,
        /// Headers by their names in lower case. They replace those of the node, such as `host`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        headers: BTreeMap<String, String>,
    },
    /// Connects to this port. The check succeeds if the task accepts the connection.
    Tcp { port: u16 },
}

fn interval_default() -> u64 {
    limits::HEALTH_INTERVAL_DEFAULT.as_millis() as u64
}

fn timeout_default() -> u64 {
    limits::HEALTH_TIMEOUT_DEFAULT.as_millis() as u64
}

fn retries_default() -> u32 {
    limits::HEALTH_RETRIES_DEFAULT
}

impl HealthCheck {
    /// Creates a check with the default settings.
    pub fn new(probe: HealthProbe) -> Self {
        HealthCheck {
            probe,
            interval_ms: interval_default(),
            timeout_ms: timeout_default(),
            retries: retries_default(),
            start_period_ms: 0,
        }
    }

    /// The maximum time from the start of a task to its first successful check, in milliseconds.
    pub fn startup_timeout_ms(&self) -> u64 {
        self.start_period_ms
            .saturating_add(self.interval_ms.saturating_mul(self.retries.into()))
    }
}
