//! Reports a follower that the task waits for, so that the cluster adds a copy in its place.
//!
//! The cluster sees for itself that a node is down, but not that its disk is full or that only this node cannot reach
//! it. Safety does not depend on this.
use minicloud_core::copies::CopyStep;
use minicloud_core::copies::protocol::Leader;
use minicloud_core::id::NodeId;

/// The follower, and the position that it must confirm to count again. A new connection is not enough, because the same
/// entries may fail again.
#[derive(Default)]
pub(super) struct Missed(Option<(NodeId, u64)>);

impl Missed {
    /// Call this only if the protocol requests no step. It would evict the follower if it could.
    pub(super) fn step(&mut self, protocol: &Leader) -> Option<CopyStep> {
        let roles = protocol.roles();
        self.0.take_if(|(node, end)| {
            !roles.in_sync.contains(node) || protocol.position_of(*node) >= Some(*end)
        });
        if self.0.is_none() {
            self.0 = protocol.lost_follower().map(|node| (node, protocol.end()));
        }

        let node = self.0.map(|(node, _)| node);
        (protocol.is_leading() && node != roles.missed).then_some(CopyStep::Miss(node))
    }
}
