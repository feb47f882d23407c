//! What must be true after all faults are removed.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::spec::ServiceMode;
use minicloud_core::state::{ClusterState, NodeStatus, Role};
use minicloud_core::view;
use minicloud_node::worker::session::SessionStatus;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use tokio::time::{sleep, timeout};

use super::super::machine::Machine;
use super::super::trace::note;
use super::automation::SLEEPY;
use super::faults::remove_node;
use super::{SERVICE, World};

/// Timeout for each step after all faults are removed, in virtual time.
const SETTLE: Duration = Duration::from_secs(120);

/// No change is applied later than this after its request.
const LATE_CHANGES: Duration = Duration::from_secs(40);

impl World {
    /// Removes all faults, and waits until the nodes agree and run what the state says.
    pub(crate) async fn settle(&mut self) {
        self.heal();
        self.restart_all().await;
        self.finish_requests().await;
        self.complete_joins().await;

        // A removal can reach the leader after its operator has given up.
        let settled = timeout(LATE_CHANGES, self.wait_until_settled()).await;
        if settled.is_err() {
            self.complete_joins().await;
            self.wait_until_settled().await;
        }

        for machine in &self.machines {
            if let Some(running) = &machine.running {
                running.assert_consensus_runs();
            }
        }
    }

    /// Completes interrupted joins and removals, until each machine has a node of the cluster and
    /// each node has a machine.
    async fn complete_joins(&mut self) {
        let completed = timeout(SETTLE, async {
            while let Err(error) = self.try_to_complete_joins().await {
                note(format!("cannot complete a join or a removal: {error}"));
                sleep(Duration::from_millis(50)).await;
            }
        });
        assert!(
            completed.await.is_ok(),
            "without any faults, nodes cannot join or be removed"
        );
    }

    async fn try_to_complete_joins(&mut self) -> Result<(), ProposeError> {
        self.decide_earlier_changes().await?;
        self.erase_removed_nodes().await?;
        while !self.machines.iter().all(Machine::has_node) {
            self.restart_all().await;
            sleep(Duration::from_millis(50)).await;
        }
        self.remove_nodes_without_machine().await
    }

    /// Makes sure that a change without an answer is applied now or never. It can be in the log, and
    /// a read does not wait for it. A later change does.
    async fn decide_earlier_changes(&self) -> Result<(), ProposeError> {
        let (manager, _) = self.any_manager().await?;
        let nothing = Command::SetNodeStatus {
            nodes: BTreeMap::new(),
        };
        manager.propose(nothing).await.map(drop)
    }

    /// Erases each machine whose node was removed although the operator got no answer.
    async fn erase_removed_nodes(&mut self) -> Result<(), ProposeError> {
        let (_, state) = self.any_manager().await?;
        for machine in &mut self.machines {
            if machine.has_node() && !state.nodes.contains_key(&machine.node()) {
                machine.erase(&self.net);
            }
        }
        Ok(())
    }

    /// Removes the nodes whose machine did not finish joining.
    async fn remove_nodes_without_machine(&self) -> Result<(), ProposeError> {
        let (manager, state) = self.any_manager().await?;
        let known: BTreeSet<NodeId> = self.machines.iter().map(Machine::node).collect();
        for node in state.nodes.keys().filter(|node| !known.contains(node)) {
            remove_node(&manager, *node).await?;
        }
        Ok(())
    }

    /// Returns a manager that answers, and the current state. A node that was removed does not
    /// answer, even if it still runs.
    pub(super) async fn any_manager(&self) -> Result<(Cluster, ClusterState), ProposeError> {
        let mut error = ProposeError::Unavailable("no manager runs".into());
        for manager in self.clusters() {
            match manager.read().await {
                Ok(state) => return Ok((manager, state)),
                Err(failed) => error = failed,
            }
        }
        Err(error)
    }

    pub(crate) async fn wait_until_settled(&self) {
        let mut reason = String::new();
        let settled = timeout(SETTLE, async {
            while let Err(why) = self.check_settled().await {
                reason = why;
                sleep(Duration::from_millis(50)).await;
            }
        });
        if settled.await.is_err() {
            panic!(
                "without any faults, the cluster does not settle: {reason}\n{}",
                self.describe()
            );
        }
    }

    /// Describes what each manager knows.
    fn describe(&self) -> String {
        let mut lines = Vec::new();
        for at in 0..self.machines.len() {
            let machine = &self.machines[at];
            let node = machine.has_node().then(|| machine.node());
            let line = match self.cluster(at) {
                Some(cluster) => format!(
                    "{} ({node:?}): index {:?}, votes: {}, voters {:?}, members {:?}, {:?}",
                    machine.hostname,
                    cluster.state().index,
                    cluster.votes(),
                    cluster.voters(),
                    cluster.members(),
                    *cluster.leadership().borrow()
                ),
                None => format!("{} ({node:?}) has no log", machine.hostname),
            };
            lines.push(line);
        }
        lines.join("\n")
    }

    /// Compares all nodes with the state that a linearizable read returns. The error says what is
    /// different.
    async fn check_settled(&self) -> Result<(), String> {
        let read = self.any_manager().await;
        let (_, state) = read.map_err(|error| format!("a read failed: {error}"))?;
        self.calm_down(&state).await?;
        super::deployments::check_ended(&state)?;

        let managers = state.nodes.values().filter(|row| row.role == Role::Manager);
        let managers: BTreeSet<NodeId> = managers.map(|row| row.id).collect();
        for at in 0..self.machines.len() {
            let name = &self.machines[at].hostname;
            let node = self.machines[at].node();
            let row = state.nodes.get(&node).ok_or("a node is missing")?;
            if row.status != NodeStatus::Ready {
                return Err(format!("{name} is {:?}", row.status));
            }
            self.check_role(at, &state, &managers)
                .map_err(|error| format!("{name} {error}"))?;
            self.check_session(at, &state)
                .map_err(|error| format!("{name} {error}"))?;
            self.check_tasks(at, &state)
                .map_err(|error| format!("{name} {error}"))?;
        }

        let service = &state.services[&SERVICE];
        let running = state.tasks_of_service(SERVICE);
        let running = running.filter(|task| task.is_running()).count();
        match service.spec.mode {
            ServiceMode::Replicated { replicas } if replicas as usize == running => Ok(()),
            mode => Err(format!("{running} tasks run, but the mode is {mode:?}")),
        }
    }

    fn check_role(
        &self,
        at: usize,
        state: &ClusterState,
        managers: &BTreeSet<NodeId>,
    ) -> Result<(), String> {
        let is_manager = managers.contains(&self.machines[at].node());
        let cluster = match self.cluster(at) {
            Some(cluster) if is_manager => cluster,
            None if is_manager => return Err("has not started as a manager".into()),
            Some(_) => return Err("still acts as a manager".into()),
            None if self.machines[at].has_log() => return Err("still has the log".into()),
            None => return Ok(()),
        };

        let voters: BTreeSet<NodeId> = cluster.voters().into_iter().collect();
        if voters != *managers || !cluster.votes() {
            return Err(format!(
                "knows the voters {voters:?} instead of {managers:?}"
            ));
        }
        if cluster.state() != *state {
            let differences = differences(state, &cluster.state());
            return Err(format!("has another state:\n{differences}"));
        }
        Ok(())
    }

    /// A node without a session can still be ready in the state, until the new leader marks it down.
    fn check_session(&self, at: usize, state: &ClusterState) -> Result<(), String> {
        let running = self.machines[at].running.as_ref().ok_or("is down")?;
        let status = running.session.status().borrow().clone();
        if !matches!(status, SessionStatus::Connected(_)) {
            return Err(format!("has no session: {status:?}"));
        }

        let view = running.session.view().borrow().clone();
        let expected = view::node_view(state, self.machines[at].node());
        let mut missing = view::delta(&view, &expected);
        // A node changes the start time of a task to its own clock.
        missing.tasks_put.retain(|task| task.start_at_ms.is_none());
        if !missing.is_empty() {
            return Err(format!("lacks changes of its view: {missing:?}"));
        }
        Ok(())
    }

    fn check_tasks(&self, at: usize, state: &ClusterState) -> Result<(), String> {
        let running = self.machines[at].running.as_ref().ok_or("is down")?;
        let mut running: BTreeSet<TaskId> = running.executor.running_ids().into_iter().collect();
        let assigned = state.tasks_of_node(self.machines[at].node());
        let assigned: BTreeSet<TaskId> = assigned
            .filter(|task| task.is_running())
            .map(|task| task.id)
            .collect();
        let sleepers = state.tasks_of_service(SLEEPY).map(|task| task.id);
        running.extend(sleepers.filter(|task| assigned.contains(task)));
        if running != assigned {
            return Err(format!(
                "runs the tasks {running:?} instead of {assigned:?}"
            ));
        }
        Ok(())
    }
}

/// The first rows that differ between two states.
fn differences(expected: &ClusterState, other: &ClusterState) -> String {
    const ROWS_MAX: usize = 5;
    let expected: BTreeMap<_, _> = expected.rows().collect();
    let other: BTreeMap<_, _> = other.rows().collect();
    let keys: BTreeSet<_> = expected.keys().chain(other.keys()).collect();

    let mut lines = Vec::new();
    for key in keys {
        let (value, other_value) = (expected.get(key), other.get(key));
        if value != other_value {
            lines.push(format!("{key:?}: {other_value:?} instead of {value:?}\n"));
        }
    }
    lines.truncate(ROWS_MAX);
    lines.concat()
}
