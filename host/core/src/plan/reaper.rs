//! Removes rows that are no longer needed: tasks that have ended, beyond the history limit, and
//! removed services whose tasks are gone.
use std::sync::Arc;

use crate::command::Change;
use crate::id::TaskId;
use crate::limits;
use crate::state::{Service, Task};
use crate::task::{TaskState, TaskStatus};

use super::draft::Draft;

pub(super) fn run(draft: &mut Draft) {
    mark_orphaned(draft);
    remove_tasks(draft);
    trim_history(draft);
    remove_services(draft);
}

/// Marks the tasks of removed nodes as orphaned, because no agent reports their state any more.
fn mark_orphaned(draft: &mut Draft) {
    let nodes = &draft.state.nodes;
    let orphaned = draft.tasks_where(&|task| {
        task.occupies_node() && task.node.is_some_and(|node| !nodes.contains_key(&node))
    });

    for task in orphaned {
        let (task, status) = (task.id, TaskStatus::orphaned(draft.now));
        draft.push(Change::SetObserved { task, status });
    }
}

fn remove_tasks(draft: &mut Draft) {
    let removable = draft.tasks_where(&|task| is_removable(task) || draft.state.is_abandoned(task));
    for task in removable {
        draft.push(Change::RemoveTask { task: task.id });
    }
}

/// Whether the row of the task can be removed: it should be removed and uses no node, or it was
/// stopped before it had a node.
fn is_removable(task: &Task) -> bool {
    match task.desired {
        TaskState::Remove => !task.occupies_node(),
        _ => !task.is_wanted() && task.node.is_none(),
    }
}

/// Removes the oldest ended tasks of each slot beyond [`limits::TASK_HISTORY_PER_SLOT`].
fn trim_history(draft: &mut Draft) {
    let mut surplus = Vec::new();
    for service in &draft.all_services() {
        // The tasks are ordered by slot.
        let mut slot: Vec<&Arc<Task>> = Vec::new();
        for task in draft.state.tasks_of_service(service.id) {
            if slot.first().is_some_and(|first| first.slot != task.slot) {
                surplus.extend(surplus_of_slot(service, &mut slot));
                slot.clear();
            }
            slot.push(task);
        }
        surplus.extend(surplus_of_slot(service, &mut slot));
    }

    for task in surplus {
        draft.push(Change::RemoveTask { task });
    }
}

/// Returns the ended tasks of a slot that are beyond the limit. Complete tasks of a job are kept,
/// because they show that the job need not run again. The tasks that the history of runs names are kept for their logs.
fn surplus_of_slot(service: &Service, slot: &mut Vec<&Arc<Task>>) -> Vec<TaskId> {
    if slot.len() <= limits::TASK_HISTORY_PER_SLOT {
        return Vec::new();
    }

    slot.retain(|task| !task.is_wanted() && task.status.state.is_final() && !service.is_done(task));
    slot.retain(|task| {
        service
            .runs
            .history
            .iter()
            .all(|run| run.task != Some(task.id))
    });
    slot.sort_by_key(|task| (task.created, task.id));
    let surplus = slot.len().saturating_sub(limits::TASK_HISTORY_PER_SLOT);
    slot.iter().take(surplus).map(|task| task.id).collect()
}

fn remove_services(draft: &mut Draft) {
    let mut removable = Vec::new();
    for service in &draft.all_services() {
        let mut tasks = draft.state.tasks_of_service(service.id);
        if service.removing && tasks.next().is_none() {
            removable.push(service.id);
        }
    }

    for service in removable {
        draft.push(Change::RemoveService { service });
    }
}
