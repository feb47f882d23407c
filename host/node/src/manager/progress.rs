//! Computes the progress of a service from the cluster state, for deployments and for the API.
pub(crate) mod jobs;
pub(crate) mod task;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_client::types::{JobCount, Progress, ProgressTask};
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::plan::{allows_restart, missing_endpoint};
use minicloud_core::spec::{RestartCondition, ServiceMode};
use minicloud_core::state::{Availability, ClusterState, NodeStatus, Service, Slot, Task};
use minicloud_core::task::TaskState;
use minicloud_core::time::Timestamp;
use minicloud_node_consensus::limits::CLOCK_DIFFERENCE_MAX;
use tokio::time::Instant;

/// How long the tasks of a service have been running, measured on this node. The times in the state
/// come from the clock of the leader, which can differ.
#[derive(Default)]
pub(crate) struct RunTimes {
    running: BTreeMap<TaskId, RunTime>,
    /// When the watch started. `None` after the first update.
    start: Option<Timestamp>,
}

struct RunTime {
    /// How long the task had been running when it was first seen.
    earlier: Duration,
    seen_at: Instant,
}

impl RunTimes {
    pub(crate) fn since(start: Timestamp) -> RunTimes {
        RunTimes {
            running: BTreeMap::new(),
            start: Some(start),
        }
    }

    /// Adds the tasks that have started.
    pub(crate) fn update(&mut self, state: &ClusterState, service: ServiceId) {
        let start = self.start.take();
        let Some(service) = state.services.get(&service) else {
            return;
        };

        for task in state.tasks_of_service(service.id) {
            let Some(running_at) = task.running_at else {
                continue;
            };
            self.running.entry(task.id).or_insert_with(|| RunTime {
                earlier: start.map_or(Duration::ZERO, |start| {
                    earlier(running_at, service.updated_at, start)
                }),
                seen_at: Instant::now(),
            });
        }
    }

    fn of(&self, task: &Task) -> Duration {
        if task.ended_at.is_some() {
            return task.ran_for();
        }
        match self.running.get(&task.id) {
            Some(run_time) => run_time.earlier + run_time.seen_at.elapsed(),
            None => Duration::ZERO,
        }
    }
}

/// Returns how long a task had been running when the watch started.
fn earlier(running_at: Timestamp, updated_at: Timestamp, start: Timestamp) -> Duration {
    // The leader recorded the first two times, and this node the third one.
    let until_update = updated_at.since(running_at);
    let until_start = start.since(running_at);
    until_update.max(until_start.saturating_sub(CLOCK_DIFFERENCE_MAX))
}

/// Returns the desired number of running tasks.
pub(crate) fn desired_tasks(state: &ClusterState, service: &Service) -> u32 {
    let is_between_runs =
        service.spec.automation.schedule.is_some() && service.runs.current().is_none();
    if service.removing || is_between_runs {
        return 0;
    }
    match service.spec.mode {
        ServiceMode::Replicated { replicas } => replicas,
        ServiceMode::Global => desired_tasks_of_global(state, service),
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent: 0,
        } => total,
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        } => total.min(max_concurrent),
        ServiceMode::GlobalJob => {
            let job = jobs::count(state, service);
            job.total - job.completed
        }
    }
}

fn desired_tasks_of_global(state: &ClusterState, service: &Service) -> u32 {
    let mut nodes = 0;
    for node in state.nodes.values() {
        if !node.satisfies(&service.spec.task.constraints) {
            continue;
        }
        let has_task = state
            .tasks_of_slot(service.id, Slot::Node(node.id))
            .any(|task| task.is_live());
        let wants_task = match node.availability {
            Availability::Active => node.takes_work() || has_task,
            Availability::Pause => has_task,
            Availability::Drain => false,
        };
        nodes += usize::from(wants_task);
    }
    count(nodes)
}

pub(crate) fn progress(state: &ClusterState, service: ServiceId, run_times: &RunTimes) -> Progress {
    let Some(service) = state.services.get(&service) else {
        return Progress {
            removed: true,
            converged: true,
            ..Progress::default()
        };
    };
    if service.spec.mode.is_job() {
        return jobs::progress(state, service);
    }

    let tasks: Vec<&Arc<Task>> = state.tasks_of_service(service.id).collect();
    let is_current = |task: &Task| task.template_version == service.template_version;
    let live_tasks = tasks.iter().filter(|task| task.is_live()).count();
    let has_outdated_tasks = tasks.iter().any(|task| task.is_live() && !is_current(task));

    let mut running = 0;
    let mut completed = 0;
    let slots = newest_by_slot(state, service);
    for task in slots.values().filter(|task| is_current(task)) {
        running += usize::from(task.is_running());
        completed += usize::from(is_complete(service, task));
    }

    let desired = desired_tasks(state, service);
    let update = service.update.as_ref();
    let is_updating = update.is_some_and(|update| {
        // A paused update without tasks has nothing left to replace.
        let has_tasks = desired > 0 || !update.state.is_paused();
        update.completed_at.is_none() && has_tasks
    });
    let is_as_desired = !service.removing
        && service.allocated == service.version
        && !is_updating
        && !has_outdated_tasks
        && live_tasks <= running
        && count(running + completed) == desired;
    let time_left = if is_as_desired {
        let running_tasks = slots.values().filter(|task| task.is_running());
        time_to_stable(service, &tasks, running_tasks, run_times)
    } else {
        Duration::ZERO
    };
    // Rounded up, because a watch sets no timer for 0.
    let verify_ms = u64::try_from(time_left.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);

    let mut given_up = Vec::new();
    for task in failed_permanently(state, service) {
        given_up.push(progress_task(state, task));
    }
    let mut shown = Vec::new();
    for task in slots.values() {
        shown.push(progress_task(state, task));
    }
    shown.extend(given_up.iter().cloned());

    let (stopping, unreachable) = stopping(state, &tasks);
    Progress {
        running: count(running),
        desired,
        job: None,
        converged: is_as_desired && verify_ms == 0,
        verify_ms,
        tasks: shown,
        update_state: update.map(|update| update.state),
        update_message: update
            .map(|update| update.message.clone())
            .unwrap_or_default(),
        missing_endpoint: missing_endpoint(state, service).unwrap_or_default(),
        removed: false,
        stopping,
        unreachable,
        given_up,
        is_scheduled: false,
    }
}

/// Returns the progress of a job, or `None` for other services.
pub(crate) fn job_count(state: &ClusterState, service: &Service) -> Option<JobCount> {
    let is_job = service.spec.mode.is_job();
    is_job.then(|| jobs::count(state, service))
}

/// Whether no task of the service runs or stops, and no new one will start without a new request.
pub(crate) fn is_over(state: &ClusterState, service: ServiceId) -> bool {
    for task in state.tasks_of_service(service) {
        if task.is_live() || (task.occupies_node() && !is_lost(state, task)) {
            return false;
        }
    }
    let progress = progress(state, service, &RunTimes::default());
    progress.converged || progress.cannot_converge()
}

/// Returns the number of tasks that have to stop and have not stopped yet, and how many of them are
/// lost. The cluster does not wait for abandoned tasks, so they do not count.
fn stopping(state: &ClusterState, tasks: &[&Arc<Task>]) -> (u32, u32) {
    let mut stopping = 0;
    let mut lost = 0;
    for task in tasks {
        if !task.is_wanted() && task.occupies_node() && !state.is_abandoned(task) {
            stopping += 1;
            lost += usize::from(is_lost(state, task));
        }
    }
    (count(stopping), count(lost))
}

/// Whether the state of the task is unknown, because its node is down.
fn is_lost(state: &ClusterState, task: &Task) -> bool {
    task.node
        .and_then(|node| state.nodes.get(&node))
        .is_none_or(|node| node.status == NodeStatus::Down)
}

/// Returns how long the running tasks must continue to run until the service counts as stable.
///
/// As in an update, a task must run for the monitoring time. When one task of the current version
/// has done so, new tasks count as stable immediately, unless their slot had failures before. After
/// scaling a running service, it is therefore enough that the new tasks start.
fn time_to_stable<'a>(
    service: &Service,
    tasks: &[&Arc<Task>],
    running: impl Iterator<Item = &'a &'a Arc<Task>>,
    run_times: &RunTimes,
) -> Duration {
    let monitor = service.spec.update.monitor();
    let time_left = |task: &Task| monitor.saturating_sub(run_times.of(task));
    let version_is_stable = tasks
        .iter()
        .any(|task| task.template_version == service.template_version && time_left(task).is_zero());

    let mut longest = Duration::ZERO;
    for task in running {
        if !version_is_stable || task.failures > 0 {
            longest = longest.max(time_left(task));
        }
    }
    longest
}

/// Returns the newest task of each slot in which that task failed and is not replaced.
fn failed_permanently<'a>(state: &'a ClusterState, service: &Service) -> Vec<&'a Arc<Task>> {
    let policy = &service.spec.task.restart;
    let newest = newest_of(state.tasks_of_service(service.id));
    let failed = newest.into_values().filter(|task| {
        task.template_version == service.template_version
            && task.ended_unasked
            && !task.is_live()
            && !is_complete(service, task)
            && !allows_restart(task, policy)
    });
    failed.collect()
}

/// Returns the newest task of each slot that is live, or that has completed in the current version.
fn newest_by_slot<'a>(state: &'a ClusterState, service: &Service) -> BTreeMap<Slot, &'a Arc<Task>> {
    let tasks = state.tasks_of_service(service.id);
    let is_done = |task: &Task| {
        task.template_version == service.template_version && is_complete(service, task)
    };
    newest_of(tasks.filter(|task| task.is_live() || is_done(task)))
}

fn newest_of<'a>(tasks: impl Iterator<Item = &'a Arc<Task>>) -> BTreeMap<Slot, &'a Arc<Task>> {
    let mut slots: BTreeMap<Slot, &Arc<Task>> = BTreeMap::new();
    for task in tasks {
        let newest = slots.entry(task.slot).or_insert(task);
        if (task.created, task.id) > (newest.created, newest.id) {
            *newest = task;
        }
    }
    slots
}

/// Whether the task ended by itself, and the restart policy does not restart it.
fn is_complete(service: &Service, task: &Task) -> bool {
    let is_restarted = match service.spec.task.restart.condition {
        RestartCondition::Any => true,
        RestartCondition::OnFailure => task.has_failed(),
        RestartCondition::None => false,
    };
    task.ended_unasked
        && task.status.state == TaskState::Complete
        && task.desired <= TaskState::Shutdown
        && !is_restarted
}

fn progress_task(state: &ClusterState, task: &Task) -> ProgressTask {
    ProgressTask {
        id: task.id,
        slot: task::slot_number(task.slot),
        name: state.task_name(task),
        state: task.status.state,
        node: task::node_name(state, task.node),
        error: error_of(state, task),
    }
}

/// Returns the error of a task. Until the task runs, this can be the error of the previous task in
/// the same slot.
fn error_of(state: &ClusterState, task: &Task) -> String {
    if let Some(suspicion) = task::suspicion(state, task) {
        return suspicion;
    }
    if !task.status.message.is_empty() || task.is_running() {
        return task.status.message.clone();
    }

    let previous = state
        .tasks_of_slot(task.service, task.slot)
        .filter(|other| other.created < task.created)
        .max_by_key(|other| other.created);
    match previous {
        Some(previous) => previous.status.message.clone(),
        None => String::new(),
    }
}

/// Converts a number of tasks. The limit for a service is far below `u32::MAX`.
fn count(tasks: usize) -> u32 {
    u32::try_from(tasks).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_ahead_does_not_make_new_tasks_look_stable() {
        let earlier = |running_at: u64, updated_at: u64, start: u64| {
            let [running_at, updated_at, start] =
                [running_at, updated_at, start].map(|seconds| Timestamp(seconds * 1_000));
            super::earlier(running_at, updated_at, start).as_secs()
        };

        assert_eq!(earlier(101, 100, 150), 0, "the task is new");
        assert_eq!(
            earlier(100, 130, 130),
            30,
            "it ran before the service was scaled"
        );
        assert_eq!(earlier(100, 90, 1_100), 940, "it has been running for long");
        assert_eq!(earlier(100, 90, 50), 0, "the clock of this node is behind");
    }
}
