//! Rolling updates: replaces tasks that run an outdated template, and tasks on drained nodes.
//!
//! With start-first, the new task runs before the old one stops. With stop-first, the old task
//! stops, and the stage `restart` fills the slot when it has ended.
//!
//! Tasks on drained nodes are replaced at once. Outdated tasks are replaced in batches according to
//! the update settings, and the new tasks are watched for failures. After the first batch the
//! update waits for at least the monitor period, so a template that fails soon after its start
//! replaces only the tasks of this batch. If the service has limits for the answers of new tasks, the update also
//! waits for their approval, and with start-first the old tasks of the batch serve until then.
use std::sync::Arc;
use std::time::Duration;

use crate::command::Change;
use crate::id::Index;
use crate::spec::{FailureAction, RestartCondition};
use crate::state::{ClusterState, Service, Slot, Task, UpdateProgress, UpdateState};
use crate::task::TaskState;
use crate::time::Timestamp;

use super::copies::awaits_volumes;
use super::draft::{Backoff, Draft};
use super::restart;
use super::slots::{SlotTasks, is_good, is_misplaced, is_outdated, own_slots, stops_first};

pub(super) fn run(draft: &mut Draft) {
    for service in draft.services_without_jobs() {
        let slots = own_slots(&draft.state, &service);
        watch_first_tasks(draft, &service, &slots);

        let mut states = Vec::new();
        for slot in &slots {
            states.push((slot, advance(draft, &service, slot)));
        }

        if supervise(draft, &service, &slots) == Verdict::Continue {
            replace_outdated(draft, &service, &states);
            complete(draft, &service, &states);
        }
    }
}

/// Continues an update that completed without a task that could fail, for example with 0 replicas.
/// The first tasks of the new version may fail.
fn watch_first_tasks(draft: &mut Draft, service: &Service, slots: &[SlotTasks]) {
    let update = service.update.as_ref();
    let is_over = update.is_none_or(|update| update.state.is_complete());
    let mut tasks = slots.iter().flat_map(|slot| &slot.tasks);
    if !is_over || !service.is_untested() || tasks.all(|task| is_outdated(service, task)) {
        return;
    }

    let update = UpdateProgress {
        state: UpdateState::Updating,
        started_at: draft.now,
        started: service.version,
        completed_at: None,
        message: String::new(),
    };
    draft.push(Change::SetUpdate {
        service: service.id,
        version: service.version,
        update,
    });
}

/// The state of a slot in an update.
enum SlotState {
    /// The slot has the right task, which has been running since this time.
    Settled(Timestamp),
    /// A task is starting or stopping.
    Changing,
    /// The task runs an outdated template. The backoff applies to its replacement.
    Outdated(Arc<Task>, Backoff),
    /// There is nothing to do, or nothing that can be done now.
    Idle,
}

/// Makes the changes to a slot that do not depend on other slots, and returns its state.
fn advance(draft: &mut Draft, service: &Service, slot: &SlotTasks) -> SlotState {
    let live = slot.live();
    match live.as_slice() {
        [] => without_task(draft, slot),
        [task] => with_one_task(draft, service, slot, task),
        [older @ .., newest] => with_several_tasks(draft, service, older, newest),
    }
}

fn without_task(draft: &Draft, slot: &SlotTasks) -> SlotState {
    let last = slot.newest();
    let is_stopping = last.occupies_node() && !draft.state.is_lost(last);
    if is_stopping {
        SlotState::Changing
    } else {
        SlotState::Idle
    }
}

fn with_one_task(
    draft: &mut Draft,
    service: &Service,
    slot: &SlotTasks,
    task: &Arc<Task>,
) -> SlotState {
    if draft.state.is_lost(task) {
        return SlotState::Idle;
    }
    let is_misplaced = is_misplaced(&draft.state, service, task);
    if !is_misplaced && !is_outdated(service, task) {
        return settled(task);
    }
    if awaits_volumes(&draft.state, task) {
        return SlotState::Changing;
    }

    match replacement(service, slot, task, draft.now) {
        Replacement::Complete => {
            stop(draft, task);
            SlotState::Changing
        }
        Replacement::Failed => SlotState::Idle,
        Replacement::Needed(_) if is_misplaced && outlasts_others(&draft.state, service, task) => {
            SlotState::Changing
        }
        Replacement::Needed(backoff) if is_misplaced => {
            replace(draft, service, slot.slot, task, backoff);
            SlotState::Changing
        }
        Replacement::Needed(backoff) => SlotState::Outdated(Arc::clone(task), backoff),
    }
}

/// While nodes are upgraded, the last running task of a stop-first service waits for another one that is moving.
/// Tasks with volumes do not wait, because a volume moves only when all of them have stopped.
fn outlasts_others(state: &ClusterState, service: &Service, task: &Task) -> bool {
    let has_volumes = service.spec.task.volumes().next().is_some();
    if state.running_upgrade().is_none()
        || !stops_first(state, service)
        || has_volumes
        || !task.is_running()
    {
        return false;
    }

    let mut is_one_moving = false;
    for other in state.tasks_of_service(service.id) {
        if other.id == task.id || other.status.state > TaskState::Running || state.is_lost(other) {
            continue;
        }
        if other.is_running() {
            return false;
        }
        is_one_moving |= !other.finds_no_node();
    }
    is_one_moving
}

/// The result of the earlier replacements of a task that still runs.
enum Replacement {
    /// The last replacement ended without an error, so the old task can stop.
    Complete,
    /// The last replacement failed, and the restart policy allows no other.
    Failed,
    /// Another replacement is needed.
    Needed(Backoff),
}

fn replacement(service: &Service, slot: &SlotTasks, old: &Task, now: Timestamp) -> Replacement {
    let newest = slot.newest();
    if newest.created <= old.created || is_outdated(service, newest) || !newest.ended_unasked {
        return Replacement::Needed(Backoff::default());
    }
    if !newest.has_failed() {
        return Replacement::Complete;
    }
    match restart::backoff(newest, &service.spec.task.restart, now) {
        Some(backoff) => Replacement::Needed(backoff),
        None => Replacement::Failed,
    }
}

fn settled(task: &Task) -> SlotState {
    match task.running_at {
        Some(running_at) if task.is_running() => SlotState::Settled(running_at),
        _ => SlotState::Changing,
    }
}

/// Handles a slot with old tasks and a replacement. When the replacement runs, the old tasks are
/// stopped. If the replacement is no longer needed, it is stopped instead.
fn with_several_tasks(
    draft: &mut Draft,
    service: &Service,
    older: &[&Arc<Task>],
    newest: &Arc<Task>,
) -> SlotState {
    let is_good = |task: &Task| is_good(&draft.state, service, task);
    let newest_is_good = is_good(newest);
    let older_is_good = older.iter().any(|task| is_good(task));
    let good_running = older.iter().find(|task| task.is_running() && is_good(task));

    if let Some(kept) = good_running
        && !newest_is_good
    {
        for task in older.iter().chain([&newest]) {
            if task.id != kept.id {
                stop(draft, task);
            }
        }
        return settled(kept);
    }
    let is_compared = |task: &Task| {
        task.is_running()
            && is_outdated(service, task)
            && !is_misplaced(&draft.state, service, task)
    };
    if newest_is_good
        && newest.is_running()
        && service.awaits_approval()
        && !stops_first(&draft.state, service)
        && older.iter().all(|task| is_compared(task))
    {
        return SlotState::Changing;
    }
    if newest.is_running() {
        for task in older {
            stop(draft, task);
        }
        return settled(newest);
    }
    if !newest_is_good || (older_is_good && newest.node.is_none()) {
        stop(draft, newest);
        return SlotState::Changing;
    }

    if stops_first(&draft.state, service) {
        let replaced: Vec<_> = older
            .iter()
            .filter(|task| !draft.state.is_lost(task) && !is_good(task))
            .collect();
        for task in replaced {
            stop(draft, task);
        }
    }
    SlotState::Changing
}

fn stop(draft: &mut Draft, task: &Task) {
    draft.set_desired(task.id, TaskState::Shutdown);
}

/// Starts to replace a task. A task that does not run yet is stopped at once, even with
/// start-first.
fn replace(draft: &mut Draft, service: &Service, slot: Slot, task: &Task, backoff: Backoff) {
    if !task.is_running() {
        if draft.create_after(service, slot, backoff) {
            stop(draft, task);
        }
    } else if stops_first(&draft.state, service) {
        stop(draft, task);
    } else {
        draft.create_after(service, slot, backoff);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Continue,
    /// The update is paused or being rolled back, so outdated tasks are not replaced.
    Hold,
}

/// Watches an update for failures. If too many tasks fail, it pauses the update or rolls it back.
fn supervise(draft: &mut Draft, service: &Service, slots: &[SlotTasks]) -> Verdict {
    let Some(update) = &service.update else {
        return Verdict::Continue;
    };
    let config = service.update_config();
    if update.state.is_paused() {
        return Verdict::Hold;
    }
    if !update.state.is_under_way() || config.failure_action == FailureAction::Continue {
        return Verdict::Continue;
    }

    let mut failures = Vec::new();
    for slot in slots {
        failures.extend(early_failure(service, update, slot));
    }
    let Some(first) = failures.first() else {
        return Verdict::Continue;
    };
    if failures.len() * 1_000 <= config.max_failure_permille as usize * slots.len() {
        return Verdict::Continue;
    }

    let reason = reason(draft, first);
    let is_rolled_back = config.failure_action == FailureAction::Rollback
        && update.state == UpdateState::Updating
        && undo(draft, service, &reason);
    if !is_rolled_back {
        pause(draft, service, update, &reason);
    }
    Verdict::Hold
}

/// Returns the reason for a pause or a rollback, such as `task web.1 failed: trap: unreachable`.
fn reason(draft: &Draft, failure: &Task) -> String {
    let name = draft.state.task_name(failure);
    let status = &failure.status;
    if status.message.is_empty() {
        format!("task {name} {} within the monitor time", status.state)
    } else {
        format!("task {name} {}: {}", status.state, status.message)
    }
}

fn pause(draft: &mut Draft, service: &Service, update: &UpdateProgress, reason: &str) {
    let (state, what) = match update.state {
        UpdateState::RollbackStarted => (UpdateState::RollbackPaused, "rollback"),
        _ => (UpdateState::Paused, "update"),
    };
    let update = UpdateProgress {
        state,
        message: format!("{what} paused: {reason}"),
        ..update.clone()
    };
    draft.push(Change::SetUpdate {
        service: service.id,
        version: service.version,
        update,
    });
}

/// Rolls back the update. Returns `false` if there is no previous version, or if that version is no
/// longer valid in this cluster.
fn undo(draft: &mut Draft, service: &Service, reason: &str) -> bool {
    let message = format!("update rolled back: {reason}");
    draft.push(Change::UndoUpdate {
        service: service.id,
        version: service.version,
        message,
    })
}

/// Returns a task of the new template that failed while it was watched. A task that completed also
/// counts as failed, if the restart policy requires tasks to run forever.
fn early_failure<'a>(
    service: &Service,
    update: &UpdateProgress,
    slot: &'a SlotTasks,
) -> Option<&'a Arc<Task>> {
    let runs_forever = service.spec.task.restart.condition == RestartCondition::Any;
    let monitor = service.update_config().monitor();

    slot.tasks.iter().find(|task| {
        let has_completed = task.ended_unasked && task.status.state == TaskState::Complete;
        let has_failed = task.has_failed() || (runs_forever && has_completed);
        let is_recent = if update.started > Index(0) {
            task.created > update.started
        } else {
            task.ended_at.is_some_and(|at| at >= update.started_at)
        };
        has_failed && is_recent && !is_outdated(service, task) && task.ran_for() <= monitor
    })
}

/// Starts as many replacements of outdated tasks as the update settings allow.
fn replace_outdated(draft: &mut Draft, service: &Service, states: &[(&SlotTasks, SlotState)]) {
    let mut outdated = Vec::new();
    for (slot, state) in states {
        if let SlotState::Outdated(task, backoff) = state {
            outdated.push((slot.slot, task, *backoff));
        }
    }
    if outdated.is_empty() {
        return;
    }

    let mut parallelism = service.update_config().parallelism as usize;
    if service.awaits_approval() && stops_first(&draft.state, service) {
        // An old task must remain, if there are several.
        let most = states.len().saturating_sub(1).max(1);
        parallelism = if parallelism == 0 {
            most
        } else {
            parallelism.min(most)
        };
    }

    let allowed = match parallelism {
        0 => usize::MAX,
        _ => parallelism.saturating_sub(in_progress(draft, service, states)),
    };
    for (slot, task, backoff) in outdated.into_iter().take(allowed) {
        replace(draft, service, slot, task, backoff);
    }
}

/// Returns the number of slots that count towards the parallelism: those whose task is starting or
/// stopping, and those whose new task has run for less than the delay between batches. Until one
/// task has survived the monitor period, the delay is at least as long as this period.
fn in_progress(draft: &mut Draft, service: &Service, states: &[(&SlotTasks, SlotState)]) -> usize {
    let config = *service.update_config();
    let ignores_failures = config.failure_action == FailureAction::Continue;
    let has_survivor = states.iter().any(|(_, state)| match state {
        SlotState::Settled(running_at) => draft.since(*running_at) >= config.monitor(),
        _ => false,
    });
    let delay = if ignores_failures || has_survivor {
        config.delay()
    } else {
        config.delay().max(config.monitor())
    };

    let mut count = 0;
    for (slot, state) in states {
        let counts = match state {
            SlotState::Settled(_) if service.awaits_approval() => true,
            // A slot that fails again and again must not block the update.
            SlotState::Changing => !(ignores_failures && slot.newest().failures > 0),
            SlotState::Settled(running_at) => {
                is_within(draft, service, draft.since(*running_at), delay)
            }
            SlotState::Outdated(..) | SlotState::Idle => false,
        };
        if counts {
            count += 1;
        }
    }
    count
}

/// Whether `elapsed` is less than `duration`. If so, the leader plans again after the remaining
/// time.
fn is_within(draft: &mut Draft, service: &Service, elapsed: Duration, duration: Duration) -> bool {
    if elapsed >= duration {
        return false;
    }
    draft.wake(draft.now + (duration - elapsed));
    draft.revisit(service.id);
    true
}

/// Completes the update if every slot has settled and the monitor period of the last task is over.
fn complete(draft: &mut Draft, service: &Service, states: &[(&SlotTasks, SlotState)]) {
    let current = draft.state.services.get(&service.id);
    let Some(update) = current.and_then(|service| service.update.clone()) else {
        return;
    };
    if !update.state.is_under_way() {
        return;
    }

    let mut elapsed = draft.since(update.started_at);
    for (_, state) in states {
        match state {
            SlotState::Settled(_) if service.awaits_approval() => return,
            SlotState::Settled(running_at) => elapsed = elapsed.min(draft.since(*running_at)),
            SlotState::Changing | SlotState::Outdated(..) => return,
            SlotState::Idle => {}
        }
    }
    if !states.is_empty() && is_within(draft, service, elapsed, service.update_config().monitor()) {
        return;
    }

    let (state, message) = match update.state {
        // The message contains the reason for the rollback.
        UpdateState::RollbackStarted if !update.message.is_empty() => {
            (UpdateState::RollbackCompleted, update.message.clone())
        }
        UpdateState::RollbackStarted => (
            UpdateState::RollbackCompleted,
            "rollback completed".to_owned(),
        ),
        _ => (UpdateState::Completed, "update completed".to_owned()),
    };
    let update = UpdateProgress {
        state,
        completed_at: Some(draft.now),
        message,
        ..update
    };
    draft.push(Change::SetUpdate {
        service: service.id,
        version: service.version,
        update,
    });
}
