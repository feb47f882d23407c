//! A volume that was removed, and whose data is kept for a while.
//!
//! It stays a row with its copies, under a name that no user can choose. Its nodes ask for its end: when its time is
//! over, or when a disk needs the space.
use serde::{Deserialize, Serialize};

use super::{SNAPSHOT_SEPARATOR, snapshot_name};
use crate::id::{NodeId, VolumeId};
use crate::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Deletion {
    /// The name that the volume or the snapshot had.
    pub name: String,
    pub at: Timestamp,
    pub expires_at: Timestamp,
    /// The node whose full disk has ended it early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped_by: Option<NodeId>,
}

/// Brings back a deleted volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Undelete {
    pub volume: VolumeId,
    pub name: String,
    /// Whether a volume with this name is deleted in its place. Its tasks are restarted.
    pub replaces: bool,
}

/// It has the form of a snapshot, so that no task mounts it and its stack still owns it.
pub(crate) fn deleted_name(name: &str, id: VolumeId) -> String {
    let (volume, _) = name.split_once(SNAPSHOT_SEPARATOR).unwrap_or((name, ""));
    snapshot_name(volume, &format!(".deleted-{id}"))
}
