//! The leading copy in one epoch: which entries are durable, and which roles should change.
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::copies::{CopySet, CopyStep, DiskFault};
use crate::id::NodeId;

use super::{CopyState, Data, after_failure};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Leader {
    roles: Arc<CopySet>,
    origin: Origin,
    /// The leader keeps the entries after this position. All copies in sync have the others.
    base: u64,
    end: u64,
    /// The highest position that was durable. A needed copy with less has lost data.
    acknowledged: Option<u64>,
    /// A copy that is absent has not answered yet.
    peers: BTreeMap<NodeId, Peer>,
    /// A copy that is about to be in sync, and the position that it needs first. This holds until the
    /// version of the roles changes.
    joining: Option<(NodeId, u64)>,
    stage: Stage,
}

/// The data with which a leader starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Origin {
    /// The epoch in which it has last followed, or its own if it did not start as a follower.
    pub epoch: u64,
    /// It has the entries after this position.
    pub base: u64,
    pub position: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Peer {
    Lost,
    /// Its data cannot continue.
    Unusable,
    /// It has the entries up to this position, but perhaps not durably.
    Catching(u64),
    /// It has the entries up to this position on its disk.
    Following(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Stage {
    Leading,
    /// The folder cannot be trusted.
    Failed,
    /// There is a newer leader.
    Fenced,
}

/// The answer to a copy that has connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Greeting {
    /// It drops all later entries, and continues from this position.
    Resume(u64),
    Repair,
    /// The roles must change first.
    Wait,
}

impl Origin {
    pub fn new(epoch: u64, base: u64, position: u64) -> Origin {
        Origin {
            epoch,
            base,
            position,
        }
    }

    /// The origin of a leader that starts with a folder.
    pub fn of_folder(roles: &CopySet) -> Origin {
        Origin::new(roles.epoch, 0, 0)
    }
}

impl Leader {
    pub fn new(roles: Arc<CopySet>, origin: Origin) -> Leader {
        let mut leader = Leader {
            roles,
            origin,
            base: origin.base,
            end: origin.position,
            acknowledged: None,
            peers: BTreeMap::new(),
            joining: None,
            stage: Stage::Leading,
        };
        leader.advance();
        leader
    }

    pub fn roles(&self) -> &Arc<CopySet> {
        &self.roles
    }

    pub fn base(&self) -> u64 {
        self.base
    }

    pub fn end(&self) -> u64 {
        self.end
    }

    pub fn is_leading(&self) -> bool {
        self.stage == Stage::Leading
    }

    pub fn is_fenced(&self) -> bool {
        self.stage == Stage::Fenced
    }

    /// The copies whose answer an `fsync` needs.
    pub fn needed(&self) -> impl Iterator<Item = NodeId> {
        let joining = self.joining.map(|(node, _)| node);
        self.roles.followers().chain(joining)
    }

    pub fn needs(&self, node: NodeId) -> bool {
        self.needed().any(|needed| needed == node)
    }

    /// Returns a follower whose stream has ended.
    pub fn lost_follower(&self) -> Option<NodeId> {
        let mut followers = self.roles.followers();
        followers.find(|node| self.peers.get(node) == Some(&Peer::Lost))
    }

    /// The position that a connected copy has confirmed.
    pub fn position_of(&self, node: NodeId) -> Option<u64> {
        match self.peers.get(&node)? {
            Peer::Catching(position) | Peer::Following(position) => Some(*position),
            Peer::Lost | Peer::Unusable => None,
        }
    }

    /// The position up to which an `fsync` completes. `None` while the task must not run.
    pub fn durable(&self) -> Option<u64> {
        let mut durable = self.end;
        for node in self.needed() {
            let Peer::Following(position) = self.peers.get(&node)? else {
                return None;
            };
            durable = durable.min(*position);
        }

        let is_equal = durable >= self.origin.position;
        let may_run = self.roles.has_enough() && self.roles.history.reserve.is_none();
        (self.is_leading() && may_run && is_equal).then_some(durable)
    }

    /// The highest position that was durable, also while the task must not run. `None` once the lead has ended.
    pub fn acknowledged(&self) -> Option<u64> {
        self.acknowledged.filter(|_| self.is_leading())
    }

    /// Adds an entry at the end.
    pub fn append(&mut self) {
        self.end += 1;
        self.advance();
    }

    /// Notes that the folder has changes without entries. Every other copy then needs a repair.
    pub fn skip(&mut self) {
        self.peers.clear();
        self.append();
        self.origin = Origin::new(self.roles.epoch, self.end, self.end);
    }

    pub fn set_roles(&mut self, roles: &Arc<CopySet>) {
        if roles.version <= self.roles.version {
            return;
        }
        if roles.epoch != self.roles.epoch || !roles.has_leader() {
            return self.fence();
        }

        self.roles = Arc::clone(roles);
        self.joining = None;
        self.peers.retain(|node, _| roles.holds(*node));
        self.advance();
    }

    pub fn fence(&mut self) {
        self.stage = Stage::Fenced;
    }

    /// Ends this leader, because its folder may differ from its entries.
    pub fn fail(&mut self) {
        if self.is_leading() {
            self.stage = Stage::Failed;
        }
    }

    /// Ends this leader if another copy would serve the task better.
    pub fn report(&mut self, fault: DiskFault) {
        let has_successor = match fault {
            DiskFault::Full => self.roles.has_spare(),
            DiskFault::Broken => self.roles.followers().next().is_some(),
        };
        if has_successor {
            self.fail();
        }
    }

    pub fn greet(&mut self, node: NodeId, copy: CopyState) -> Greeting {
        if !self.is_leading() || !self.roles.holds(node) {
            return Greeting::Wait;
        }

        match self.continuing_position(node, copy) {
            Ok(position) => {
                self.peers.insert(node, Peer::Catching(position));
                Greeting::Resume(position)
            }
            // This copy may come from a backup of the disk.
            Err(Mismatch::Newer) if self.roles.in_sync.contains(&node) => {
                self.fail();
                Greeting::Wait
            }
            Err(_) if self.needs(node) => {
                self.peers.insert(node, Peer::Unusable);
                Greeting::Wait
            }
            Err(_) => Greeting::Repair,
        }
    }

    /// Starts to keep the entries for the repair of a copy, which begins at the current end. Returns
    /// `false` if the copy must stay as it is.
    pub fn begin_repair(&mut self, node: NodeId) -> bool {
        let is_allowed = self.is_leading() && self.roles.holds(node) && !self.may_succeed(node);
        if is_allowed {
            self.peers.insert(node, Peer::Catching(self.end));
        }
        is_allowed
    }

    /// A copy under repair has received the entries up to a position.
    pub fn received(&mut self, node: NodeId, position: u64) {
        self.confirm(node, position, Peer::Catching);
    }

    /// A copy has the volume at a position on its disk.
    pub fn stored(&mut self, node: NodeId, position: u64) {
        self.confirm(node, position, Peer::Following);
    }

    pub fn lose(&mut self, node: NodeId) {
        if self.roles.holds(node) && self.peers.get(&node) != Some(&Peer::Unusable) {
            self.peers.insert(node, Peer::Lost);
            self.advance();
        }
    }

    /// Stops waiting for the first answer of the copies that have not sent one.
    pub fn give_up_waiting(&mut self) {
        for node in self.roles.followers() {
            self.peers.entry(node).or_insert(Peer::Lost);
        }
    }

    /// Returns the step to request from the cluster. `users` is the number of tasks with the volume.
    pub fn decide(&mut self, users: usize) -> Option<CopyStep> {
        match self.stage {
            // The node confirms its position first.
            Stage::Leading if self.roles.history.reserve.is_some() => return None,
            Stage::Leading => {}
            Stage::Failed => return Some(after_failure(&self.roles)),
            Stage::Fenced => return None,
        }

        for node in self.needed() {
            let is_in_sync = self.roles.in_sync.contains(&node);
            match self.peers.get(&node) {
                Some(Peer::Unusable) if is_in_sync => return Some(CopyStep::Invalidate(node)),
                Some(Peer::Unusable | Peer::Lost) if !is_in_sync || self.roles.has_spare() => {
                    return Some(CopyStep::Evict(node));
                }
                _ => {}
            }
        }

        if self.roles.is_handing_over && users == 0 && self.durable() == Some(self.end) {
            return Some(CopyStep::Release);
        }
        self.admit().map(CopyStep::Admit)
    }

    /// Whether the copy can become the leader, and so must have all acknowledged entries.
    fn may_succeed(&self, node: NodeId) -> bool {
        self.needs(node) || self.roles.history.reserved() == Some(node)
    }

    fn admit(&mut self) -> Option<NodeId> {
        let stored = |node: &NodeId| match self.peers.get(node) {
            Some(Peer::Following(position)) => Some(*position),
            _ => None,
        };
        if self.joining.is_none() {
            let is_close = |node: &&NodeId| stored(node) >= Some(self.origin.position);
            self.joining = Some((*self.roles.behind.keys().find(is_close)?, self.end));
        }

        let (node, position) = self.joining?;
        (stored(&node) >= Some(position)).then_some(node)
    }

    /// Like [`Leader::common_position`], but either disk can have lost data.
    fn continuing_position(&self, node: NodeId, copy: CopyState) -> Result<u64, Mismatch> {
        let position = self.common_position(copy)?;
        if copy.may_be_better(&self.roles) {
            Err(Mismatch::Newer)
        } else if Some(position) < self.acknowledged && self.may_succeed(node) {
            Err(Mismatch::Unusable)
        } else {
            Ok(position)
        }
    }

    /// The last position up to which a copy has the entries of this leader.
    fn common_position(&self, copy: CopyState) -> Result<u64, Mismatch> {
        let Data::Complete {
            committed,
            position,
        } = copy.data
        else {
            return Err(Mismatch::Unusable);
        };

        let common = if copy.epoch == self.roles.epoch {
            position
        } else if copy.epoch == self.origin.epoch {
            position.min(self.origin.position)
        } else if copy.epoch > self.origin.epoch {
            return Err(Mismatch::Newer);
        } else {
            return Err(Mismatch::Unusable);
        };

        if common > self.end || common < committed {
            Err(Mismatch::Newer)
        } else if common < self.base {
            Err(Mismatch::Unusable)
        } else {
            Ok(common)
        }
    }

    fn confirm(&mut self, node: NodeId, position: u64, peer: fn(u64) -> Peer) {
        let known = self.position_of(node);
        if known.is_some_and(|known| (known..=self.end).contains(&position)) {
            self.peers.insert(node, peer(position));
            self.advance();
        }
    }

    /// Gives up the entries that no needed or connected copy lacks.
    fn advance(&mut self) {
        self.acknowledged = self.acknowledged.max(self.durable());

        let mut base = self.end;
        for node in self.roles.holders() {
            match self.position_of(node) {
                Some(position) => base = base.min(position),
                None if self.needs(node) => return,
                None => {}
            }
        }
        self.base = base.max(self.base);
    }
}

enum Mismatch {
    /// The copy has entries that the leader lacks and that may be acknowledged.
    Newer,
    Unusable,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_without_followers_keeps_no_entries() {
        let roles = Arc::new(CopySet::new(NodeId(1), 1));
        assert_eq!(Leader::new(roles, Origin::new(1, 10, 50)).base(), 50);
    }
}
