//! Volumes that start with data: snapshots, clones, and the replacement that a restore builds.
//!
//! Such a volume is created first, and is *being filled* until its node has all data. No task can mount it
//! meanwhile, and it has no further copies. A snapshot is a volume with the name `VOLUME@NAME`.
use serde::{Deserialize, Serialize};

use super::CopySettings;
use crate::id::{NodeId, VolumeId};
use crate::spec::Labels;

/// It is invalid in the name of any other volume.
pub const SNAPSHOT_SEPARATOR: char = '@';
/// The name of the snapshot that replaces its volume when it is filled. No user can choose it.
const REPLACEMENT: &str = ".restore";
/// How the name of a snapshot starts that was a copy. No user can choose it.
pub(crate) const SET_ASIDE_PREFIX: &str = "_aside-";

/// A volume that its node is about to fill.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fill {
    pub volume: VolumeId,
    pub name: String,
    pub node: NodeId,
    pub labels: Labels,
    pub copies: CopySettings,
    /// The volume or snapshot whose data it gets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<VolumeId>,
}

/// Completes a [`Fill`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Filled {
    pub volume: VolumeId,
    pub size_bytes: Option<u64>,
    /// The new volume takes the name and the settings of this one, which is removed.
    pub replaces: Option<VolumeId>,
    /// Whether tasks may use the replaced volume. They are restarted.
    pub restarts_tasks: bool,
    /// Whether the data of the replaced volume is kept for a while.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_replaced: bool,
}

pub fn snapshot_name(volume: &str, name: &str) -> String {
    format!("{volume}{SNAPSHOT_SEPARATOR}{name}")
}

/// The name of the new volume while a restore fills it.
pub fn replacement_name(volume: &str) -> String {
    snapshot_name(volume, REPLACEMENT)
}

pub(crate) fn is_replacement(snapshot: &str) -> bool {
    snapshot == REPLACEMENT
}
