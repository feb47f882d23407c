//! Tasks: their rows, and the status reports of agents.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::command::Rejection;
use crate::id::{Index, NetworkId, NodeId, ServiceId, Slot, TaskId};
use crate::limits;
use crate::spec::TaskTemplate;
use crate::state::Rule;
use crate::task::{Health, TaskState, TaskStatus};
use crate::time::{LeaderClock, Timestamp};

use super::{ClusterState, NodeStatus, Writer};

/// A task: one run of the template of a service, in one slot. It never starts twice, and never
/// moves to another node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Task {
    pub id: TaskId,
    pub service: ServiceId,
    pub slot: Slot,
    /// The template, if the task has its own. This is the case if placeholders were replaced, or if
    /// the cluster version was below 0.3 when the task was created. [`ClusterState::template`]
    /// returns the template of any task.
    #[serde(default, rename = "template")]
    pub own_template: Option<Arc<TaskTemplate>>,
    /// The template version of the service that the task runs.
    pub template_version: Index,
    pub node: Option<NodeId>,
    pub desired: TaskState,
    pub status: TaskStatus,
    #[serde(default)]
    pub addresses: BTreeMap<NetworkId, Ipv4Addr>,
    /// The earliest start time.
    #[serde(default)]
    pub start_at: Option<Timestamp>,
    /// How often the slot failed in a row before this task.
    #[serde(default)]
    pub failures: u32,
    /// The number of restarts of the slot in the window of the restart policy, including this task.
    #[serde(default)]
    pub restarts: u32,
    /// When the window of the restart policy began.
    #[serde(default)]
    pub restarts_since: Option<Timestamp>,
    /// How many nodes in a row went down while they ran the earlier tasks of the slot.
    #[serde(default)]
    pub lost_nodes: u32,
    /// When the task was first reported as running, by the clock of the manager that recorded it.
    #[serde(default)]
    pub running_at: Option<Timestamp>,
    /// When the task was reported to have ended, by the clock of the manager that recorded it.
    #[serde(default)]
    pub ended_at: Option<Timestamp>,
    /// Whether the task ended by itself, and not because the cluster stopped it.
    #[serde(default)]
    pub ended_unasked: bool,
    /// The node on which rebalancing replaces the task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub destination: Option<NodeId>,
    /// The index at which a move was given up. Automatic rebalancing repeats it only after a node has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stayed: Option<Index>,
    pub created_at: Timestamp,
    /// The index at which the task was created. It defines the order of the tasks in a slot.
    #[serde(default)]
    pub created: Index,
    /// The index at which the desired state last changed.
    #[serde(default)]
    pub desired_at: Index,
    pub version: Index,
}

impl Task {
    /// Whether the task should run or complete, and not stop.
    pub fn is_wanted(&self) -> bool {
        self.desired < TaskState::Shutdown
    }

    /// Whether the task is wanted and has not ended.
    pub fn is_live(&self) -> bool {
        self.is_wanted() && !self.status.state.is_final()
    }

    /// Whether the scheduler has tried to assign the task, and has said why it cannot.
    pub(crate) fn finds_no_node(&self) -> bool {
        self.status.state == TaskState::Pending && !self.status.message.is_empty()
    }

    /// Whether the task is wanted, runs, and is not unhealthy.
    pub fn is_running(&self) -> bool {
        self.is_live()
            && self.status.state == TaskState::Running
            && self.status.health != Some(Health::Unhealthy)
    }

    /// Whether the task uses resources, ports and volumes of its node: it is assigned, and is not
    /// known to have ended.
    pub fn occupies_node(&self) -> bool {
        self.node.is_some() && !self.status.state.is_final()
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.status.state, TaskState::Failed | TaskState::Rejected)
    }

    /// Returns how long the task ran, or zero if it has not ended or never ran.
    pub fn ran_for(&self) -> Duration {
        match (self.running_at, self.ended_at) {
            (Some(running_at), Some(ended_at)) => ended_at.distance(running_at),
            _ => Duration::ZERO,
        }
    }

    /// Returns the time until the task may start, or `None` if it has no restart delay. A task that has
    /// started before does not wait again when its node restarts.
    pub fn start_delay(&self, clock: LeaderClock) -> Option<Duration> {
        let start_at = self.start_at?;
        if self.status.state >= TaskState::Starting {
            return Some(Duration::ZERO);
        }
        Some(clock.remaining(self.created_at, start_at))
    }
}

impl ClusterState {
    /// Whether the task should be removed, but its node is down and cannot confirm that it has
    /// ended. If the node comes back, it stops every task that the cluster has removed.
    pub fn is_abandoned(&self, task: &Task) -> bool {
        if !self.follows(Rule::AbandonedTasks) || task.desired != TaskState::Remove {
            return false;
        }
        let node = task.node.and_then(|node| self.nodes.get(&node));
        node.is_some_and(|node| node.status == NodeStatus::Down)
    }

    /// Returns how many nodes in a row went down while they ran the slot of this task, including its
    /// own. Returns 0 unless its node is down. A new template or the removal of the node ends the row.
    pub(crate) fn lost_nodes(&self, task: &Task) -> u32 {
        let node = task.node.and_then(|node| self.nodes.get(&node));
        let Some(node) = node.filter(|node| node.status == NodeStatus::Down) else {
            return 0;
        };
        let service = self.services.get(&task.service);
        let is_current = service.is_some_and(|s| s.template_version == task.template_version);
        if !is_current || !self.follows(Rule::LostNodes) {
            return 0;
        }

        if task.status.state < TaskState::Starting {
            // The node may have been down before it got the task.
            task.lost_nodes
        } else if node.status_at.distance(task.created_at) < limits::LOST_NODES_WINDOW {
            task.lost_nodes.saturating_add(1)
        } else {
            1
        }
    }

    /// Whether the node of the task is down or was removed, so that the state of the task is unknown.
    pub(crate) fn is_lost(&self, task: &Task) -> bool {
        let Some(id) = task.node else {
            return false;
        };
        let node = self.nodes.get(&id);
        node.is_none_or(|node| node.status == NodeStatus::Down)
    }

    /// Whether the task should stop, but is not known to have ended.
    pub(crate) fn is_stopping(&self, task: &Task) -> bool {
        !task.is_wanted() && task.occupies_node() && !self.is_lost(task)
    }

    /// Whether the task stays on a node that is down, because it may be the cause. On another node,
    /// it could bring that one down too.
    pub fn is_suspect(&self, task: &Task) -> bool {
        task.is_live() && self.lost_nodes(task) >= limits::LOST_NODES_MAX
    }

    /// Whether the task accepts connections: it runs, should not stop, and its node is not down.
    pub fn serves(&self, task: &Task) -> bool {
        let node = task.node.and_then(|node| self.nodes.get(&node));
        task.is_running() && node.is_some_and(|node| node.status != NodeStatus::Down)
    }
}

impl Writer<'_> {
    /// Merges the status reports of a node. Reports on tasks of other nodes are ignored.
    pub(super) fn report_status(
        &mut self,
        node: NodeId,
        tasks: &[(TaskId, TaskStatus)],
    ) -> Result<(), Rejection> {
        if !self.state.nodes.contains_key(&node) {
            return Err(Rejection::NotFound(format!(
                "node {node} is not a member of this cluster; join the cluster again"
            )));
        }

        let reportable = TaskState::Assigned..=TaskState::Rejected;
        for (id, status) in tasks {
            let task = self.state.tasks.get(id);
            let is_own = task.is_some_and(|task| task.node == Some(node));
            if is_own && reportable.contains(&status.state) {
                self.observe(*id, status);
            }
        }
        Ok(())
    }

    /// Merges a status into the row of the task. Returns whether it changed.
    pub(super) fn observe(&mut self, id: TaskId, status: &TaskStatus) -> bool {
        let Some(task) = self.state.tasks.get(&id) else {
            return false;
        };
        let mut merged = task.status.clone();
        if !merged.merge(status) {
            return false;
        }

        let at = self.at;
        self.edit_task(id, |task| {
            if merged.state == TaskState::Running && task.running_at.is_none() {
                task.running_at = Some(at);
            }
            if merged.state.is_final() && task.ended_at.is_none() {
                task.ended_at = Some(at);
                task.ended_unasked = task.is_wanted();
            }
            task.status = merged;
        });
        true
    }
}
