//! The upgrade of a cluster, and the checks of its machines.
use std::time::Duration;

use minicloud_core::time::Timestamp;
use minicloud_core::upgrade::Phase;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Logs of different nodes appear in the wrong order, and users expire early or late.
const CLOCK_WARNING: Duration = Duration::from_secs(2);
/// Certificates are backdated by an hour, so from there on nodes refuse new ones.
const CLOCK_PROBLEM: Duration = Duration::from_secs(10 * 60);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct UpgradeProgress {
    /// The version of the new program.
    pub version: String,
    pub phase: Phase,
    /// The hostnames of the nodes that were healthy with the new program.
    pub passed: Vec<String>,
    /// The number of nodes.
    pub nodes: usize,
    /// What happens at the moment, such as `waiting for the tasks of node2 to move`.
    pub activity: String,
    /// Why the upgrade goes back.
    pub failure: Option<String>,
}

/// The results of `minicloud doctor`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Checkup {
    pub findings: Vec<Finding>,
    /// The clock of the node at the end of the checks.
    pub now_ms: Timestamp,
    pub version: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Finding {
    /// The hostname of the machine.
    pub node: String,
    /// For example `udp`, `clock` or `disk space`.
    pub check: String,
    pub severity: Severity,
    /// What was measured. If something is wrong, it also says what to do.
    pub message: String,
}

#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Severity {
    #[default]
    Ok,
    Warning,
    Problem,
}

impl Finding {
    pub fn new(check: &str, severity: Severity, message: impl Into<String>) -> Finding {
        Finding {
            node: String::new(),
            check: check.to_owned(),
            severity,
            message: message.into(),
        }
    }
}

/// Compares a clock with that of the machine `reference`.
pub fn compare_clocks(clock: Timestamp, now: Timestamp, reference: &str) -> Finding {
    let distance = clock.distance(now);
    if distance < CLOCK_WARNING {
        return Finding::new("clock", Severity::Ok, format!("it agrees with {reference}"));
    }

    let severity = if distance < CLOCK_PROBLEM {
        Severity::Warning
    } else {
        Severity::Problem
    };
    let direction = if clock > now { "ahead of" } else { "behind" };
    let message = format!(
        "it is {} s {direction} {reference}; run 'timedatectl set-ntp true' on both",
        distance.as_secs()
    );
    Finding::new("clock", severity, message)
}
