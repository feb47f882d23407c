//! The lines about a task in the logs of the leader and of its node. Each contains the id of the task.
//!
//! ```text
//! leader    creating a task, assigning a task
//! node      received the task, the task is running
//! leader    a node reports a running task
//! leader    stopping a task
//! node      the task has ended
//! leader    a node reports an ended task
//! ```
//!
//! The daemon limits the lines of each statement. Each kind of line therefore has its own statement,
//! so that many starts do not hide a failure.
use minicloud_core::command::Change;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::{Health, TaskState, TaskStatus};
use minicloud_core::view::AssignedTask;
use tracing::field::display;
use tracing::{Span, debug, info, info_span};

use crate::limits::STATUS_LOGGED_BYTES_MAX;

/// Logs a change that the leader is about to propose, if it concerns a task.
pub(crate) fn planned(change: &Change) {
    match change {
        Change::CreateTask(new) => {
            info!(task = %new.id, service = %new.service, slot = %new.slot, "creating a task");
        }
        Change::SetWaiting { task, reason } if !reason.is_empty() => {
            info!(%task, reason = shortened(reason), "a task must wait");
        }
        Change::AssignTask { task, node } => info!(%task, %node, "assigning a task"),
        Change::SetDesired { task, desired } if *desired > TaskState::Complete => {
            info!(%task, %desired, "stopping a task");
        }
        Change::SetDesired { task, desired } => {
            debug!(%task, %desired, "changing the desired state of a task")
        }
        Change::SetObserved { task, status } => {
            let reason = shortened(&status.message);
            info!(%task, state = %status.state, reason, "ending a task that has no node");
        }
        Change::RemoveTask { task } => debug!(%task, "removing a task"),
        _ => {}
    }
}

/// Logs a status that the leader is about to propose. `old` is the status in the cluster state.
pub(crate) fn reported(node: NodeId, task: TaskId, old: &TaskStatus, new: &TaskStatus) {
    let (state, health) = (display(new.state), new.health.map(display));
    let reason = shortened(&new.message);

    match Milestone::between(old, new) {
        Some(Milestone::Running) => info!(%task, %node, health, "a node reports a running task"),
        Some(Milestone::Failed) => {
            info!(%task, %node, state, health, reason, "a node reports a failed task");
        }
        Some(Milestone::Ended) => info!(%task, %node, state, "a node reports an ended task"),
        None => debug!(%task, %node, state, health, reason, "a node reports a status"),
    }
}

/// Logs that this node has received a task. Returns the span for all its work on the task.
pub(crate) fn received(assigned: &AssignedTask) -> Span {
    let (service, slot) = (&assigned.service_name, assigned.slot);
    let span = info_span!("task", id = %assigned.id, name = %format_args!("{service}.{slot}"));

    let digest = assigned.template.image.digest;
    span.in_scope(|| info!(%digest, "received the task"));
    span
}

/// Logs a status of a task on this node. Call it inside the span of [`received`].
pub(crate) fn observed(old: &TaskStatus, new: &TaskStatus) {
    let (state, health) = (display(new.state), new.health.map(display));
    let (exit_code, reason) = (new.exit_code, shortened(&new.message));

    match Milestone::between(old, new) {
        Some(Milestone::Running) => info!(health, "the task is running"),
        Some(Milestone::Failed) => info!(state, health, exit_code, reason, "the task has failed"),
        Some(Milestone::Ended) => info!(state, exit_code, "the task has ended"),
        None => debug!(state, health, reason, "the task has a new status"),
    }
}

/// A change of the status that the log shows by default.
enum Milestone {
    Running,
    Failed,
    Ended,
}

impl Milestone {
    fn between(old: &TaskStatus, new: &TaskStatus) -> Option<Milestone> {
        if (old.state, old.health) == (new.state, new.health) {
            return None;
        }

        match new.state {
            TaskState::Failed | TaskState::Rejected => Some(Milestone::Failed),
            state if state.is_final() => Some(Milestone::Ended),
            _ if new.health == Some(Health::Unhealthy) => Some(Milestone::Failed),
            TaskState::Running => Some(Milestone::Running),
            _ => None,
        }
    }
}

/// Returns `None` for an empty message, so that the line has no field for it.
fn shortened(message: &str) -> Option<&str> {
    let end = message.floor_char_boundary(STATUS_LOGGED_BYTES_MAX);
    (end > 0).then_some(&message[..end])
}
