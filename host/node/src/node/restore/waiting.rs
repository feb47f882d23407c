//! Makes the tasks of a restored cluster wait for the volumes whose data is lost, so that none starts empty.
//!
//! Like `buckets`, this changes the state directly, before the first start of the new node.
use std::path::Path;
use std::sync::Arc;

use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Row, Volume};

use super::super::data_dir::VOLUMES;

/// `before` is the state in the backup, and `node` the new node. Returns the names of the volumes that wait.
pub(super) fn hold_back_lost_volumes(
    before: &ClusterState,
    state: &mut ClusterState,
    node: NodeId,
    dir: &Path,
) -> Vec<String> {
    let mut names = Vec::new();
    for old in before.volumes.values() {
        let is_ordinary = !old.removing && old.as_snapshot().is_none() && old.backup.is_none();
        let mut volume = match state.volumes.get(&old.id) {
            _ if !is_ordinary => continue,
            Some(row) if row.node.is_none() && old.node.is_some() => Volume::clone(row),
            // The restored state lacks a volume that was still waiting since an earlier restore.
            None if old.awaits_data() => Volume::clone(old),
            _ => continue,
        };

        let has_folder = dir.join(VOLUMES).join(old.id.to_string()).is_dir();
        if has_folder {
            (volume.node, volume.is_filling) = (Some(node), false);
            volume.copy_set = volume.roles();
        } else {
            volume.is_filling = true;
            names.push(volume.spec.name.clone());
        }
        state.put_row(Row::Volume(Arc::new(volume)));
    }
    names.sort();
    names
}
