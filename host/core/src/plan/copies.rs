//! The copies of volumes: fails over, and moves volumes to a node on which their tasks can run.
//!
//! This stage runs first, so that the same plan replaces the task of a lost node. `group` finds the
//! volumes that must lead on the same node. `placement` adds and discards copies.
//!
//! A move has three steps. The volume gets a successor, and its task continues until that copy is in
//! sync. The hand-over then stops the task. Last, the leading copy releases the volume.
mod group;
mod placement;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use crate::command::Change;
use crate::copies::{CopySet, CopyStep, Proposal};
use crate::id::{NodeId, VolumeId};
use crate::limits::{COPIES_EXTRA_MAX, HAND_OVER_WAIT_MAX};
use crate::state::{ClusterState, NodeStatus, Task};
use crate::time::Timestamp;

use super::compiled::awaits_compiler;
use super::draft::Draft;
use group::Group;

pub(super) fn run(draft: &mut Draft) {
    for group in group::all(&draft.state) {
        for volume in &group.volumes {
            fail_over(draft, &group, *volume);
        }

        let sets = group.sets(&draft.state);
        let can_move = sets.iter().all(|set| can_send(&draft.state, set));
        let stalled = stalled(draft, &sets);
        let target = can_move
            .then(|| target(&draft.state, &group, &stalled))
            .flatten();
        if target.is_some() {
            // The loads of the nodes can make another one the target.
            draft.revisit_copies();
        }
        for volume in &group.volumes {
            if roles(draft, *volume).is_some_and(|set| can_send(&draft.state, &set)) {
                placement::run(draft, &group, *volume, target);
                set_successor(draft, *volume, target);
            }
        }
        hand_over(draft, &group, target);
    }
}

/// Whether the task should continue although it must be replaced, because its volumes are being copied.
pub(super) fn awaits_volumes(state: &ClusterState, task: &Task) -> bool {
    let names = state.template(task).volumes();
    let mut sets = names.filter_map(|name| state.volume_named(name)?.copy_set.as_ref());
    sets.any(|set| set.successor.is_some())
}

/// Promotes a follower if the leader is down or has resigned.
fn fail_over(draft: &mut Draft, group: &Group, volume: VolumeId) {
    let Some(set) = roles(draft, volume) else {
        return;
    };
    let state = &draft.state;
    let leader = state.nodes.get(&set.leader);
    if set.has_leader() && leader.is_some_and(|node| node.status != NodeStatus::Down) {
        return;
    }

    let followers = set.followers().chain(set.history.reserved());
    let followers = followers.filter_map(|node| state.nodes.get(&node));
    let best = followers.filter(|node| node.is_ready()).max_by_key(|node| {
        (
            set.missed != Some(node.id),
            group.can_start_on(node),
            rank(state, group, node.id),
        )
    });
    if let Some(node) = best.map(|node| node.id) {
        take(draft, volume, CopyStep::Promote(node));
    }
}

/// Whether the leader can send its data to other nodes.
fn can_send(state: &ClusterState, set: &CopySet) -> bool {
    let leader = state.nodes.get(&set.leader);
    set.has_leader() && leader.is_some_and(|node| node.is_ready())
}

/// Returns the node to which the group should move. `None` if it can stay, or has nowhere to go.
fn target(state: &ClusterState, group: &Group, stalled: &[NodeId]) -> Option<NodeId> {
    let sets = group.sets(state);
    let leader = state.nodes.get(&sets.first()?.leader)?;
    let is_together = sets.iter().all(|set| set.leader == leader.id);
    let destination = group.destination.and_then(|node| state.nodes.get(&node));
    if let Some(node) = destination.filter(|node| group.can_start_on(node)) {
        return (!is_together || node.id != leader.id).then_some(node.id);
    }
    if is_together && group.can_run_on(leader) {
        return None;
    }

    let has_started = sets.iter().any(|set| set.is_handing_over);
    if !group.has_tasks() && !has_started {
        return None;
    }
    let nodes = state.nodes.values().filter(|node| group.can_start_on(node));
    nodes
        .map(|node| node.id)
        .max_by_key(|node| (!stalled.contains(node), rank(state, group, *node)))
}

/// Returns the nodes whose copies are behind for so long that a move should try another node. Their disks
/// may be full. They can also be only slow, so they continue, and their number has a limit.
fn stalled(draft: &mut Draft, sets: &[Arc<CopySet>]) -> Vec<NodeId> {
    let (patience, mut nodes) = (draft.state.volume_defaults().replace_after(), Vec::new());
    for set in sets
        .iter()
        .filter(|set| set.successor.is_some() && set.behind.len() <= COPIES_EXTRA_MAX)
    {
        for (node, since) in &set.behind {
            if !is_within(draft, *since, patience) {
                nodes.push(*node);
            }
        }
    }
    nodes
}

/// How good a node is as the leader of the group. The target of a move stays the same, unless another copy
/// is in sync first.
fn rank(state: &ClusterState, group: &Group, node: NodeId) -> impl Ord + use<> {
    let sets = group.sets(state);
    let count = |holds: &dyn Fn(&CopySet) -> bool| sets.iter().filter(|set| holds(set)).count();
    let tasks = state.tasks_of_node(node).filter(|task| task.is_live());

    (
        count(&|set| set.is_led_by(node)),
        group.has_room_on(state, node),
        count(&|set| set.usable().any(|usable| usable == node)),
        count(&|set| set.successor == Some(node)),
        count(&|set| set.holds(node)),
        Reverse(tasks.count()),
        Reverse(node),
    )
}

fn set_successor(draft: &mut Draft, volume: VolumeId, target: Option<NodeId>) {
    if let Some(set) = roles(draft, volume) {
        let successor = target.filter(|node| *node != set.leader);
        if set.successor != successor {
            take(draft, volume, CopyStep::MoveTo(successor));
        }
    }
}

/// Stops the tasks of the group when the target has all of its volumes.
fn hand_over(draft: &mut Draft, group: &Group, target: Option<NodeId>) {
    let Some(target) = target else {
        return;
    };
    let sets = group.sets(&draft.state);
    let has_started = sets.iter().any(|set| set.is_handing_over);
    if !has_started && awaits_compiler(draft, group.services.values(), target) {
        return;
    }
    for set in sets {
        let is_ready = set.usable().any(|node| node == target) && !awaits_spare(draft, &set);
        if set.leader != target && !is_ready {
            return;
        }
    }

    for volume in &group.volumes {
        if roles(draft, *volume).is_some_and(|set| set.leader != target && !set.is_handing_over) {
            take(draft, *volume, CopyStep::HandOver);
        }
    }
}

/// The old leader falls behind, so the task would pause for its repair. A copy that joins soon avoids that.
fn awaits_spare(draft: &mut Draft, set: &CopySet) -> bool {
    let is_ready = |node: &NodeId| {
        draft
            .state
            .nodes
            .get(node)
            .is_some_and(|row| row.is_ready())
    };
    let joining = set.behind.iter().filter(|(node, _)| is_ready(node));
    let latest = joining
        .map(|(_, since)| *since)
        .max()
        .filter(|_| !set.has_spare());
    latest.is_some_and(|since| is_within(draft, since, HAND_OVER_WAIT_MAX))
}

/// Whether an event is more recent than `duration`. If so, the leader plans again when that ends.
fn is_within(draft: &mut Draft, event: Timestamp, duration: Duration) -> bool {
    let remaining = duration.saturating_sub(draft.since(event));
    if !remaining.is_zero() {
        draft.wake(draft.now + remaining);
        draft.revisit_copies();
    }
    !remaining.is_zero()
}

fn roles(draft: &Draft, volume: VolumeId) -> Option<Arc<CopySet>> {
    draft.state.volumes.get(&volume)?.roles()
}

/// Returns `false` if the step is not possible, or if the plan is full.
fn take(draft: &mut Draft, volume: VolumeId, step: CopyStep) -> bool {
    let proposal = roles(draft, volume).map(|set| Proposal::new(volume, &set, step));
    proposal.is_some_and(|proposal| draft.push(Change::ChangeCopySet(proposal)))
}
