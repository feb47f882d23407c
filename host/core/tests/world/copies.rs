//! What the nodes do with the copies of volumes, if nothing goes wrong.
use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesCommand, CopyStep, Proposal};
use minicloud_core::id::NodeId;
use minicloud_core::state::Volume;

use super::World;

impl World {
    /// Lets each leading copy take one step, and lets the nodes delete discarded copies.
    pub fn run_copies(&mut self) -> Vec<Proposal> {
        let mut taken = Vec::new();
        for volume in self.state.volumes.clone().values() {
            let Some(set) = volume.copy_set.as_ref().filter(|_| !volume.removing) else {
                continue;
            };

            for node in set.discarded.iter().copied() {
                if self.is_ready(node) {
                    let volumes = vec![volume.id];
                    self.apply(Command::ForgetVolumes { node, volumes }).ok();
                    taken.push(Proposal::new(volume.id, set, CopyStep::Discard(node)));
                }
            }
            if let Some(step) = self.step_of_leader(volume) {
                let proposals = vec![Proposal::new(volume.id, set, step)];
                taken.extend(&proposals);
                let node = set.leader;
                self.apply(Command::ChangeCopies(CopiesCommand::Report {
                    node,
                    proposals,
                }))
                .ok();
            }
        }
        taken
    }

    fn step_of_leader(&self, volume: &Volume) -> Option<CopyStep> {
        let set = volume.copy_set.as_ref()?;
        if !set.has_leader() || !self.is_ready(set.leader) {
            return None;
        }

        let is_used = self.state.tasks_of_node(set.leader).any(|task| {
            task.occupies_node() && self.state.template(task).mounts_volume(&volume.spec.name)
        });
        let lost = set.followers().find(|node| !self.is_ready(*node));
        match lost {
            Some(node) if set.has_spare() => Some(CopyStep::Evict(node)),
            None if set.is_handing_over && !is_used => Some(CopyStep::Release),
            _ => {
                let mut behind = set.behind.keys().copied();
                behind
                    .find(|node| self.is_ready(*node))
                    .map(CopyStep::Admit)
            }
        }
    }

    fn is_ready(&self, node: NodeId) -> bool {
        self.state
            .nodes
            .get(&node)
            .is_some_and(|row| row.is_ready())
    }
}
