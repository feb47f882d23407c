//! Volumes: their rows, and the commands that create and remove them.
use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::ObjectKey;
use crate::command::Rejection;
use crate::copies::{ContinuousBackup, CopySet, CopySettings};
use crate::id::{Index, NodeId, ServiceId, VolumeId};
use crate::limits::VOLUME_SIZE_DEFAULT_BYTES;
use crate::spec::{TaskTemplate, VolumeSpec};
use crate::state::Rule;
use crate::time::Timestamp;

use super::{ClusterState, Row, RowKey, Task, Writer, find, validate};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Volume {
    pub id: VolumeId,
    pub spec: VolumeSpec,
    /// The node that holds the data, or the leading copy.
    pub node: Option<NodeId>,
    pub created_at: Timestamp,
    pub version: Index,
    /// Whether the volume was removed, but its node has not deleted the data yet. Such a volume
    /// cannot be found by name or id.
    #[serde(default)]
    pub removing: bool,
    /// The size limit in bytes. Volumes from before version 0.3 have none until a mount sets one.
    #[serde(default)]
    pub size_bytes: Option<u64>,
    #[serde(default, skip_serializing_if = "CopySettings::is_default")]
    pub copies: CopySettings,
    /// `None` until the volume needs a second copy or a backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_set: Option<Arc<CopySet>>,
    /// Whether its node has yet to write its first data. See [`crate::copies::Fill`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_filling: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Arc<ContinuousBackup>>,
}

impl Volume {
    /// Returns the nodes that must delete their data of the volume.
    pub(super) fn deleted_on(&self) -> Vec<NodeId> {
        match &self.copy_set {
            Some(set) => set.discarded.iter().copied().collect(),
            None => self.node.filter(|_| self.removing).into_iter().collect(),
        }
    }
}

impl Writer<'_> {
    pub(super) fn create_volume(
        &mut self,
        id: VolumeId,
        spec: &VolumeSpec,
    ) -> Result<(), Rejection> {
        spec.find_mistake(self.state.cluster_version())?;
        self.state
            .check_preview_labels("volume", &spec.name, &spec.labels)?;
        self.add_volume(id, spec)?;
        self.start_copies(id);
        Ok(())
    }

    /// The spec must be valid.
    pub(super) fn add_volume(&mut self, id: VolumeId, spec: &VolumeSpec) -> Result<(), Rejection> {
        let name = &spec.name;
        if self.state.volume_named(name).is_some() {
            return Err(Rejection::Conflict(format!(
                "volume '{name}' already exists; use it, or choose another name"
            )));
        }
        validate::fresh_id("volume", self.state.volumes.contains_key(&id))?;
        if let Some(node) = spec.node
            && !self.state.nodes.contains_key(&node)
        {
            return Err(find::no_such("node", node));
        }

        let has_limit = self.state.follows(Rule::VolumeSizes);
        let volume = Volume {
            id,
            spec: spec.clone(),
            node: spec.node,
            created_at: self.at,
            version: self.index,
            removing: false,
            size_bytes: has_limit.then_some(VOLUME_SIZE_DEFAULT_BYTES),
            copies: CopySettings {
                copies: match self.state.preview_of(name) {
                    Some(_) => 1,
                    None => self.state.volume_defaults().copies,
                },
                ..CopySettings::default()
            },
            copy_set: None,
            is_filling: false,
            backup: None,
        };
        self.put(Row::Volume(Arc::new(volume)));
        self.record_owner(ObjectKey::Volume(id));
        Ok(())
    }

    /// Gives the volumes of a task the size limits that its mounts set.
    pub(super) fn resize_volumes(&mut self, template: &TaskTemplate) {
        for mount in &template.mounts {
            if mount.size_bytes.is_some()
                && let Some(volume) = self.state.volume_named(&mount.source)
                && volume.size_bytes != mount.size_bytes
            {
                self.edit_volume(volume.id, |volume| volume.size_bytes = mount.size_bytes);
            }
        }
    }

    pub(super) fn remove_volume(&mut self, id: VolumeId) -> Result<(), Rejection> {
        let volume = self.unused_volume(id)?;
        self.delete_volume(&volume);
        Ok(())
    }

    pub(super) fn unused_volume(&self, id: VolumeId) -> Result<Arc<Volume>, Rejection> {
        let volume = self.state.volumes.get(&id);
        let Some(volume) = volume.filter(|volume| !volume.removing) else {
            return Err(find::no_such("volume", id));
        };
        let name = &volume.spec.name;

        let mut users = Vec::new();
        for service in self.state.services.values() {
            let in_spec = service.spec.task.mounts_volume(name);
            let in_task = self
                .state
                .tasks_of_service(service.id)
                .any(|task| !task.status.state.is_final() && self.state.mounts(task, name));
            if in_spec || in_task {
                users.push(service.spec.name.as_str());
            }
        }
        // No task has used a volume that is being filled, although one may wait for it.
        if let Some(users) = validate::list_services(&users).filter(|_| !volume.is_filling) {
            return Err(Rejection::Conflict(format!(
                "volume '{name}' is used by {users}; it can be removed when no service uses it"
            )));
        }
        Ok(Arc::clone(volume))
    }

    pub(super) fn delete_volume(&mut self, volume: &Volume) {
        let id = volume.id;
        let holder = volume.node.and_then(|node| self.state.nodes.get(&node));
        if volume.copy_set.is_some() {
            self.discard_all_copies(id);
        } else if holder.is_some() {
            // The row is removed when the node has deleted the data.
            self.edit_volume(id, |volume| volume.removing = true);
        } else {
            self.remove(RowKey::Volume(id));
        }
    }

    /// Removes the rows of volumes whose data the node has deleted. Ignores volumes that the node did
    /// not have to delete.
    pub(super) fn forget_volumes(&mut self, node: NodeId, volumes: &[VolumeId]) {
        for id in volumes {
            let volume = self.state.volumes.get(id);
            match volume.filter(|volume| volume.deleted_on().contains(&node)) {
                Some(volume) if volume.copy_set.is_some() => self.forget_copy(*id, node),
                Some(_) => self.remove(RowKey::Volume(*id)),
                None => {}
            }
        }
    }
}

impl ClusterState {
    /// Whether the task mounts this volume.
    pub(crate) fn mounts(&self, task: &Task, name: &str) -> bool {
        let template = self.expanded_template(task, None);
        template.is_ok_and(|template| template.mounts_volume(name))
    }

    /// Returns the names of the volumes that the current tasks of a service mount.
    pub fn volumes_of_service(&self, service: ServiceId) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for task in self.tasks_of_service(service).filter(|task| task.is_live()) {
            if let Ok(template) = self.expanded_template(task, None) {
                names.extend(template.volumes().cloned());
            }
        }
        names
    }
}
