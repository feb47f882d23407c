//! Starts the history of the copies of a volume, and turns a copy that was set aside into a snapshot.
use std::sync::Arc;

use crate::copies::{CopySet, CopySettings, Proposal, SET_ASIDE_PREFIX, snapshot_name};
use crate::id::{NodeId, VolumeId};
use crate::limits::SNAPSHOTS_MAX;
use crate::spec::VolumeSpec;
use crate::state::Rule;

use super::{ClusterState, Skip, Volume, Writer};

impl Volume {
    /// Whether this snapshot was a copy that may have had changes which its volume lacks.
    pub fn was_set_aside(&self) -> bool {
        let snapshot = self.as_snapshot();
        snapshot.is_some_and(|(_, name)| name.starts_with(SET_ASIDE_PREFIX))
    }
}

impl ClusterState {
    pub(super) fn keeps_history(&self, set: &CopySet) -> bool {
        let leader = self.nodes.get(&set.leader);
        self.follows(Rule::CopyHistory)
            && leader.is_none_or(|node| node.cluster_version() >= Some(Rule::CopyHistory.since()))
    }
}

impl Writer<'_> {
    /// Call this after the version of the cluster or of a node has changed.
    pub(super) fn update_histories(&mut self) {
        for volume in self.state.volumes.clone().values() {
            if let Some(set) = &volume.copy_set
                && set.history.is_kept != self.state.keeps_history(set)
            {
                // Every edit sets the flag.
                self.edit_volume(volume.id, |_| ());
            }
        }
    }

    /// The node repeats its request until the roles name the snapshot.
    pub(super) fn keep_copy(
        &mut self,
        node: NodeId,
        proposal: Proposal,
        id: VolumeId,
    ) -> Result<(), Skip> {
        let volume = self.volume(proposal.volume);
        let volume = volume.map_err(|_| Skip("the volume was removed"))?;
        let origin = volume.as_snapshot().map(|(origin, _)| origin);
        let origin = origin.unwrap_or(&volume.spec.name);
        let earlier = self.state.snapshots_of(origin);
        if earlier.filter(|row| row.was_set_aside()).count() >= SNAPSHOTS_MAX {
            return Err(Skip("too many copies were set aside"));
        }
        self.change_copy_set(proposal)?;

        let spec = VolumeSpec {
            name: snapshot_name(origin, &format!("{SET_ASIDE_PREFIX}{id}")),
            labels: volume.spec.labels.clone(),
            node: Some(node),
        };
        if self.add_volume(id, &spec).is_ok() {
            self.copy_owner(volume.id, id);
            self.edit_volume(id, |snapshot| {
                snapshot.spec.node = None;
                (snapshot.size_bytes, snapshot.copies) =
                    (volume.size_bytes, CopySettings::default());
            });
        }
        Ok(())
    }
}

/// Sets whether the history is kept, without a change to the row if it stays.
pub(super) fn set_kept(state: &ClusterState, set: &mut Arc<CopySet>) {
    let is_kept = state.keeps_history(set);
    if set.history.is_kept != is_kept {
        Arc::make_mut(set).history.set_kept(is_kept);
    }
}
