//! Jobs: each of their tasks runs to completion once.
//!
//! One iteration of a job belongs to one version of its template. A new template or `--force`
//! starts the next iteration, in which all tasks run again. A complete task stays in its slot with
//! the desired state `complete`, and does not run again. Unlike other services, a job never has two
//! running tasks in one slot: a replacement waits until the old task has ended.
use std::collections::BTreeSet;

use crate::spec::{RestartCondition, ServiceMode};
use crate::state::{ClusterState, Service, Slot, Task};
use crate::task::TaskState;

use super::draft::Draft;
use super::orchestrator::{close, removal_order};
use super::restart;
use super::slots::{
    SlotTasks, can_stay, free_slots, is_eligible, is_misplaced, is_outdated, is_own, slots,
};

pub(super) fn run(draft: &mut Draft) {
    for service in draft.services() {
        if service.spec.automation.schedule.is_none() {
            advance(draft, &service);
        }
    }
}

/// Works on the current iteration. For a scheduled job, the stage `schedule` calls this during a run.
pub(super) fn advance(draft: &mut Draft, service: &Service) {
    match service.spec.mode {
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        } => {
            update_slots(draft, service);
            replicated(draft, service, total, max_concurrent);
        }
        ServiceMode::GlobalJob => {
            update_slots(draft, service);
            global(draft, service);
        }
        ServiceMode::Replicated { .. } | ServiceMode::Global => {}
    }
}

/// The state of a slot in the current iteration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SlotState {
    Complete,
    /// A task is live, or waits for its restart.
    Active,
    /// The last task failed, and the restart policy allows no other.
    Failed,
    /// The task was stopped before it was complete, so the slot can get a new one.
    Free,
}

/// Stops the tasks that are no longer needed, and restarts those that failed. This does not depend
/// on the number of tasks of the job.
fn update_slots(draft: &mut Draft, service: &Service) {
    let (own, others): (Vec<_>, Vec<_>) = slots(&draft.state, service)
        .into_iter()
        .partition(|slot| is_own(service, slot.slot));
    close(draft, &others);

    for slot in &own {
        for task in &slot.tasks {
            if is_outdated(service, task) && task.is_wanted() {
                draft.set_desired(task.id, TaskState::Shutdown);
            }
        }
    }

    for slot in current_iteration(own, service) {
        if slot.tasks.iter().any(|task| service.is_done(task)) {
            stop_repetitions(draft, service, &slot);
        } else {
            stop_misplaced(draft, service, &slot);
            restart_failed(draft, service, &slot);
        }
    }
}

/// Returns the slots that have tasks of the current iteration, with only these tasks. Slots of
/// another service mode are left out.
fn current_iteration(mut slots: Vec<SlotTasks>, service: &Service) -> Vec<SlotTasks> {
    for slot in &mut slots {
        slot.tasks.retain(|task| !is_outdated(service, task));
    }
    slots.retain(|slot| !slot.tasks.is_empty() && is_own(service, slot.slot));
    slots
}

/// Stops the other tasks of a complete slot. There are others if a task was replaced because its
/// node was down, and the node later reports that the task is complete.
fn stop_repetitions(draft: &mut Draft, service: &Service, slot: &SlotTasks) {
    for task in &slot.tasks {
        if task.is_wanted() && !service.is_done(task) {
            draft.set_desired(task.id, TaskState::Shutdown);
        }
    }
}

/// Stops tasks that must run on another node. Their slots get new tasks later.
fn stop_misplaced(draft: &mut Draft, service: &Service, slot: &SlotTasks) {
    for task in slot.live() {
        if must_move(&draft.state, service, task) {
            draft.set_desired(task.id, TaskState::Shutdown);
        }
    }
}

/// Whether a task must run on another node. A task with mounts stays on a node that is down,
/// because it may still run there, and no other node has its volumes. The slots of a global job are
/// closed instead.
fn must_move(state: &ClusterState, service: &Service, task: &Task) -> bool {
    let node_was_removed = task
        .node
        .is_some_and(|node| !state.nodes.contains_key(&node));
    match task.slot {
        Slot::Node(_) => false,
        Slot::Replica(_) if state.is_suspect(task) => false,
        Slot::Replica(_) if state.is_lost(task) => {
            node_was_removed || state.template(task).mounts.is_empty()
        }
        Slot::Replica(_) => is_misplaced(state, service, task),
    }
}

/// Restarts a task that failed, if the restart policy allows it.
fn restart_failed(draft: &mut Draft, service: &Service, slot: &SlotTasks) {
    let last = slot.newest();
    if !last.ended_unasked || !last.is_wanted() {
        return;
    }

    let is_handled = match restart::backoff(last, &service.spec.restart_policy(), draft.now) {
        Some(backoff) => draft.create_after(service, slot.slot, backoff),
        None => true,
    };
    if is_handled {
        draft.set_desired(last.id, TaskState::Shutdown);
    }
}

fn slot_state(service: &Service, slot: &SlotTasks) -> SlotState {
    let last = slot.newest();
    let is_restarting = last.ended_unasked && last.is_wanted();
    // With this restart policy a slot runs only once, even if its task was stopped.
    let runs_once = service.spec.task.restart.condition == RestartCondition::None;

    if slot.tasks.iter().any(|task| service.is_done(task)) {
        SlotState::Complete
    } else if is_restarting || slot.tasks.iter().any(|task| task.is_live()) {
        SlotState::Active
    } else if last.ended_unasked || runs_once {
        SlotState::Failed
    } else {
        SlotState::Free
    }
}

/// Keeps as many slots active as the job still needs, within the limit for concurrent tasks.
fn replicated(draft: &mut Draft, service: &Service, total: u32, max_concurrent: u32) {
    let slots = current_iteration(slots(&draft.state, service), service);
    let mut complete = 0;
    let mut failed = 0;
    let mut active = Vec::new();
    let mut taken = BTreeSet::new();
    for slot in &slots {
        match slot_state(service, slot) {
            SlotState::Complete => complete += 1,
            SlotState::Failed => failed += 1,
            SlotState::Active => active.push(slot),
            SlotState::Free => continue,
        }
        taken.insert(slot.slot);
    }

    // A slot with a stopping task gets its new task later.
    let mut stopping = stopping_slots(&draft.state, service);
    stopping.retain(|slot| !taken.contains(slot));

    let remaining = (total as usize).saturating_sub(complete);
    let missing = remaining.saturating_sub(active.len() + failed + stopping.len());
    let surplus = active.len().saturating_sub(remaining);
    for slot in removal_order(active).into_iter().take(surplus) {
        for task in slot.live() {
            draft.set_desired(task.id, TaskState::Shutdown);
        }
    }

    let room = match max_concurrent as usize {
        0 => usize::MAX,
        maximum => maximum.saturating_sub(running_tasks(&draft.state, service)),
    };
    taken.extend(stopping);
    for free in free_slots(&taken, missing.min(room)) {
        let is_created = match slots.binary_search_by_key(&free, |slot| slot.slot) {
            Ok(index) => draft.create_instead_of(service, slots[index].newest()),
            Err(_) => draft.create(service, free),
        };
        if !is_created {
            break;
        }
    }

    forget_surplus(draft, service, total);
}

/// Returns the number of tasks that run or will run, including those that are stopping.
fn running_tasks(state: &ClusterState, service: &Service) -> usize {
    state
        .tasks_of_service(service.id)
        .filter(|task| task.is_live() || state.is_stopping(task))
        .count()
}

/// Returns the slots with a task that is stopping. The next task of such a slot has to wait.
fn stopping_slots(state: &ClusterState, service: &Service) -> BTreeSet<Slot> {
    let mut slots = BTreeSet::new();
    for task in state.tasks_of_service(service.id) {
        if is_own(service, task.slot) && state.is_stopping(task) {
            slots.insert(task.slot);
        }
    }
    slots
}

/// Removes the past tasks of slots that a job no longer needs after it was scaled down. Scaling to
/// 0 is the way to stop a job, so its past tasks stay visible then.
fn forget_surplus(draft: &mut Draft, service: &Service, total: u32) {
    if total == 0 {
        return;
    }

    let mut surplus = slots(&draft.state, service);
    surplus.retain(|slot| {
        let is_needed = slot
            .tasks
            .iter()
            .any(|task| task.is_wanted() || service.is_done(task));
        matches!(slot.slot, Slot::Replica(number) if number > total) && !is_needed
    });
    close(draft, &surplus);
}

/// Runs a task on every eligible node, including nodes that join later. A node that is down keeps
/// its slot. A node with a complete task keeps its slot until the node is removed.
fn global(draft: &mut Draft, service: &Service) {
    let mut taken = BTreeSet::new();
    let mut closed = Vec::new();
    for slot in current_iteration(slots(&draft.state, service), service) {
        let node = match slot.slot {
            Slot::Node(id) => draft.state.nodes.get(&id),
            Slot::Replica(_) => None,
        };
        let state = slot_state(service, &slot);
        let stays =
            node.is_some_and(|node| state == SlotState::Complete || can_stay(service, node));
        if !stays {
            closed.push(slot);
        } else if state != SlotState::Free {
            taken.insert(slot.slot);
        }
    }
    close(draft, &closed);
    taken.extend(stopping_slots(&draft.state, service));

    let mut missing = Vec::new();
    for node in draft.state.nodes.values() {
        let slot = Slot::Node(node.id);
        if is_eligible(service, node) && !taken.contains(&slot) {
            missing.push(slot);
        }
    }
    draft.create_all(service, missing);
}
