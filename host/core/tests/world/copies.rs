//! What the nodes do with the copies of volumes, if nothing goes wrong.
use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesCommand, CopyStep, Mark, Proposal, Source};
use minicloud_core::id::NodeId;
use minicloud_core::state::Volume;

use super::World;

impl World {
    /// Lets each leading copy take one step, and lets the nodes delete discarded copies.
    pub(crate) fn run_copies(&mut self) -> Vec<Proposal> {
        self.begin_epochs();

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
                let proposal = Proposal::new(volume.id, set, step);
                taken.push(proposal);
                self.request_step(set.leader, proposal);
            }
        }
        taken
    }

    /// Returns whether a leader has begun. Scenarios do not show this step, which precedes every task of a new leader.
    pub(crate) fn begin_epochs(&mut self) -> bool {
        let index = self.state.index;
        for volume in self.state.volumes.clone().values() {
            if let Some(set) = &volume.copy_set
                && set.must_begin()
                && set.has_leader()
                && self.is_ready(set.leader)
            {
                let begin = CopyStep::Begin(Source::proven(Mark::default()));
                self.request_step(set.leader, Proposal::new(volume.id, set, begin));
            }
        }
        self.state.index != index
    }

    fn request_step(&mut self, node: NodeId, proposal: Proposal) {
        let proposals = vec![proposal];
        let report = CopiesCommand::Report { node, proposals };
        self.apply(Command::ChangeCopies(report)).ok();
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
            _ if set.history.reserve.is_some() => Some(CopyStep::Confirm(0)),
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
