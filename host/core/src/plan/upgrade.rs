//! Decides the next action of an upgrade.
use std::collections::BTreeMap;
use std::time::Duration;

use crate::id::NodeId;
use crate::limits::{UPGRADE_DRAIN_MIN, UPGRADE_RESTART_TIMEOUT, UPGRADE_STEP_TIMEOUT};
use crate::state::{ClusterState, Node, Role, Task};
use crate::task::TaskState;
use crate::upgrade::{Order, Phase, ProgramStatus, Step, Upgrade};

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Nothing can be done until this has happened.
    Wait(String),
    Order(Order, Vec<NodeId>),
    Set(Upgrade),
}

struct Planner<'a> {
    state: &'a ClusterState,
    upgrade: &'a Upgrade,
    /// A node that has not answered is missing.
    statuses: &'a BTreeMap<NodeId, ProgramStatus>,
    leader: NodeId,
    /// How long the upgrade has not changed.
    waited: Duration,
}

/// Returns the next action. `waited` is the time since the last change of the upgrade.
pub fn next(
    state: &ClusterState,
    upgrade: &Upgrade,
    statuses: &BTreeMap<NodeId, ProgramStatus>,
    leader: NodeId,
    waited: Duration,
) -> Action {
    let planner = Planner {
        state,
        upgrade,
        statuses,
        leader,
        waited,
    };

    match upgrade.phase {
        Phase::Distributing => planner.or_fail(planner.distribute(), UPGRADE_STEP_TIMEOUT),
        Phase::Advancing => {
            let timeout = match upgrade.step {
                Some(step) if step.restarts => UPGRADE_RESTART_TIMEOUT,
                _ => UPGRADE_STEP_TIMEOUT,
            };
            planner.or_fail(planner.advance(), timeout)
        }
        Phase::Finishing => planner.finish(),
        Phase::Returning => planner.go_back(),
        Phase::Done | Phase::Failed => Action::Wait("the next upgrade".to_owned()),
    }
}

impl Planner<'_> {
    fn or_fail(&self, action: Action, timeout: Duration) -> Action {
        let mut statuses = self.statuses.iter();
        let failed = statuses.find_map(|(node, status)| Some((node, status.failure.as_ref()?)));

        let reason = match (failed, action) {
            (Some((node, failure)), _) => format!("on {}, {failure}", self.name(*node)),
            (None, Action::Wait(awaited)) if self.waited > timeout => {
                format!("it has waited {} s for {awaited}", timeout.as_secs())
            }
            (None, Action::Order(_, nodes)) if self.waited > timeout => {
                let name = nodes.first().map(|node| self.name(*node));
                let (name, seconds) = (name.unwrap_or_default(), timeout.as_secs());
                format!("{name} has made no progress for {seconds} s")
            }
            (None, action) => return action,
        };
        Action::Set(self.upgrade.failing(reason))
    }

    fn distribute(&self) -> Action {
        self.order(Order::Fetch, |status| !status.has_program)
            .or_else(|| self.wait_for_silent(|_| true))
            .unwrap_or_else(|| self.set(|upgrade| upgrade.phase = Phase::Advancing))
    }

    fn advance(&self) -> Action {
        if let Some(step) = self.upgrade.step {
            return self.restart(step, Order::Try, |upgrade| {
                upgrade.passed.insert(step.node);
            });
        }

        // A node can have joined since the distribution.
        let unprepared = self
            .order(Order::Pass, |status| {
                status.runs_program && !status.has_passed
            })
            .or_else(|| self.order(Order::Fetch, |status| !status.has_program))
            .or_else(|| self.wait_for_silent(|_| true))
            .or_else(|| self.wait_for_health());
        if let Some(action) = unprepared {
            return action;
        }

        match self.first(|status| self.needs(Order::Try, status)) {
            Some(node) => self.begin_step(node),
            None => self.set(|upgrade| upgrade.phase = Phase::Finishing),
        }
    }

    fn finish(&self) -> Action {
        self.order(Order::Keep, |status| status.has_program)
            .or_else(|| self.wait_for_silent(|node| self.upgrade.passed.contains(&node)))
            .unwrap_or_else(|| self.set(|upgrade| upgrade.phase = Phase::Done))
    }

    /// Going back cannot fail, so each wait ends after its timeout, except that for a node that has passed.
    /// Any other node ends its trial by itself.
    fn go_back(&self) -> Action {
        let is_patient = self.waited <= UPGRADE_RESTART_TIMEOUT;
        if let Some(step) = self.upgrade.step {
            let status = self.statuses.get(&step.node);
            let is_untouched = !step.restarts && status.is_some_and(|own| !own.runs_program);
            return match (is_patient, step.restarts) {
                _ if is_untouched => self.set(|upgrade| upgrade.step = None),
                (true, _) => self.restart(step, Order::Revert, |upgrade| {
                    upgrade.passed.remove(&step.node);
                }),
                (false, false) => self.end_drain(step),
                (false, true) => self.set(|upgrade| upgrade.step = None),
            };
        }

        if let Some(node) = self.first(|status| status.runs_program) {
            let unhealthy = self.wait_for_health().filter(|_| is_patient);
            return unhealthy.unwrap_or_else(|| self.begin_step(node));
        }
        self.wait_for_silent(|node| self.upgrade.passed.contains(&node))
            .or_else(|| self.order(Order::Discard, |status| status.has_program))
            .unwrap_or_else(|| {
                self.set(|upgrade| {
                    upgrade.passed.clear();
                    upgrade.phase = Phase::Failed;
                })
            })
    }

    /// A node is not drained if no other one could take its tasks.
    fn begin_step(&self, node: &Node) -> Action {
        let mut nodes = self.state.nodes.values();
        let has_other = nodes.any(|other| other.id != node.id && other.takes_work());

        let step = Step {
            node: node.id,
            restores: has_other.then_some(node.availability),
            restarts: !has_other,
        };
        self.set(|upgrade| upgrade.step = Some(step))
    }

    fn end_drain(&self, step: Step) -> Action {
        let step = Step {
            restarts: true,
            ..step
        };
        self.set(|upgrade| upgrade.step = Some(step))
    }

    /// Continues a step. `done` records that the node is healthy after the order.
    fn restart(&self, step: Step, order: Order, done: impl FnOnce(&mut Upgrade)) -> Action {
        let Some(node) = self.state.nodes.get(&step.node) else {
            return self.set(|upgrade| upgrade.step = None);
        };
        let name = &node.hostname;

        if !step.restarts {
            let mut tasks = self.state.tasks_of_node(node.id);
            if self.waited < UPGRADE_DRAIN_MIN || tasks.any(|task| self.will_leave(task)) {
                return Action::Wait(format!("the tasks of {name} to move"));
            }
            return self.end_drain(step);
        }

        match self.statuses.get(&node.id) {
            // Another node can have failed during the drain.
            Some(status) if self.needs(order, status) => self
                .wait_for_others(node.id)
                .filter(|_| order == Order::Try)
                .unwrap_or_else(|| Action::Order(order, vec![node.id])),
            Some(status) if status.is_healthy && node.is_ready() => self.set(|upgrade| {
                upgrade.step = None;
                done(upgrade);
            }),
            _ => Action::Wait(format!("{name} to return healthy")),
        }
    }

    /// Whether a node must restart for `Try` or `Revert`.
    fn needs(&self, order: Order, status: &ProgramStatus) -> bool {
        match order {
            Order::Try => !status.runs_program && status.version != self.upgrade.version,
            _ => status.runs_program,
        }
    }

    /// A task stays on a drained node if its replacement finds no other one. It then restarts with the node.
    fn will_leave(&self, task: &Task) -> bool {
        let mut of_slot = self.state.tasks_of_slot(task.service, task.slot);
        let is_stuck = of_slot.any(|other| other.finds_no_node());
        (TaskState::Assigned..=TaskState::Running).contains(&task.status.state) && !is_stuck
    }

    /// The next restart must leave a quorum, and enough copies of each volume.
    fn wait_for_health(&self) -> Option<Action> {
        if let Some(node) = self.first(|status| !status.is_healthy) {
            return Some(Action::Wait(format!("{} to be healthy", node.hostname)));
        }

        let mut volumes = self.state.volumes.values();
        let repaired = volumes.find(|volume| {
            let set = volume
                .copy_set
                .as_ref()
                .filter(|set| set.deletion.is_none());
            !volume.removing && set.is_some_and(|set| !set.behind.is_empty())
        })?;
        Some(Action::Wait(format!(
            "the copies of volume {} to be in sync",
            repaired.spec.name
        )))
    }

    fn wait_for_others(&self, own: NodeId) -> Option<Action> {
        let mut others = self.statuses.iter().filter(|(node, _)| **node != own);
        let unhealthy = others.find(|(_, status)| !status.is_healthy);
        let unhealthy =
            unhealthy.map(|(node, _)| Action::Wait(format!("{} to be healthy", self.name(*node))));
        unhealthy.or_else(|| self.wait_for_silent(|node| node != own))
    }

    fn wait_for_silent(&self, matters: impl Fn(NodeId) -> bool) -> Option<Action> {
        let mut nodes = self.state.nodes.values();
        let silent =
            nodes.find(|node| matters(node.id) && !self.statuses.contains_key(&node.id))?;
        Some(Action::Wait(format!("an answer of {}", silent.hostname)))
    }

    fn order(&self, order: Order, needs: impl Fn(&ProgramStatus) -> bool) -> Option<Action> {
        let needy = self.statuses.iter().filter(|(_, status)| needs(status));
        let nodes = Vec::from_iter(needy.map(|(node, _)| *node));
        (!nodes.is_empty()).then_some(Action::Order(order, nodes))
    }

    /// Workers come first, and the leader comes last.
    fn first(&self, matches: impl Fn(&ProgramStatus) -> bool) -> Option<&Node> {
        let nodes = self.state.nodes.values().map(|node| &**node);
        nodes
            .filter(|node| self.statuses.get(&node.id).is_some_and(&matches))
            .min_by_key(|node| (node.id == self.leader, node.role == Role::Manager, node.id))
    }

    fn set(&self, change: impl FnOnce(&mut Upgrade)) -> Action {
        let mut upgrade = self.upgrade.clone();
        change(&mut upgrade);
        Action::Set(upgrade)
    }

    fn name(&self, node: NodeId) -> String {
        let row = self.state.nodes.get(&node);
        row.map_or_else(|| node.to_string(), |row| row.hostname.clone())
    }
}
