//! The commands and changes for the copies of volumes. `crate::copies` has the rules for their roles.
use std::sync::Arc;

use crate::command::Rejection;
use crate::copies::{
    CopiesChange, CopiesCommand, CopySet, CopySettings, CopyStep, EPOCHS_AFTER_BACKUP,
    EXTERNAL_LABEL, Proposal, VolumeDefaults, VolumeDefaultsChange,
};
use crate::id::{NodeId, VolumeId};
use crate::spec::TaskTemplate;
use crate::state::Rule;
use crate::task::TaskState;

use super::cluster::no_cluster;
use super::{ClusterState, Node, Row, RowKey, Skip, Volume, Writer, find};

impl Volume {
    /// The roles of the copies, also for a volume that never had a second one. `None` without a node.
    pub fn roles(&self) -> Option<Arc<CopySet>> {
        let only_copy = || Some(Arc::new(CopySet::new(self.node?, 1)));
        self.copy_set.clone().or_else(only_copy)
    }

    /// Whether a task can be assigned to the node of the volume.
    pub(crate) fn accepts_tasks(&self) -> bool {
        let set = self.copy_set.as_ref();
        let is_mountable = !self.is_filling && self.as_snapshot().is_none();
        is_mountable && set.is_none_or(|set| set.has_leader() && set.successor.is_none())
    }
}

impl Node {
    /// Whether the program of the node can copy volumes.
    pub fn knows_copies(&self) -> bool {
        self.cluster_version() >= Some(Rule::Copies.since())
    }
}

impl ClusterState {
    pub fn volume_defaults(&self) -> VolumeDefaults {
        let cluster = self.cluster.as_ref();
        cluster.map_or_else(VolumeDefaults::default, |row| row.volume_defaults)
    }

    pub(super) fn check_copies_supported(&self) -> Result<(), Rejection> {
        self.check_nodes_have(Rule::Copies.since(), "a copy or a backup of a volume")
    }

    /// Returns a node that is ready and whose copy is in sync.
    pub fn available_copy(&self, set: &CopySet) -> Option<&Arc<Node>> {
        let mut nodes = set.in_sync.iter().filter_map(|node| self.nodes.get(node));
        nodes.find(|node| node.is_ready())
    }
}

impl Writer<'_> {
    pub(super) fn change_copies(&mut self, command: &CopiesCommand) -> Result<(), Rejection> {
        match command {
            CopiesCommand::Configure { volume, change } => self.configure_copies(*volume, change),
            CopiesCommand::SetDefaults(change) => self.set_volume_defaults(*change),
            CopiesCommand::Recover {
                volume,
                version,
                node,
            } => self.recover(*volume, *version, *node),
            CopiesCommand::Bind { volume, node } => {
                // The caller looks at the result.
                self.bind_volume(*volume, *node).ok();
                Ok(())
            }
            CopiesCommand::BeginFill(fill) => self.begin_fill(fill),
            CopiesCommand::FinishFill(filled) => self.finish_fill(*filled),
            CopiesCommand::SetBackup { volume, backup } => {
                self.set_backup(*volume, backup.as_ref())
            }
            CopiesCommand::Delete { volume } => self.delete_softly(*volume),
            CopiesCommand::Undelete(undelete) => self.undelete(undelete),
            CopiesCommand::SetExternal {
                volume,
                is_external,
            } => {
                self.volume(*volume)?;
                self.edit_volume(*volume, |row| match is_external {
                    true => _ = row.spec.labels.insert(EXTERNAL_LABEL.into(), "true".into()),
                    false => _ = row.spec.labels.remove(EXTERNAL_LABEL),
                });
                Ok(())
            }
            CopiesCommand::Report { node, proposals } => {
                for proposal in proposals {
                    self.take_step(*node, *proposal).ok();
                }
                Ok(())
            }
        }
    }

    fn take_step(&mut self, node: NodeId, proposal: Proposal) -> Result<(), Skip> {
        if !self.state.accepts_proposal(node, &proposal) {
            return Err(Skip("the node may not request the step"));
        }
        match proposal.step {
            CopyStep::Keep(snapshot) => self.keep_copy(node, proposal, snapshot),
            CopyStep::Expire | CopyStep::Drop => self.end_deleted(node, proposal),
            _ => self.change_copy_set(proposal),
        }
    }

    fn configure_copies(&mut self, id: VolumeId, change: &CopiesChange) -> Result<(), Rejection> {
        let volume = self.volume(id)?;
        let settings = change.applied_to(&volume.copies);
        let settings = settings.map_err(Rejection::Invalid)?;
        if settings.copies > volume.copies.copies {
            self.state.check_copies_supported()?;
        }

        self.set_copy_settings(id, settings);
        Ok(())
    }

    fn set_copy_settings(&mut self, id: VolumeId, settings: CopySettings) {
        self.edit_volume(id, |volume| {
            if let Some(set) = &mut volume.copy_set {
                Arc::make_mut(set).require(settings.min_copies());
            }
            volume.copies = settings;
        });
    }

    fn set_volume_defaults(&mut self, change: VolumeDefaultsChange) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let defaults = change.applied_to(row.volume_defaults);
        let defaults = defaults.map_err(Rejection::Invalid)?;
        if defaults.copies > row.volume_defaults.copies {
            self.state.check_copies_supported()?;
        }

        let cluster = Arc::make_mut(&mut row);
        cluster.volume_defaults = defaults;
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }

    fn recover(&mut self, id: VolumeId, version: u64, node: NodeId) -> Result<(), Rejection> {
        let volume = self.volume(id)?;
        let name = &volume.spec.name;
        let set = volume.roles();
        if let Some(node) = set.and_then(|set| self.state.available_copy(&set)) {
            return Err(Rejection::Conflict(format!(
                "volume '{name}' needs no recovery: its copy on node {} is in sync",
                node.hostname
            )));
        }

        let proposal = Proposal {
            volume: id,
            version,
            step: CopyStep::Recover(node),
        };
        self.change_copy_set(proposal).map_err(|_| {
            Rejection::Stale(format!(
                "the copies of volume '{name}' have changed; try again"
            ))
        })
    }

    /// Gives the volumes of a task the numbers of copies that its mounts set.
    pub(super) fn set_copies_of_mounts(&mut self, template: &TaskTemplate) {
        for mount in &template.mounts {
            if let Some(copies) = mount.copies
                && let Some(volume) = self.state.volume_named(&mount.source).cloned()
                && volume.copies.copies != copies
            {
                let settings = CopySettings {
                    copies,
                    ..volume.copies.clone()
                };

                // If the same plan has created or bound the volume, no task has used it.
                if volume.version == self.index
                    && volume.roles().is_some_and(|set| set.version == 0)
                {
                    self.edit_volume(volume.id, |volume| {
                        (volume.copies, volume.copy_set) = (settings, None);
                    });
                    self.start_copies(volume.id);
                } else {
                    self.set_copy_settings(volume.id, settings);
                }
            }
        }
    }

    /// Makes the first task of a volume wait for the minimum of copies.
    pub(super) fn start_copies(&mut self, id: VolumeId) {
        let Some(volume) = self.state.volumes.get(&id) else {
            return;
        };
        let node = volume.node.and_then(|node| self.state.nodes.get(&node));

        if let Some(node) = node.filter(|node| node.knows_copies())
            && (volume.copies.copies > 1 || volume.backup.is_some())
        {
            let set = CopySet::new(node.id, volume.copies.min_copies());
            self.edit_volume(id, |volume| volume.copy_set = Some(Arc::new(set)));
        }
    }

    pub(super) fn change_copy_set(&mut self, proposal: Proposal) -> Result<(), Skip> {
        let volume = self.volume(proposal.volume);
        let volume = volume.map_err(|_| Skip("the volume was removed"))?;
        let old = volume.roles().filter(|set| set.version == proposal.version);
        let old = old.ok_or(Skip("the copies have changed"))?;

        let new = old.after(proposal.step, volume.copies.min_copies(), self.at);
        let new = new.ok_or(Skip("the step is not possible"))?;
        if let CopyStep::Add(node) = proposal.step
            && !self.state.nodes.contains_key(&node)
        {
            return Err(Skip("the node was removed"));
        }

        if !new.is_led_by(old.leader) || new.is_handing_over {
            self.stop_users(&volume.spec.name, old.leader);
        }
        self.edit_volume(volume.id, |volume| {
            volume.node = Some(new.leader);
            volume.copy_set = Some(Arc::new(new));
        });
        Ok(())
    }

    /// Stops the tasks on a node that mount a volume.
    pub(super) fn stop_users(&mut self, name: &str, node: NodeId) {
        let mut users = Vec::new();
        for task in self.state.tasks_of_node(node) {
            if task.is_live() && self.state.template(task).mounts_volume(name) {
                users.push(task.id);
            }
        }

        let index = self.index;
        for id in users {
            self.edit_task(id, |task| {
                task.desired = TaskState::Shutdown;
                task.desired_at = index;
            });
        }
    }

    pub(super) fn discard_copies_on(&mut self, node: NodeId) {
        for (volume, set) in self.copy_sets() {
            let discard = Proposal::new(volume, &set, CopyStep::Discard(node));
            // This is skipped if the node has no copy.
            self.change_copy_set(discard).ok();
        }
    }

    /// Removes a volume. Its row stays until all nodes have deleted their copies.
    pub(super) fn discard_all_copies(&mut self, id: VolumeId) {
        self.edit_volume(id, |volume| volume.removing = true);
        self.edit_copy_set(id, |set| {
            let holders: Vec<NodeId> = set.holders().collect();
            set.discarded.extend(holders);
            set.in_sync.clear();
            set.behind.clear();
        });
    }

    pub(super) fn forget_copy(&mut self, id: VolumeId, node: NodeId) {
        self.edit_copy_set(id, |set| _ = set.discarded.remove(&node));
    }

    /// Prepares the copies for a cluster that continues from a backup, after its lost nodes were removed.
    ///
    /// The roles in the backup can be outdated, so the user must choose among several copies that remain.
    pub(super) fn restore_copy_sets(&mut self, new: NodeId, with_data: &[VolumeId]) {
        let at = self.at;
        for (id, set) in self.copy_sets() {
            if set.holders().next().is_none() {
                self.edit_volume(id, |volume| {
                    volume.copy_set = None;
                    volume.node = with_data.contains(&id).then_some(new);
                    // The bucket has newer data, and the original cluster may still write there.
                    volume.backup = None;
                });
                continue;
            }

            let has_other_copies = set.holders().any(|node| node != set.leader);
            self.edit_copy_set(id, |set| {
                set.epoch += EPOCHS_AFTER_BACKUP;
                set.version += EPOCHS_AFTER_BACKUP;
                set.history.forget_claims();
                if has_other_copies {
                    set.distrust_all(at);
                    set.behind
                        .extend(with_data.contains(&id).then_some((new, at)));
                }
            });
            if let Ok(volume) = self.volume(id) {
                self.stop_users(&volume.spec.name, set.leader);
            }
        }
    }

    /// Makes a task wait if its node has lost the only copy since the backup, by a move or a restore.
    pub(super) fn expect_data_on_workers(&mut self, new: NodeId) {
        for volume in self.state.volumes.clone().values() {
            let node = volume.node.and_then(|node| self.state.nodes.get(&node));
            if node.is_some_and(|node| node.id != new && node.knows_copies())
                && self.state.follows(Rule::Copies)
                && !(volume.removing || volume.is_filling)
            {
                self.edit_volume(volume.id, |volume| volume.copy_set = volume.roles());
                self.edit_copy_set(volume.id, |set| set.was_copied = true);
            }
        }
    }

    /// Removes the row of a removed volume when no node has a copy left.
    fn edit_copy_set(&mut self, id: VolumeId, edit: impl FnOnce(&mut CopySet)) {
        let mut is_gone = false;
        self.edit_volume(id, |volume| {
            if let Some(set) = &mut volume.copy_set {
                edit(Arc::make_mut(set));
                is_gone = volume.removing && set.discarded.is_empty();
            }
        });
        if is_gone {
            self.remove(RowKey::Volume(id));
        }
    }

    fn copy_sets(&self) -> Vec<(VolumeId, Arc<CopySet>)> {
        let volumes = self.state.volumes.values().filter(|row| !row.removing);
        volumes
            .filter_map(|volume| Some((volume.id, volume.copy_set.clone()?)))
            .collect()
    }

    pub(super) fn volume(&self, id: VolumeId) -> Result<Arc<Volume>, Rejection> {
        let volume = self.state.volumes.get(&id).filter(|row| !row.removing);
        volume.cloned().ok_or_else(|| find::no_such("volume", id))
    }
}

impl ClusterState {
    /// Whether the node may request this step, and has decided it on the current roles.
    pub fn accepts_proposal(&self, node: NodeId, proposal: &Proposal) -> bool {
        let volume = self.volumes.get(&proposal.volume);
        let set = volume.and_then(|volume| volume.copy_set.as_ref());
        let is_known = !proposal.step.needs_history() || self.follows(Rule::CopyHistory);
        is_known
            && set.is_some_and(|set| {
                set.may_request(node, proposal.step) && set.version == proposal.version
            })
    }
}
