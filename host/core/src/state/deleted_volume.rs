//! Deletes volumes so that they can be brought back. `crate::copies::Deletion` explains the method.
use std::sync::Arc;

use crate::command::Rejection;
use crate::copies::{CopyStep, Deletion, Proposal, Undelete, deleted_name};
use crate::id::{NodeId, VolumeId};
use crate::spec::VolumeSpec;
use crate::state::Rule;

use super::{ClusterState, Skip, Volume, Writer, find};

impl Volume {
    /// Returns `Some` if the volume was removed, and its data is or was kept.
    pub fn deletion(&self) -> Option<&Deletion> {
        self.copy_set.as_ref()?.deletion.as_deref()
    }
}

impl ClusterState {
    pub fn deleted_volumes(&self) -> impl Iterator<Item = (&Arc<Volume>, &Deletion)> {
        let rows = self.volumes.values().filter(|row| !row.removing);
        rows.filter_map(|row| Some((row, row.deletion()?)))
    }

    /// Finds a deleted volume by its id, or the last one that had a name.
    pub fn find_deleted_volume(&self, text: &str) -> Result<(&Arc<Volume>, &Deletion), Rejection> {
        let id: Option<VolumeId> = text.parse().ok();
        let matching = self
            .deleted_volumes()
            .filter(|(row, deletion)| deletion.name == text || Some(row.id) == id);

        let last = matching.max_by_key(|(_, deletion)| deletion.at);
        last.ok_or_else(|| find::no_such("deleted volume", text))
    }

    /// Whether a node of the cluster has data of the volume, and can keep it without a task.
    fn can_keep(&self, volume: &Volume) -> bool {
        let set = volume.roles().filter(|_| !volume.is_filling);
        let mut holders = set.iter().flat_map(|set| set.holders());
        holders.any(|id| self.nodes.get(&id).is_some_and(|node| node.knows_copies()))
    }
}

impl Writer<'_> {
    pub(super) fn delete_softly(&mut self, id: VolumeId) -> Result<(), Rejection> {
        let volume = self.unused_volume(id)?;
        if volume.deletion().is_some() {
            return Err(find::no_such("volume", id));
        }
        self.keep_for_a_while(&volume);
        Ok(())
    }

    /// Frees the name of the volume. If there is nothing to keep, this removes it.
    pub(super) fn keep_for_a_while(&mut self, volume: &Volume) {
        let time = self.state.volume_defaults().keep_deleted();
        let set = volume
            .roles()
            .filter(|_| self.state.preview_of(&volume.spec.name).is_none());
        let Some(mut set) = set.filter(|_| !time.is_zero() && self.state.can_keep(volume)) else {
            return self.delete_volume(volume);
        };

        Arc::make_mut(&mut set).deletion = Some(Box::new(Deletion {
            name: volume.spec.name.clone(),
            at: self.at,
            expires_at: self.at + time,
            dropped_by: None,
        }));
        self.edit_volume(volume.id, |row| {
            row.spec.name = deleted_name(&row.spec.name, row.id);
            row.copy_set = Some(set);
        });
    }

    pub(super) fn undelete(&mut self, undelete: &Undelete) -> Result<(), Rejection> {
        let Undelete {
            volume: id, name, ..
        } = undelete;
        let (volume, deletion) = self.state.find_deleted_volume(&id.to_string())?;
        let volume = Arc::clone(volume);
        if *name != deletion.name {
            let spec = VolumeSpec {
                name: name.clone(),
                ..volume.spec.clone()
            };
            spec.find_mistake(self.state.cluster_version())?;
        }

        let mut backup = volume.backup.clone();
        if let Some(other) = self.state.volume_named(name).cloned() {
            if !undelete.replaces {
                return Err(Rejection::Conflict(format!(
                    "'{name}' exists again; add --force to delete that one instead, or choose another name with --name"
                )));
            }
            backup = other.backup.clone().or(backup);
            self.replace_volume(&other);
            self.keep_for_a_while(&other);
        }

        // Another volume can have got the path of its backup meanwhile.
        let backup = backup.filter(|backup| self.state.owner_of_path(*id, backup).is_none());
        self.edit_volume(*id, |row| {
            (row.spec.name, row.backup) = (name.clone(), backup);
            if let Some(set) = &mut row.copy_set {
                Arc::make_mut(set).deletion = None;
            }
        });
        Ok(())
    }

    /// Stops the tasks and the backup of a volume whose name another one gets.
    pub(super) fn replace_volume(&mut self, old: &Volume) {
        if let Some(node) = old.node {
            self.stop_users(&old.spec.name, node);
        }
        if old.backup.is_some() && self.state.follows(Rule::ReplacedBackups) {
            self.edit_volume(old.id, |row| row.backup = None);
        }
    }

    /// The clock of the node alone cannot end a volume early.
    pub(super) fn end_deleted(&mut self, node: NodeId, proposal: Proposal) -> Result<(), Skip> {
        let volume = self.volume(proposal.volume);
        let volume = volume.map_err(|_| Skip("the volume was removed"))?;
        let deletion = volume
            .deletion()
            .ok_or(Skip("the volume is in use again"))?;

        if self.at < deletion.expires_at {
            if proposal.step == CopyStep::Expire {
                return Err(Skip("its time is not over"));
            }
            self.edit_volume(volume.id, |row| {
                let set = row.copy_set.as_mut().map(Arc::make_mut);
                if let Some(deletion) = set.and_then(|set| set.deletion.as_mut()) {
                    deletion.dropped_by = Some(node);
                }
            });
        }
        self.delete_volume(&volume);
        Ok(())
    }

    /// No node would ask for the end of a deleted volume whose nodes have all left.
    pub(super) fn remove_lost_deletions(&mut self) {
        let rows = self.state.deleted_volumes().map(|(row, _)| Arc::clone(row));
        for volume in Vec::from_iter(rows.filter(|row| !self.state.can_keep(row))) {
            self.delete_volume(&volume);
        }
    }
}
