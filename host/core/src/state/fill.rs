//! The commands for snapshots, clones and restores. `crate::copies::Fill` explains their two steps.
use std::sync::Arc;

use crate::command::Rejection;
use crate::copies::{Fill, Filled, SNAPSHOT_SEPARATOR, is_replacement};
use crate::limits::SNAPSHOTS_MAX;
use crate::spec::VolumeSpec;

use super::{ClusterState, Volume, Writer, find, validate};

impl Volume {
    /// For a snapshot, the name of its volume and its own name. A deleted volume has such a name too.
    pub fn as_snapshot(&self) -> Option<(&str, &str)> {
        self.spec.name.split_once(SNAPSHOT_SEPARATOR)
    }

    /// Whether the cluster continues from a backup that lacks the data of this volume. No node fills it, and its
    /// tasks wait until a user restores or removes it.
    pub fn awaits_data(&self) -> bool {
        self.is_filling && self.node.is_none()
    }
}

impl ClusterState {
    /// The snapshots of the volume with this name, which need not exist any more.
    pub fn snapshots_of(&self, name: &str) -> impl Iterator<Item = &Arc<Volume>> {
        let rows = self.volumes.values();
        let rows = rows.filter(|row| !row.removing && row.deletion().is_none());
        rows.filter(move |row| row.as_snapshot().is_some_and(|(volume, _)| volume == name))
    }

    /// Fails if a task has the volume.
    pub fn check_volume_unused(&self, name: &str) -> Result<(), Rejection> {
        let mut users = self.tasks.values().filter(|task| task.occupies_node());
        let user = users.find(|task| self.mounts(task, name));
        match user.and_then(|task| self.services.get(&task.service)) {
            Some(service) => Err(Rejection::Conflict(format!(
                "volume '{name}' is in use by service {}; scale it to 0, or add --force to restart its task",
                service.spec.name
            ))),
            None => Ok(()),
        }
    }

    fn check_fill(&self, fill: &Fill) -> Result<(), Rejection> {
        let version = self.cluster_version();
        let mut spec = spec_of(fill);
        if let Some((volume, name)) = fill.name.split_once(SNAPSHOT_SEPARATOR) {
            volume.clone_into(&mut spec.name);
            if !is_replacement(name) {
                validate::name("snapshot name", name, version)?;
                self.check_snapshot_count(volume, &fill.name)?;
            }
        }
        spec.find_mistake(version)?;
        self.check_preview_labels("volume", &fill.name, &fill.labels)?;
        self.check_preview_clone(fill)?;

        validate::fresh_id("volume", self.volumes.contains_key(&fill.volume))?;
        if !self.nodes.contains_key(&fill.node) {
            return Err(find::no_such("node", fill.node));
        }
        match self.volume_named(&fill.name).filter(|old| !old.is_filling) {
            Some(old) => Err(Rejection::Conflict(format!(
                "{} '{}' already exists; remove it, or choose another name",
                old.as_snapshot().map_or("volume", |_| "snapshot"),
                fill.name
            ))),
            None => Ok(()),
        }
    }

    fn check_snapshot_count(&self, volume: &str, new: &str) -> Result<(), Rejection> {
        let others = self.snapshots_of(volume).filter(|row| row.spec.name != new);
        if others.count() >= SNAPSHOTS_MAX {
            return Err(Rejection::Conflict(format!(
                "volume '{volume}' has the maximum of {SNAPSHOTS_MAX} snapshots; remove one first"
            )));
        }
        Ok(())
    }
}

impl Writer<'_> {
    pub(super) fn begin_fill(&mut self, fill: &Fill) -> Result<(), Rejection> {
        self.state.check_fill(fill)?;
        if let Some(abandoned) = self.state.volume_named(&fill.name).cloned() {
            self.delete_volume(&abandoned);
        }

        self.add_volume(fill.volume, &spec_of(fill))?;
        self.give_to_source(fill);
        let is_of_preview = self.state.preview_of(&fill.name).is_some();
        self.edit_volume(fill.volume, |volume| {
            volume.is_filling = true;
            if !is_of_preview {
                volume.copies = fill.copies.clone();
            }
            // The volume is not tied to this node.
            volume.spec.node = None;
        });
        Ok(())
    }

    pub(super) fn finish_fill(&mut self, filled: Filled) -> Result<(), Rejection> {
        let removed = |_| Rejection::Conflict("the volume was removed meanwhile; try again".into());
        if !self.volume(filled.volume).map_err(removed)?.is_filling {
            return Ok(());
        }

        let old = filled.replaces.map(|id| self.volume(id));
        let old = old.transpose().map_err(removed)?;
        if let Some(old) = &old {
            if !filled.restarts_tasks {
                self.state.check_volume_unused(&old.spec.name)?;
            }
            self.copy_owner(old.id, filled.volume);
            self.replace_volume(old);
            match filled.keeps_replaced {
                true => self.keep_for_a_while(old),
                false => self.delete_volume(old),
            }
        }

        self.edit_volume(filled.volume, |volume| {
            volume.is_filling = false;
            volume.size_bytes = filled.size_bytes;
            if let Some(old) = &old {
                volume.spec = old.spec.clone();
                volume.created_at = old.created_at;
                volume.size_bytes = old.size_bytes.zip(filled.size_bytes).map(|(a, b)| a.max(b));
                (volume.copies, volume.backup) = (old.copies.clone(), old.backup.clone());
            }
        });
        self.start_copies(filled.volume);
        Ok(())
    }

    /// Removes what a cluster that continues from a backup would otherwise take for complete data.
    pub(super) fn remove_lost_snapshots(&mut self) {
        for volume in self.state.volumes.clone().values() {
            let needs_data = volume.is_filling || volume.as_snapshot().is_some();
            if needs_data && volume.node.is_none() && !volume.removing {
                self.delete_volume(volume);
            }
        }
    }
}

fn spec_of(fill: &Fill) -> VolumeSpec {
    VolumeSpec {
        name: fill.name.clone(),
        labels: fill.labels.clone(),
        node: Some(fill.node),
    }
}
