//! Restarts tasks: replaces those that have ended and those whose node is down.
//!
//! This stage decides whether and when a replacement starts. The stage `update` replaces tasks that
//! still run.
use std::sync::Arc;
use std::time::Duration;

use crate::limits;
use crate::spec::{RestartCondition, RestartPolicy};
use crate::state::{Service, Slot, Task};
use crate::task::TaskState;
use crate::time::Timestamp;

use super::draft::{Backoff, Draft};
use super::slots::{SlotTasks, is_outdated, own_slots, stops_first};

pub(super) fn run(draft: &mut Draft) {
    for service in draft.services_without_jobs() {
        for slot in own_slots(&draft.state, &service) {
            restart_slot(draft, &service, &slot);
        }
    }
}

fn restart_slot(draft: &mut Draft, service: &Service, slot: &SlotTasks) {
    // The task of a global service cannot run on another node.
    let can_move = matches!(slot.slot, Slot::Replica(_));
    let mut has_task = false;
    for task in slot.live() {
        if can_move && draft.state.is_lost(task) && !draft.state.is_suspect(task) {
            stop_lost(draft, task);
        } else {
            has_task = true;
        }
    }

    if !has_task {
        fill(draft, service, slot);
        return;
    }
    for task in &slot.tasks {
        if task.ended_unasked && task.is_wanted() {
            draft.set_desired(task.id, TaskState::Shutdown);
        }
    }
}

/// Stops a task whose node is down or was removed. A task with a volume is not stopped while its
/// node is still a member. It may still run when the node returns, and no other node can run it.
fn stop_lost(draft: &mut Draft, task: &Task) {
    let has_volume = draft.state.template(task).volumes().next().is_some();
    let is_member = task
        .node
        .is_some_and(|node| draft.state.nodes.contains_key(&node));
    if !has_volume || !is_member {
        draft.set_desired(task.id, TaskState::Shutdown);
    }
}

/// Creates a task in a slot whose tasks have all ended, are stopping or are lost, if the restart
/// policy allows it. If the old task must stop first, does nothing until it has stopped.
fn fill(draft: &mut Draft, service: &Service, slot: &SlotTasks) {
    let last = slot.newest();
    if last.ended_unasked {
        restart(draft, service, slot.slot, last);
        return;
    }

    let is_stopping = !last.is_live() && last.occupies_node() && !draft.state.is_lost(last);
    if !(is_stopping && stops_first(&draft.state, service)) {
        draft.create_instead_of(service, last);
    }
}

/// Replaces a task that ended by itself, if the restart policy allows it. The desired state of the
/// old task becomes `shutdown` either way, so that `service ps` shows that the task has ended.
fn restart(draft: &mut Draft, service: &Service, slot: Slot, last: &Arc<Task>) {
    let backoff = if is_outdated(service, last) {
        Some(Backoff::default())
    } else {
        backoff(last, &service.spec.task.restart, draft.now)
    };

    let is_handled = match backoff {
        Some(backoff) => draft.create_after(service, slot, backoff),
        None => true,
    };
    if is_handled && last.is_wanted() {
        draft.set_desired(last.id, TaskState::Shutdown);
    }
}

/// Whether the restart policy allows another task after one that ended by itself.
pub fn allows_restart(last: &Task, policy: &RestartPolicy) -> bool {
    backoff(last, policy, last.ended_at.unwrap_or_default()).is_some()
}

/// Returns the delay and the counters for the replacement of a task that ended by itself, or `None`
/// if the restart policy allows no replacement.
pub(super) fn backoff(last: &Task, policy: &RestartPolicy, now: Timestamp) -> Option<Backoff> {
    let is_allowed = match policy.condition {
        RestartCondition::Any => true,
        RestartCondition::OnFailure => last.status.state != TaskState::Complete,
        RestartCondition::None => false,
    };
    if !is_allowed {
        return None;
    }

    let ended_at = last.ended_at.unwrap_or(now);
    let window = Duration::from_millis(policy.window_ms);
    let window_start = last
        .restarts_since
        .filter(|since| policy.window_ms == 0 || ended_at.distance(*since) < window);
    let restarts = if window_start.is_some() {
        last.restarts
    } else {
        0
    };
    if policy.max_attempts > 0 && restarts >= policy.max_attempts {
        return None;
    }

    let earlier_failures = if last.ran_for() >= limits::RESTART_RESET_AFTER {
        0
    } else {
        last.failures
    };
    let failures = earlier_failures.saturating_add(1);
    let delay = match policy.delay_ms {
        Some(delay_ms) => Duration::from_millis(delay_ms),
        None => default_delay(failures),
    };
    Some(Backoff {
        start_at: Some(now + delay),
        failures,
        restarts: restarts.saturating_add(1),
        restarts_since: Some(window_start.unwrap_or(ended_at)),
        lost_nodes: 0,
    })
}

/// Returns the restart delay if the service sets none: 100 ms after the first failure, and twice as
/// long after each further one, up to 30 s.
fn default_delay(failures: u32) -> Duration {
    let doublings = failures.saturating_sub(1).min(16);
    (limits::RESTART_DELAY_FIRST * (1 << doublings)).min(limits::RESTART_DELAY_MAX)
}
