//! The progress of a job: the tasks that are complete, those that run, and those that have failed
//! for good.
use std::collections::BTreeMap;
use std::sync::Arc;

use minicloud_client::types::{JobCount, Progress, ProgressTask, ScheduleStatus};
use minicloud_core::plan::allows_restart;
use minicloud_core::spec::{RestartCondition, ServiceMode};
use minicloud_core::state::{Availability, ClusterState, Service, Slot, Task};

use super::task;
use crate::manager::progress;

/// The tasks of one slot for the current version of the job, oldest first. There is at least one.
type SlotTasks<'a> = Vec<&'a Arc<Task>>;

pub(crate) fn count(state: &ClusterState, service: &Service) -> JobCount {
    let slots = slots(state, service);
    let complete_slots = slots.values().filter(|tasks| is_complete(service, tasks));
    let completed = progress::count(complete_slots.count());
    let total = match service.spec.mode {
        ServiceMode::ReplicatedJob { total, .. } => total,
        _ => completed + progress::count(remaining_nodes(state, service, &slots)),
    };
    JobCount { completed, total }
}

pub(crate) fn schedule(service: &Service) -> Option<ScheduleStatus> {
    Some(ScheduleStatus {
        settings: service.spec.automation.schedule.clone()?,
        is_paused: service.runs.is_paused,
        next_at_ms: service.runs.next_at,
        last_run: service.runs.history.last().cloned(),
    })
}

pub(crate) fn progress(state: &ClusterState, service: &Service) -> Progress {
    let slots = slots(state, service);
    let job = count(state, service);
    let tasks: Vec<&Arc<Task>> = state.tasks_of_service(service.id).collect();
    let running = tasks.iter().filter(|task| task.is_running()).count();
    let has_live_task = tasks.iter().any(|task| task.is_live());
    let (stopping, unreachable) = progress::stopping(state, &tasks);

    if let Some(schedule) = schedule(service) {
        let is_planned = schedule.next_at_ms.is_some() || schedule.is_paused || job.total == 0;
        return Progress {
            running: progress::count(running),
            job: Some(JobCount::default()),
            converged: !service.removing && service.allocated == service.version && is_planned,
            stopping,
            unreachable,
            is_scheduled: true,
            ..Progress::default()
        };
    }

    // Show the newest task of each slot that is live or complete.
    let mut shown = Vec::new();
    let mut given_up = Vec::new();
    for slot_tasks in slots.values() {
        for task in slot_tasks.iter().rev() {
            if task.is_live() || service.is_done(task) {
                shown.push(progress::progress_task(state, task));
                break;
            }
        }
        given_up.extend(failed_permanently(state, service, slot_tasks));
    }
    shown.extend(given_up.iter().cloned());

    Progress {
        running: progress::count(running),
        desired: progress::desired_tasks(state, service),
        job: Some(job),
        converged: !service.removing
            && service.allocated == service.version
            && job.completed >= job.total
            && !has_live_task,
        tasks: shown,
        stopping,
        unreachable,
        given_up,
        ..Progress::default()
    }
}

fn slots<'a>(state: &'a ClusterState, service: &Service) -> BTreeMap<Slot, SlotTasks<'a>> {
    let mut slots: BTreeMap<Slot, SlotTasks<'a>> = BTreeMap::new();
    for task in state.tasks_of_service(service.id) {
        // After a change of the mode, the service can still have slots of the old mode.
        let is_node_slot = matches!(task.slot, Slot::Node(_));
        if task.template_version == service.template_version
            && is_node_slot == service.spec.mode.is_per_node()
        {
            slots.entry(task.slot).or_default().push(task);
        }
    }
    for tasks in slots.values_mut() {
        tasks.sort_by_key(|task| (task.created, task.id));
    }
    slots
}

fn is_complete(service: &Service, tasks: &SlotTasks) -> bool {
    tasks.iter().any(|task| service.is_done(task))
}

/// Returns the number of nodes on which a global job is not complete: the nodes that have a task,
/// and those that will get one.
fn remaining_nodes(
    state: &ClusterState,
    service: &Service,
    slots: &BTreeMap<Slot, SlotTasks>,
) -> usize {
    let mut remaining = 0;
    for node in state.nodes.values() {
        if !node.satisfies(&service.spec.task.constraints)
            || node.availability == Availability::Drain
        {
            continue;
        }
        let is_remaining = match slots.get(&Slot::Node(node.id)) {
            Some(tasks) => !is_complete(service, tasks),
            None => node.takes_work(),
        };
        remaining += usize::from(is_remaining);
    }
    remaining
}

/// Returns the last task of a slot if it failed and the slot gets no other task.
fn failed_permanently(
    state: &ClusterState,
    service: &Service,
    tasks: &SlotTasks,
) -> Option<ProgressTask> {
    let last = tasks.last()?;
    if is_complete(service, tasks) || tasks.iter().any(|task| task.is_live()) {
        return None;
    }

    let has_failed = last.ended_unasked && !allows_restart(last, &service.spec.restart_policy());
    // Without restarts, a task that was stopped or lost is not replaced either.
    let is_never_restarted = service.spec.task.restart.condition == RestartCondition::None;
    let was_stopped = is_never_restarted && !last.is_wanted() && has_stopped(state, last);
    if !has_failed && !was_stopped {
        return None;
    }

    let mut failed = progress::progress_task(state, last);
    if failed.error.is_empty() {
        failed.error = match task::node_name(state, last.node) {
            Some(node) if last.occupies_node() => {
                format!("node {node} was lost while the task was running")
            }
            _ => "the task was stopped before it was complete".to_owned(),
        };
    }
    Some(failed)
}

/// Whether the task has ended, or its state is unknown because its node is down.
fn has_stopped(state: &ClusterState, task: &Task) -> bool {
    !task.occupies_node() || progress::is_lost(state, task)
}
