//! Decides what happens to a copy whose disk has lost data that it had synced.
//!
//! A node notices by itself that files are missing or too short. It cannot notice that its whole disk is from an
//! older image, or that the end of its journal is gone. Four checks cover that, from the cheapest to the last resort:
//!
//! 1. A leader begins each epoch with a request to the cluster, after it has stored the epoch. If its disk has an
//!    older one later, it was put back. An epoch therefore never has two histories.
//! 2. A leader notes on its disk what all copies in sync have, and confirms that to the cluster from time to time. A
//!    copy with less does not lead.
//! 3. A follower is *proven* if its process has followed the last leader, which then has checked its position. Any
//!    other one waits until its leases are over, asks the reachable copies, and resigns in favour of a better one.
//! 4. A better copy that was unreachable sets itself aside before a repair overwrites it.
//!
//! If all copies in sync have resigned, the former leader returns. Its folder has every acknowledged change, as long
//! as no successor has begun.
//!
//! A leader that is alone has nobody to compare with, and the step that leaves it alone can commit after its disk was
//! put back. It therefore becomes the only copy in two steps:
//!
//! 1. The eviction or retirement of the last follower makes that copy the *reserve*. The leader then acknowledges
//!    nothing, and does not repair it. If the leader restarts, fails or is removed, the reserve is in sync again.
//! 2. The leader notes all that it has acknowledged, and confirms that. The request names the version of the roles
//!    with the reserve, so it proves that the process has outlived the first step. Check 2 then exposes every image
//!    that is older than the follower.
//!
//! A position in the eviction itself would not be enough: the follower can return, and acknowledge more, while the
//! request is under way. A follower that has lost data, or whose node was removed, does not become the reserve.
use std::fmt;

use super::{CopyState, Data};
use crate::copies::history::Fork;
use crate::copies::{CopySet, History, Mark};
use crate::id::NodeId;

/// Why a copy must not lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    Missing,
    /// Some of its files are missing or too short.
    Damaged,
    /// It lacks acknowledged changes.
    Outdated,
}

impl CopyState {
    /// Returns what the copy of this node lacks to lead, as far as the roles show it.
    pub fn loss(&self, node: NodeId, roles: &CopySet) -> Option<Loss> {
        let history = &roles.history;
        let is_chosen = roles.was_recovered && roles.epoch > self.epoch && history.begun.is_none();
        // Only a follower can be in sync without a word from the last leader.
        let is_follower = matches!(self.data, Data::Complete { .. });
        let has_forgotten_epoch = history
            .begun
            .is_some_and(|(leader, epoch)| self.epoch < epoch && (leader == node || !is_follower));

        match self.data {
            Data::Missing if self.has_lost_files || roles.was_copied => Some(Loss::Missing),
            _ if is_chosen => None,
            Data::Incomplete => Some(Loss::Damaged),
            _ if self.has_lost_files => Some(Loss::Damaged),
            _ if has_forgotten_epoch || self.newest() < history.confirmed => Some(Loss::Outdated),
            _ => None,
        }
    }

    /// Whether the node should request [`crate::copies::CopyStep::Return`].
    pub fn may_return(&self, node: NodeId, roles: &CopySet) -> bool {
        let is_needed = roles.in_sync.is_empty() && roles.history.fallback == Some(node);
        is_needed && self.data == Data::Folder && self.loss(node, roles).is_none()
    }

    /// Whether a follower is proven, given that its process has followed the leader of its epoch. That leader can
    /// have accepted a copy that lacked acknowledged changes, but has then sent them before it confirmed anything.
    pub fn has_caught_up(&self, roles: &CopySet) -> bool {
        !roles.history.is_kept || roles.history.confirmed.epoch >= self.epoch
    }

    /// Whether a follower that is not proven must leave the lead to the copy of another node.
    pub fn is_worse_than(&self, (node, other): (NodeId, CopyState), roles: &CopySet) -> bool {
        // The end of a journal may never have been acknowledged, but a follower in sync is at least as good.
        let is_follower =
            roles.in_sync.contains(&node) && matches!(other.data, Data::Complete { .. });
        // So is the fallback. It can be the only one with what an earlier leader has acknowledged.
        let can_return = roles.history.fallback == Some(node)
            && other.data == Data::Folder
            && other.loss(node, roles).is_none();
        let claim = if is_follower || can_return {
            other.reached()
        } else {
            other.confirmed()
        };

        let content = |mark| roles.history.content_of(mark);
        claim.map(content) > self.reached().map(content)
    }

    /// Whether the copy may have acknowledged changes that the volume lacks.
    pub fn may_be_better(&self, roles: &CopySet) -> bool {
        let has_data = matches!(self.data, Data::Folder | Data::Complete { .. });
        let history = &roles.history;
        let mut forks = history.forks.iter();
        has_data && forks.any(|fork| self.is_cut_by(fork, history))
    }

    /// The copy has at least the changes up to this mark.
    pub fn reached(&self) -> Option<Mark> {
        match self.data {
            Data::Complete { position, .. } => Some(Mark::new(self.epoch, position)),
            _ => self.noted,
        }
    }

    fn confirmed(&self) -> Option<Mark> {
        self.noted.filter(|_| self.is_confirmed)
    }

    /// The newest mark that the cluster can have heard of, if this copy is whole.
    fn newest(&self) -> Mark {
        match (self.data, self.noted) {
            (Data::Complete { position, .. }, _) => Mark::new(self.epoch, position),
            // A leader confirms only what it has noted.
            (_, noted) => noted.unwrap_or_default().max(Mark::new(self.epoch, 0)),
        }
    }

    fn is_cut_by(&self, fork: &Fork, history: &History) -> bool {
        let claim = match fork.source.is_proven {
            true => self.confirmed(),
            false => self.reached(),
        };
        let start = history.content_of(fork.source.mark);
        claim.is_some_and(|mark| history.content_of(mark) > start && mark.epoch < fork.epoch)
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Loss::Missing => "its folder is missing",
            Loss::Damaged => "some of its files are missing or too short",
            Loss::Outdated => "its data is older than what the task has written",
        })
    }
}
