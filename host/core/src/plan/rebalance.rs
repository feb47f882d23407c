//! Rebalancing: ends the moves that are over or cannot succeed, and begins new ones if that is automatic.
//!
//! A move is only a destination in the row of a task. The stage `update` then replaces the task, and the scheduler
//! puts the replacement there. For a task with volumes, the stage `copies` moves them. `moves` chooses the tasks.
mod moves;

use crate::command::Change;
use crate::id::NodeId;
use crate::spec::UpdateState;
use crate::state::{Availability, Task};

use super::copies::awaits_volumes;
use super::draft::Draft;
use super::scheduler::filter;
use super::slots::is_outdated;
pub use moves::{Move, moves};

pub(super) fn run(draft: &mut Draft) {
    let moving = draft.tasks_where(&|task| task.destination.is_some());
    for task in &moving {
        draft.revisit(task.service);
        if !task
            .destination
            .is_some_and(|node| continues(draft, task, node))
        {
            draft.push(Change::SetDestination {
                task: task.id,
                node: None,
            });
        }
    }

    if moving.is_empty() && draft.state.rebalancing().is_automatic && is_stable(draft) {
        let last_change = draft.state.nodes.values().map(|node| node.version).max();
        let is_eligible = |task: &Task| task.stayed < last_change;
        for Move { task, to, .. } in moves::moves_among(&draft.state, draft.now, is_eligible) {
            draft.push(Change::SetDestination {
                task,
                node: Some(to),
            });
        }
    }
}

fn continues(draft: &mut Draft, task: &Task, destination: NodeId) -> bool {
    let state = &draft.state;
    let (Some(service), Some(node)) = (
        state.services.get(&task.service),
        state.nodes.get(&destination),
    ) else {
        return false;
    };
    if state.is_lost(task)
        || is_outdated(service, task)
        || filter::node(node, &service.spec.task).is_some()
    {
        return false;
    }
    if awaits_volumes(state, task) {
        return !has_stalled(draft, task, destination);
    }

    let mut replacements = state
        .tasks_of_slot(task.service, task.slot)
        .filter(|new| new.created >= task.version);
    task.is_live() && !replacements.any(|new| new.ended_unasked || new.finds_no_node())
}

/// Whether a copy at the destination does not catch up. Its disk may be full.
fn has_stalled(draft: &mut Draft, task: &Task, destination: NodeId) -> bool {
    let state = &draft.state;
    let volumes = state
        .template(task)
        .volumes()
        .filter_map(|name| state.volume_named(name));
    let behind = volumes.filter_map(|volume| volume.copy_set.as_ref()?.behind.get(&destination));
    let Some(since) = behind.min().copied() else {
        return false;
    };

    let remaining = state
        .volume_defaults()
        .replace_after()
        .saturating_sub(draft.since(since));
    if !remaining.is_zero() {
        draft.wake(draft.now + remaining);
    }
    remaining.is_zero()
}

/// Whether no node has come or gone for a while, and neither an upgrade nor an update is in progress.
fn is_stable(draft: &mut Draft) -> bool {
    let state = &draft.state;
    let mut updates = state
        .services
        .values()
        .filter_map(|service| Some(service.update.as_ref()?.state));
    if state.running_upgrade().is_some() || updates.any(UpdateState::is_under_way) {
        return false;
    }

    let nodes = state
        .nodes
        .values()
        .filter(|node| node.availability == Availability::Active);
    let stable_for = nodes
        .map(|node| draft.since(node.status_at))
        .min()
        .unwrap_or_default();
    let remaining = state.rebalancing().delay().saturating_sub(stable_for);
    if !remaining.is_zero() {
        draft.wake(draft.now + remaining);
    }
    remaining.is_zero()
}
