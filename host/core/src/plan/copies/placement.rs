//! Adds and discards the copies of one volume.
//!
//! A copy is discarded only when enough others are in sync. A copy on a drained node therefore stays
//! until another node can take it.
use std::cmp::Reverse;
use std::sync::Arc;

use crate::copies::{CopySet, CopyStep};
use crate::id::{NodeId, VolumeId};
use crate::limits::COPIES_EXTRA_MAX;
use crate::state::{ClusterState, Node, Volume};
use crate::time::Timestamp;

use super::super::draft::Draft;
use super::{Group, is_within, take};

/// The copies of a volume whose nodes can keep them.
struct Copies {
    volume: Arc<Volume>,
    set: Arc<CopySet>,
    in_sync: Vec<NodeId>,
    /// Those that are behind, but not for long.
    promising: Vec<NodeId>,
    /// Those that are behind for long.
    overdue: Vec<NodeId>,
    /// Those that stay until a task has run after a move, in case the new leader cannot use its copy.
    fallback: Vec<NodeId>,
}

/// `target` is the node to which the volume is moving.
pub(super) fn run(draft: &mut Draft, group: &Group, volume: VolumeId, target: Option<NodeId>) {
    while let Some(copies) = Copies::of(draft, group, volume, target)
        && let Some(step) = copies.next_step(&draft.state, group, target)
        && take(draft, volume, step)
    {}
}

impl Copies {
    fn of(
        draft: &mut Draft,
        group: &Group,
        id: VolumeId,
        target: Option<NodeId>,
    ) -> Option<Copies> {
        let volume = Arc::clone(draft.state.volumes.get(&id)?);
        let set = volume.roles()?;
        let (mut in_sync, mut promising, mut overdue) = (Vec::new(), Vec::new(), Vec::new());

        // While the task waits for copies, no node is waited for.
        let nodes = set.usable().filter_map(|id| draft.state.nodes.get(&id));
        let has_enough = nodes.filter(|node| node.is_ready()).count() >= set.required as usize;

        for id in set.holders().filter(|id| set.missed != Some(*id)) {
            let node = Arc::clone(draft.state.nodes.get(&id)?);
            let is_here = node.is_ready() || (has_enough && is_recent(draft, node.status_at));
            let stays_leader = id == set.leader && target.is_none();
            if !(stays_leader || (is_here && group.can_keep_on(&node))) {
                continue;
            }

            match set.behind.get(&id) {
                None => in_sync.push(id),
                Some(since) if is_recent(draft, *since) => promising.push(id),
                Some(_) => overdue.push(id),
            }
        }

        let mut fallback = Vec::new();
        if set.was_released && group.waits_for_task_on(&draft.state, set.leader) {
            let recent = set
                .behind
                .iter()
                .filter(|(_, since)| is_recent(draft, **since));
            fallback.extend(recent.map(|(node, _)| *node));
        }
        Some(Copies {
            fallback,
            volume,
            set,
            in_sync,
            promising,
            overdue,
        })
    }

    fn next_step(
        &self,
        state: &ClusterState,
        group: &Group,
        target: Option<NodeId>,
    ) -> Option<CopyStep> {
        if let Some(target) = target.filter(|node| self.is_free(*node)) {
            return Some(CopyStep::Add(target));
        }

        let wanted = self.volume.copies.copies as usize;
        if self.in_sync.len() < wanted {
            let expected = self.in_sync.len() + self.promising.len();
            let is_short =
                expected < wanted && expected + self.overdue.len() < wanted + COPIES_EXTRA_MAX;
            let node = is_short.then(|| self.best_new(state, group))?;
            return node.map(CopyStep::Add);
        }

        if let Some(node) = self.surplus(state, target) {
            return self.set.step_to_discard(node);
        }
        if self.volume.copies.spread.is_none() || !self.set.behind.is_empty() {
            return None;
        }
        let node = self.best_new(state, group)?;
        let is_better = self.improves_spread(state, node);
        is_better.then_some(CopyStep::Add(node))
    }

    fn is_free(&self, node: NodeId) -> bool {
        !self.set.holds(node) && !self.set.discarded.contains(&node)
    }

    /// Returns the best node for a further copy: one in the zone with the fewest copies, then one that
    /// has the other volumes of the group, then one with few volumes.
    fn best_new(&self, state: &ClusterState, group: &Group) -> Option<NodeId> {
        let siblings = group.sets(state);
        let expected = [&self.in_sync[..], &self.promising].concat();
        let rank = |node: &NodeId| {
            let sets = state
                .volumes
                .values()
                .filter_map(|row| row.copy_set.as_ref());
            (
                self.in_same_zone(state, &expected, *node),
                Reverse(siblings.iter().filter(|set| set.holds(*node)).count()),
                sets.filter(|set| set.holds(*node)).count(),
            )
        };

        let nodes = state.nodes.values();
        nodes
            .filter(|node| self.is_free(node.id) && group.can_add_on(node))
            .map(|node| node.id)
            .min_by_key(rank)
    }

    /// Returns a copy that the volume does not need, given that enough are in sync.
    fn surplus(&self, state: &ClusterState, target: Option<NodeId>) -> Option<NodeId> {
        let can_go = |node: &NodeId| *node != self.set.leader && Some(*node) != target;
        let is_useful = |node: &NodeId| {
            let is_joining = self.promising.contains(node) || self.overdue.contains(node);
            self.in_sync.contains(node)
                || self.fallback.contains(node)
                || (is_joining && self.improves_spread(state, *node))
        };
        let mut others = self.set.holders().filter(can_go);
        if let Some(useless) = others.find(|node| !is_useful(node)) {
            return Some(useless);
        }

        if self.in_sync.len() <= self.volume.copies.copies as usize {
            return None;
        }
        let followers = self.in_sync.iter().copied().filter(can_go);
        followers.max_by_key(|id| {
            let is_down = state.nodes.get(id).is_none_or(|node| !node.is_ready());
            (is_down, self.in_same_zone(state, &self.in_sync, *id))
        })
    }

    /// Whether the copies would be further apart if one of them moved to this node.
    fn improves_spread(&self, state: &ClusterState, node: NodeId) -> bool {
        let crowd = |node: NodeId| self.in_same_zone(state, &self.in_sync, node);
        self.in_sync.iter().any(|old| crowd(node) + 1 < crowd(*old))
    }

    /// Counts those `others` that have the same value of the label as the node.
    fn in_same_zone(&self, state: &ClusterState, others: &[NodeId], node: NodeId) -> usize {
        let Some(label) = &self.volume.copies.spread else {
            return 0;
        };
        let zone = |id: &NodeId| {
            let node: &Node = state.nodes.get(id)?;
            node.labels.get(label)
        };
        others.iter().filter(|id| zone(id) == zone(&node)).count()
    }
}

/// Whether a copy that has been away or behind since then still counts.
fn is_recent(draft: &mut Draft, since: Timestamp) -> bool {
    let patience = draft.state.volume_defaults().replace_after();
    is_within(draft, since, patience)
}
