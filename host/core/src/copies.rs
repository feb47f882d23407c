//! The copies of a volume: how many the user wants, which one leads, and which are in sync.
//!
//! The cluster state is the only authority on these roles. `plan` places the copies and decides on a
//! failover. `protocol` has the decisions of the nodes, and `minicloud-node-volumes` moves the data.
mod backup;
mod deletion;
mod fill;
mod history;
pub mod protocol;
mod set;
mod settings;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::id::{NodeId, VolumeId};

pub use backup::ContinuousBackup;
pub(crate) use deletion::deleted_name;
pub use deletion::{Deletion, Undelete};
pub use fill::{Fill, Filled, SNAPSHOT_SEPARATOR, replacement_name, snapshot_name};
pub(crate) use fill::{SET_ASIDE_PREFIX, is_replacement};
pub use history::{History, Mark, Reserve, Source};
pub(crate) use set::EPOCHS_AFTER_BACKUP;
pub use set::{CopySet, CopyStep};
pub use settings::{CopiesChange, CopySettings, VolumeDefaults, VolumeDefaultsChange};

/// The label of a volume that a compose project has created, and has since declared as external.
pub const EXTERNAL_LABEL: &str = "minicloud.compose.external";

/// Why the leading copy cannot store a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    Full,
    /// A write or a sync has failed for another reason. Data may be lost.
    Broken,
}

/// The commands for the copies and the data of volumes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum CopiesCommand {
    Configure {
        volume: VolumeId,
        change: CopiesChange,
    },
    SetDefaults(VolumeDefaultsChange),
    /// Steps that a node requests for its copies. Invalid ones are skipped.
    Report {
        node: NodeId,
        proposals: Vec<Proposal>,
    },
    /// Makes a copy that is behind the leader. Precondition: the set is at `version`, and no copy in
    /// sync is available.
    Recover {
        volume: VolumeId,
        version: u64,
        node: NodeId,
    },
    /// Gives a volume its first node. Does nothing if it has one.
    Bind {
        volume: VolumeId,
        node: NodeId,
    },
    /// Creates a volume. It replaces one with the same name that is still being filled.
    BeginFill(Fill),
    FinishFill(Filled),
    SetBackup {
        volume: VolumeId,
        backup: Option<Arc<ContinuousBackup>>,
    },

    /// Removes a volume, but keeps its data for the time that the cluster has set.
    Delete {
        volume: VolumeId,
    },
    Undelete(Undelete),
    /// Sets or clears [`EXTERNAL_LABEL`], the only label of a volume that can change.
    SetExternal {
        volume: VolumeId,
        is_external: bool,
    },
}

/// A step for a volume. Precondition: its [`CopySet`] is at `version`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Proposal {
    pub volume: VolumeId,
    pub version: u64,
    pub step: CopyStep,
}

impl Proposal {
    pub fn new(volume: VolumeId, set: &CopySet, step: CopyStep) -> Proposal {
        Proposal {
            volume,
            version: set.version,
            step,
        }
    }
}
