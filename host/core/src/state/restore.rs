//! Continues a cluster from a backup, with a new node as its only manager.
//!
//! The managers in the backup are lost, so they are removed from the cluster. The workers may still
//! run, so they can stay members and keep their tasks and volumes.
use std::collections::BTreeSet;

use crate::command::{Rejection, RestoredCluster};
use crate::id::{NodeId, VolumeId};
use crate::spec::{Availability, NodeStatus, Role};
use crate::task::{TaskState, TaskStatus};
use crate::upgrade::Phase;

use super::Writer;

impl Writer<'_> {
    /// Adds the new node, and removes the lost ones. Returns the id of the new node.
    pub(super) fn restore_cluster(
        &mut self,
        restored: &RestoredCluster,
    ) -> Result<NodeId, Rejection> {
        if let Some(upgrade) = self.state.running_upgrade() {
            let mut ended = upgrade.failing("the cluster was restored from a backup".to_owned());
            (ended.phase, ended.step) = (Phase::Failed, None);
            self.set_upgrade(&ended)?;
        }

        self.stop_deployments();
        self.remove_all_previews();

        let mut lost = BTreeSet::new();
        for node in self.state.nodes.values() {
            if node.role == Role::Manager || !restored.keep_workers {
                lost.insert(node.id);
            }
        }

        let down = lost.iter().map(|node| (*node, NodeStatus::Down));
        self.set_node_status(&down.collect());
        let new = self.add_node(
            &restored.hostname,
            Role::Manager,
            restored.availability,
            restored.address,
        )?;
        self.force_new_cluster(new, restored.epoch)?;

        for node in &lost {
            self.remove_node(*node, true)?;
        }
        self.end_tasks_on(&lost);
        self.move_volumes_of(&lost, new, &restored.volumes);

        let is_trial = !restored.keep_workers && restored.availability != Availability::Active;
        self.restore_monitoring(is_trial)?;
        // A copy would mix its backups with those of the original, and remove old ones.
        if is_trial && self.state.scheduled_backups().is_some() {
            self.edit_cluster(|cluster| cluster.backups = None)?;
        }
        Ok(new)
    }

    fn end_tasks_on(&mut self, lost: &BTreeSet<NodeId>) {
        let mut ended = Vec::new();
        for task in self.state.tasks.values() {
            if task.occupies_node() && task.node.is_some_and(|node| lost.contains(&node)) {
                ended.push(task.id);
            }
        }

        let index = self.index;
        for id in ended {
            // A task that should have stopped is replaced, whatever its restart policy says.
            self.edit_task(id, |task| {
                task.desired = task.desired.max(TaskState::Shutdown);
                task.desired_at = index;
            });
            self.observe(id, &TaskStatus::orphaned(self.at));
        }
    }

    /// Assigns the volumes in `with_data` to the new node, if they were on lost nodes. The data of
    /// all other volumes of lost nodes is lost, so they belong to no node until a task uses them.
    fn move_volumes_of(&mut self, lost: &BTreeSet<NodeId>, new: NodeId, with_data: &[VolumeId]) {
        self.restore_copy_sets(new, with_data);

        let mut moved = Vec::new();
        for volume in self.state.volumes.values() {
            if volume.copy_set.is_none() && volume.node.is_some_and(|node| lost.contains(&node)) {
                moved.push(volume.id);
            }
        }

        for id in moved {
            let node = with_data.contains(&id).then_some(new);
            self.edit_volume(id, |volume| volume.node = node);
        }
        self.remove_lost_snapshots();
        self.expect_data_on_workers(new);
    }
}
