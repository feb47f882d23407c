//! A copy of the state, with the leader and the nodes as they behave if nothing else fails.
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::{Command, NodeChange, Request};
use minicloud_core::copies::{CopiesCommand, CopySet, CopyStep, Mark, Proposal, Source};
use minicloud_core::id::{Index, NodeId, TaskId};
use minicloud_core::plan::plan;
use minicloud_core::state::{Availability, ClusterState, NodeStatus, Service, Task, Volume};
use minicloud_core::task::{TaskState, TaskStatus};
use minicloud_core::time::{LeaderClock, Timestamp};

use crate::limits::{FORECAST_HORIZON, FORECAST_ROUNDS_MAX};

#[derive(Clone)]
pub(super) struct Simulation {
    pub state: ClusterState,
    now: Timestamp,
    /// Real ids are random, so small ones are free.
    last_id: u64,
}

impl Simulation {
    /// What only the passing time would cause is no effect of a loss: further runs, time limits and rebalancing.
    pub(super) fn new(mut state: ClusterState, now: Timestamp) -> Simulation {
        for (id, service) in state.services.clone() {
            if service.spec.automation.schedule.is_some() {
                let mut service = Service::clone(&service);
                (service.runs.is_paused, service.runs.waiting) = (true, None);
                if let Some(schedule) = &mut Arc::make_mut(&mut service.spec).automation.schedule {
                    schedule.time_limit_ms = None;
                }
                state.services.insert(id, Arc::new(service));
            }
        }
        if let Some(cluster) = &mut state.cluster {
            Arc::make_mut(cluster).rebalancing.is_automatic = false;
        }

        Simulation {
            state,
            now,
            last_id: 0,
        }
    }

    pub(super) fn lose(&mut self, nodes: &BTreeSet<NodeId>) {
        let nodes = nodes.iter().map(|id| (*id, NodeStatus::Down)).collect();
        self.apply(Command::SetNodeStatus { nodes });
    }

    pub(super) fn drain(&mut self, nodes: &BTreeSet<NodeId>) {
        for &node in nodes {
            let change = NodeChange {
                availability: Some(Availability::Drain),
                ..NodeChange::default()
            };
            self.apply(Command::UpdateNode { node, change });
        }
    }

    /// Runs until nothing more happens within [`FORECAST_HORIZON`].
    pub(super) fn settle(&mut self) {
        let end = self.now + FORECAST_HORIZON;
        for _ in 0..FORECAST_ROUNDS_MAX {
            let clock = LeaderClock {
                now: self.now,
                leading_for: Duration::from_millis(self.now.0),
            };
            let mut next_id = || {
                self.last_id += 1;
                self.last_id
            };
            let plan = plan(&self.state, clock, &mut next_id);

            let index = self.state.index;
            if !plan.changes.is_empty() {
                self.apply(Command::ApplyPlan {
                    changes: plan.changes,
                });
            }
            self.run_copies();
            self.run_tasks();

            match plan.wake_at {
                _ if self.state.index != index => {}
                Some(at) if at <= end => self.now = self.now.max(at),
                _ => return,
            }
        }
    }

    fn run_tasks(&mut self) {
        for node in self
            .state
            .nodes
            .clone()
            .values()
            .filter(|node| node.is_ready())
        {
            let tasks = self.state.tasks_of_node(node.id);
            let tasks = Vec::from_iter(tasks.filter_map(|task| self.next_status(task)));
            if !tasks.is_empty() {
                self.apply(Command::ReportStatus {
                    node: node.id,
                    tasks,
                });
            }
        }
    }

    fn next_status(&self, task: &Task) -> Option<(TaskId, TaskStatus)> {
        let state = match task.status.state {
            state if state.is_final() => return None,
            _ if !task.is_wanted() => TaskState::Shutdown,
            state if state < task.desired.min(TaskState::Running) => {
                task.desired.min(TaskState::Running)
            }
            _ => return None,
        };
        Some((
            task.id,
            TaskStatus {
                state,
                at: self.now,
                ..TaskStatus::default()
            },
        ))
    }

    fn run_copies(&mut self) {
        for volume in self.state.volumes.clone().values() {
            let Some(set) = volume.copy_set.as_ref().filter(|_| !volume.removing) else {
                continue;
            };
            if let Some(step) = self.step_of_leader(volume, set) {
                let (node, proposals) = (set.leader, vec![Proposal::new(volume.id, set, step)]);
                self.apply(Command::ChangeCopies(CopiesCommand::Report {
                    node,
                    proposals,
                }));
            }
        }
    }

    fn step_of_leader(&self, volume: &Volume, set: &CopySet) -> Option<CopyStep> {
        let is_ready = |id: NodeId| {
            self.state
                .nodes
                .get(&id)
                .is_some_and(|node| node.is_ready())
        };
        if !set.has_leader() || !is_ready(set.leader) {
            return None;
        }

        let is_mounted = || {
            let mut tasks = self.state.tasks_of_node(set.leader);
            tasks.any(|task| {
                task.occupies_node() && self.state.template(task).mounts_volume(&volume.spec.name)
            })
        };
        match set.followers().find(|id| !is_ready(*id)) {
            _ if set.must_begin() => Some(CopyStep::Begin(Source::proven(Mark::default()))),
            _ if set.history.reserve.is_some() => Some(CopyStep::Confirm(0)),
            Some(lost) if set.has_spare() => Some(CopyStep::Evict(lost)),
            None if set.is_handing_over && !is_mounted() => Some(CopyStep::Release),
            _ => set
                .behind
                .keys()
                .copied()
                .find(|id| is_ready(*id))
                .map(CopyStep::Admit),
        }
    }

    fn apply(&mut self, command: Command) {
        let request = Request {
            at: self.now,
            key: None,
            command,
        };
        drop(self.state.apply(Index(self.state.index.0 + 1), &request));
    }
}
