//! The roles of the copies of one volume, and the steps that change them.
//!
//! The invariant: every copy in `in_sync` has all changes up to the last completed `fsync`. Only such a
//! copy becomes the leader, except by [`CopyStep::Recover`].
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Deletion, History, Mark, Reserve, Source};
use crate::id::{NodeId, VolumeId};
use crate::time::Timestamp;

/// The nodes can have seen later epochs than a backup, but not so many more.
pub(crate) const EPOCHS_AFTER_BACKUP: u64 = 1 << 32;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CopySet {
    /// Every step raises it, so a step that was decided on older roles is skipped.
    pub version: u64,
    /// Every new leader raises it. A copy that knows an epoch refuses the leaders of lower ones.
    pub epoch: u64,
    /// The leader of this epoch. It has resigned if it is not in `in_sync`.
    pub leader: NodeId,
    pub in_sync: BTreeSet<NodeId>,
    /// The copies that the leader repairs, and since when they are new or behind.
    pub behind: BTreeMap<NodeId, Timestamp>,
    /// The nodes that have yet to delete their copy.
    pub discarded: BTreeSet<NodeId>,
    /// The task waits while fewer copies are in sync. This rises to the minimum of the volume as copies
    /// join, so that a task continues while its volume gains copies.
    pub required: u32,
    /// The node to which the volume is moving.
    pub successor: Option<NodeId>,
    /// Whether the leader must send its last changes and release the volume to the successor.
    pub is_handing_over: bool,
    /// Whether the last leader has stopped by itself, so that its lease need not expire.
    pub was_released: bool,
    /// Whether the data must exist, as after a second copy was in sync. Otherwise a leader may start empty.
    pub was_copied: bool,
    /// Whether the user has chosen this leader. Its copy may then be incomplete.
    pub was_recovered: bool,
    /// A follower that the leader cannot use and cannot evict. It keeps its right to take over until another copy
    /// replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<NodeId>,
    #[serde(default, skip_serializing_if = "History::is_empty")]
    pub history: History,
    /// Set if the volume was removed, and its copies are only kept for a while.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion: Option<Box<Deletion>>,
}

/// A change of the roles. The leading copy requests the first seven.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CopyStep {
    /// The copy has caught up, and the leader already waits for it.
    Admit(NodeId),
    /// The copy does not answer. If it is behind, this only cancels an earlier `Admit`.
    Evict(NodeId),
    /// The copy is in sync by name, but lacks data. It leaves even if too few copies remain.
    Invalidate(NodeId),
    /// The only copy in sync has restarted, and continues in a new epoch.
    Renew,
    /// The leader has restarted, its disk has failed, or another copy is newer.
    Resign,
    /// All copies in sync have the last changes, so the successor takes over.
    Release,
    /// Sets or clears [`CopySet::missed`].
    Miss(Option<NodeId>),

    Add(NodeId),
    Discard(NodeId),
    Promote(NodeId),
    /// Sets or clears the successor.
    MoveTo(Option<NodeId>),
    HandOver,
    /// The user accepts the loss of data.
    Recover(NodeId),

    // The nodes request the following steps, and only if the history is kept.
    /// The leader has stored its epoch, and is about to change the other copies.
    Begin(Source),
    /// All copies in sync have this position, and the leader has noted that on its disk. This ends a [`Reserve`].
    Confirm(u64),
    /// No copy is in sync, so the fallback leads again.
    Return(NodeId),
    /// A node has set its copy aside, as the data of a new snapshot with this id.
    Keep(VolumeId),

    // A node requests these for a deleted volume. They remove all its copies.
    /// Its time is over.
    Expire,
    /// The disk of the node is nearly full.
    Drop,

    /// The planner discards the last follower. The copy is the [`Reserve`] first.
    Retire(NodeId),
}

impl CopySet {
    /// The roles of a volume with one copy.
    pub fn new(leader: NodeId, required: u32) -> CopySet {
        CopySet {
            version: 0,
            epoch: 1,
            leader,
            in_sync: BTreeSet::from([leader]),
            behind: BTreeMap::new(),
            discarded: BTreeSet::new(),
            required,
            successor: None,
            is_handing_over: false,
            was_released: false,
            was_copied: false,
            was_recovered: false,
            missed: None,
            history: History::default(),
            deletion: None,
        }
    }

    pub fn has_leader(&self) -> bool {
        self.in_sync.contains(&self.leader)
    }

    pub fn is_led_by(&self, node: NodeId) -> bool {
        self.leader == node && self.has_leader()
    }

    pub fn holds(&self, node: NodeId) -> bool {
        self.in_sync.contains(&node) || self.behind.contains_key(&node)
    }

    pub fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.in_sync.iter().chain(self.behind.keys()).copied()
    }

    /// The copies in sync, without one that is missed.
    pub fn usable(&self) -> impl Iterator<Item = NodeId> {
        let members = self.in_sync.iter().copied();
        members.filter(|node| self.missed != Some(*node))
    }

    /// The copies in sync, without the leader.
    pub fn followers(&self) -> impl Iterator<Item = NodeId> {
        let members = self.in_sync.iter().copied();
        members.filter(|node| *node != self.leader)
    }

    /// Whether enough copies are in sync for the task to run.
    pub fn has_enough(&self) -> bool {
        self.in_sync.len() >= self.required as usize
    }

    /// Whether the task could continue with one copy less.
    pub fn has_spare(&self) -> bool {
        self.in_sync.len() > self.required as usize
    }

    /// Whether the leader must request [`CopyStep::Begin`] before it contacts the other copies.
    pub fn must_begin(&self) -> bool {
        self.history.is_kept && self.history.begun != Some((self.leader, self.epoch))
    }

    /// Returns the step that removes a surplus copy, or `None` while it could be better than that of the leader.
    pub fn step_to_discard(&self, node: NodeId) -> Option<CopyStep> {
        if self.must_begin() || self.history.reserve.is_some() {
            None
        } else if self.needs_reserve_without(node) {
            Some(CopyStep::Retire(node))
        } else {
            Some(CopyStep::Discard(node))
        }
    }

    /// Whether this node may request the step.
    pub fn may_request(&self, node: NodeId, step: CopyStep) -> bool {
        match step {
            CopyStep::Return(fallback) => fallback == node,
            CopyStep::Keep(_) | CopyStep::Expire | CopyStep::Drop => self.holds(node),
            _ => step.is_for_leader() && self.is_led_by(node),
        }
    }

    /// Whether the cluster was restored from a backup since a copy has last known this epoch.
    pub fn was_restored_after(&self, epoch: u64) -> bool {
        self.epoch.saturating_sub(epoch) > EPOCHS_AFTER_BACKUP / 2
    }

    /// Returns the roles after a step, or `None` if the step is not possible.
    pub fn after(&self, step: CopyStep, min_copies: u32, at: Timestamp) -> Option<CopySet> {
        if !self.allows(step) {
            return None;
        }

        let mut set = self.clone();
        set.take(step, at);
        if matches!(step, CopyStep::Confirm(_)) && self.history.reserve.is_none() {
            // The roles are the same, so the other requests of the leader stay valid.
            return Some(set);
        }

        set.require(min_copies);
        if set.successor.is_some_and(|node| !set.holds(node)) || !set.has_leader() {
            set.move_to(None);
        }
        set.is_handing_over &= set.allows(CopyStep::HandOver);
        set.missed = set
            .missed
            .filter(|node| set.epoch == self.epoch && set.in_sync.contains(node));
        Some(set)
    }

    /// Adjusts `required` to the minimum of the volume, and raises the version.
    pub(crate) fn require(&mut self, min_copies: u32) {
        let in_sync = u32::try_from(self.in_sync.len()).unwrap_or(u32::MAX);
        self.required = self.required.max(in_sync).min(min_copies);
        self.version += 1;
    }

    /// Whether the node is the last follower of a leader that can confirm its position.
    fn needs_reserve_without(&self, node: NodeId) -> bool {
        self.history.is_kept && !self.must_begin() && self.followers().eq([node])
    }

    fn allows(&self, step: CopyStep) -> bool {
        let is_follower = |node| node != self.leader && self.in_sync.contains(&node);
        let is_behind = |node| self.behind.contains_key(&node);
        let reserve = self.history.reserved();

        match step {
            CopyStep::Discard(node) => self.holds(node),
            CopyStep::Promote(node) => is_follower(node) || reserve == Some(node),
            CopyStep::Recover(node) => is_behind(node),
            CopyStep::Return(node) => {
                self.in_sync.is_empty() && self.history.fallback == Some(node) && is_behind(node)
            }
            CopyStep::Keep(_) => !self.history.forks.is_empty(),
            CopyStep::Expire | CopyStep::Drop => false,
            _ if !self.has_leader() => false,

            CopyStep::Admit(node) => is_behind(node) && reserve.is_none(),
            CopyStep::Evict(node) => is_behind(node) || (is_follower(node) && self.has_spare()),
            CopyStep::Invalidate(node) => is_follower(node),
            CopyStep::Retire(node) => self.needs_reserve_without(node),
            CopyStep::Renew => self.in_sync.len() == 1 && reserve.is_none(),
            CopyStep::Resign => true,
            CopyStep::Release => self.is_handing_over && self.successor.is_some_and(is_follower),
            CopyStep::Miss(node) => node.is_none_or(is_follower),
            CopyStep::Add(node) => !self.holds(node) && !self.discarded.contains(&node),
            CopyStep::MoveTo(node) => node.is_none_or(|node| is_follower(node) || is_behind(node)),
            CopyStep::HandOver => self.successor.is_some_and(is_follower),
            CopyStep::Begin(_) => self.must_begin(),
            CopyStep::Confirm(_) => self.history.is_kept && !self.must_begin(),
        }
    }

    fn take(&mut self, step: CopyStep, at: Timestamp) {
        match step {
            CopyStep::Admit(node) => {
                self.behind.remove(&node);
                self.in_sync.insert(node);
                self.was_copied = true;
            }
            CopyStep::Evict(node) | CopyStep::Retire(node) => {
                if self.needs_reserve_without(node) {
                    let is_surplus = step == CopyStep::Retire(node);
                    self.history.reserve = Some(Reserve { node, is_surplus });
                }
                self.fall_behind(node, at);
            }
            CopyStep::Invalidate(node) => self.fall_behind(node, at),
            CopyStep::Renew => self.epoch += 1,
            CopyStep::Resign => {
                self.dismiss_leader(at);
                self.was_released = true;
            }
            CopyStep::Release => {
                self.promote(self.successor.unwrap_or(self.leader), at);
                self.was_released = true;
            }
            CopyStep::Miss(node) => self.missed = node,

            CopyStep::Add(node) => _ = self.behind.insert(node, at),
            CopyStep::Discard(node) => self.discard(node),
            CopyStep::Promote(node) => self.promote(node, at),
            CopyStep::MoveTo(node) => self.move_to(node),
            CopyStep::HandOver => self.is_handing_over = true,
            CopyStep::Recover(node) => {
                self.distrust_all(at);
                self.lead_alone(node);
                self.required = 1;
                self.was_recovered = true;
            }

            CopyStep::Begin(source) => self.history.begin(self.leader, self.epoch, source),
            CopyStep::Confirm(position) => {
                let confirmed = &mut self.history.confirmed;
                *confirmed = Mark::new(self.epoch, position).max(*confirmed);
                if let Some(reserve) = self.history.reserve.take()
                    && reserve.is_surplus
                {
                    self.discard(reserve.node);
                }
            }
            CopyStep::Return(node) => {
                self.lead_alone(node);
                self.history.fallback = None;
                (self.was_recovered, self.was_released) = (false, false);
            }
            CopyStep::Keep(snapshot) => self.history.set_aside = Some(snapshot),
            CopyStep::Expire | CopyStep::Drop => {}
        }
    }

    fn discard(&mut self, node: NodeId) {
        if self.is_led_by(node) {
            self.was_released = false;
            self.recall_reserve();
        }

        self.in_sync.remove(&node);
        self.behind.remove(&node);
        self.discarded.insert(node);
        self.history.fallback.take_if(|fallback| *fallback == node);
        self.history.reserve.take_if(|reserve| reserve.node == node);
    }

    fn recall_reserve(&mut self) {
        if let Some(Reserve { node, .. }) = self.history.reserve.take() {
            self.behind.remove(&node);
            self.in_sync.insert(node);
        }
    }

    /// Makes a copy that is behind the leader. No other copy may be in sync.
    fn lead_alone(&mut self, node: NodeId) {
        self.behind.remove(&node);
        self.in_sync.insert(node);
        self.leader = node;
        self.epoch += 1;
    }

    /// An earlier fallback stays, because this leader has then not begun.
    fn dismiss_leader(&mut self, at: Timestamp) {
        if self.history.is_kept && self.has_leader() {
            self.history.fallback.get_or_insert(self.leader);
        }
        self.fall_behind(self.leader, at);
        self.recall_reserve();
    }

    /// The old leader falls behind, because its folder can have changes that it never sent.
    fn promote(&mut self, node: NodeId, at: Timestamp) {
        self.was_released &= !self.has_leader();
        self.was_recovered = false;
        self.dismiss_leader(at);
        self.leader = node;
        self.epoch += 1;
        self.move_to(None);
    }

    /// Takes all copies out of sync.
    pub(crate) fn distrust_all(&mut self, at: Timestamp) {
        for node in self.in_sync.clone() {
            self.fall_behind(node, at);
        }
        (self.was_released, self.missed) = (false, None);
        self.history.forget_claims();
        self.move_to(None);
    }

    fn fall_behind(&mut self, node: NodeId, at: Timestamp) {
        if self.in_sync.remove(&node) {
            self.behind.insert(node, at);
        }
    }

    fn move_to(&mut self, successor: Option<NodeId>) {
        self.successor = successor;
        self.is_handing_over = false;
    }
}

impl CopyStep {
    /// Whether the leading copy may request this step.
    pub fn is_for_leader(self) -> bool {
        use CopyStep::{Admit, Begin, Confirm, Evict, Invalidate, Miss, Release, Renew, Resign};
        matches!(
            self,
            Admit(_)
                | Evict(_)
                | Invalidate(_)
                | Renew
                | Resign
                | Release
                | Miss(_)
                | Begin(_)
                | Confirm(_)
        )
    }

    /// Whether the step needs `Rule::CopyHistory`.
    pub(crate) fn needs_history(self) -> bool {
        use CopyStep::{Begin, Confirm, Drop, Expire, Keep, Retire, Return};
        matches!(
            self,
            Begin(_) | Confirm(_) | Return(_) | Keep(_) | Expire | Drop | Retire(_)
        )
    }
}
