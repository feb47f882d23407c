//! The upgrade of the program on all nodes: its progress in the state, and the orders for nodes.
//!
//! ```text
//! Distributing ──> Advancing ──> Finishing ──> Done
//!       └──────────────┴───────> Returning ──> Failed
//! ```
//!
//! Until `Finishing`, a node runs the new program only as a *trial*, under a process of the old one. That
//! process starts the old program again if the trial crashes, or does not pass in time. The cluster version
//! stays as it is during an upgrade, so the old program can read all that the new one has written.
//!
//! The leader asks each node for its [`ProgramStatus`], and calls [`next`]. All progress is in the state or
//! on the disks of the nodes, so any leader can continue.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::id::{Index, NodeId};
use crate::spec::{Availability, Digest};
use crate::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Upgrade {
    /// Random. It distinguishes two attempts with the same program.
    pub id: u64,
    pub program: Digest,
    /// The version that the program reports.
    pub version: String,
    /// The manager that got the program from the user.
    pub source: NodeId,
    pub phase: Phase,
    pub step: Option<Step>,
    /// The nodes that were healthy with the new program, and have not returned to the old one.
    pub passed: BTreeSet<NodeId>,
    pub failure: Option<String>,
    /// The time of the last change to this value.
    pub changed_at: Timestamp,
    /// The index of that change. A command must have that of the value which it replaces.
    pub revision: Index,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = UpgradePhase))]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The nodes fetch the program, and check that it starts on their machine.
    #[default]
    Distributing,
    Advancing,
    /// All nodes have passed, and keep the program for good.
    Finishing,
    Done,
    /// The nodes return to their old program.
    Returning,
    Failed,
}

/// The one node that is being restarted.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    pub node: NodeId,
    /// If the node is drained for the step, the availability that it had before.
    pub restores: Option<Availability>,
    /// Whether its tasks have had their time to leave.
    pub restarts: bool,
}

/// What a node reports about one upgrade.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProgramStatus {
    /// Whether it has the file, and has not made it its program for good.
    pub has_program: bool,
    pub runs_program: bool,
    /// The version of its process. A node can have the new one without the upgrade, and then needs no restart.
    pub version: String,
    /// Whether it has got [`Order::Pass`].
    pub has_passed: bool,
    /// Whether it has been in contact with the leader for a few seconds.
    pub is_healthy: bool,
    pub failure: Option<String>,
}

/// Each order can be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    Fetch,
    /// Restart with the program, as a trial.
    Try,
    /// The trial may run beyond its deadline.
    Pass,
    /// Restart with the old program.
    Revert,
    Keep,
    Discard,
}

impl Upgrade {
    pub fn new(id: u64, program: Digest, version: String, source: NodeId) -> Upgrade {
        Upgrade {
            id,
            program,
            version,
            source,
            phase: Phase::Distributing,
            step: None,
            passed: BTreeSet::new(),
            failure: None,
            changed_at: Timestamp::default(),
            revision: Index::default(),
        }
    }

    /// Returns the upgrade as it goes back for this reason.
    pub fn failing(&self, reason: String) -> Upgrade {
        Upgrade {
            phase: Phase::Returning,
            failure: Some(reason),
            ..self.clone()
        }
    }
}

impl Phase {
    pub fn has_ended(self) -> bool {
        matches!(self, Phase::Done | Phase::Failed)
    }
}

/// Whether a version of a program comes after another one. An invalid version is never newer.
pub fn is_newer(version: &str, than: &str) -> bool {
    match (
        semver::Version::parse(version),
        semver::Version::parse(than),
    ) {
        (Ok(version), Ok(than)) => version.cmp_precedence(&than).is_gt(),
        _ => false,
    }
}
