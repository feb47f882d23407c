//! Whether a volume has the copies that its tasks need.
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, NodeStatus, Volume};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// No copy in sync is available.
    NoCopy,
    /// The leading copy is lost, and no other one has taken over.
    NoLeader,
    /// Writes wait until this number of copies is in sync.
    BelowMinimum(u32),
    Degraded,
}

impl Shortage {
    pub(crate) fn stops_tasks(self) -> bool {
        self != Shortage::Degraded
    }
}

/// Returns the nodes that are not down, and whose copies are in sync.
pub(crate) fn available(state: &ClusterState, volume: &Volume) -> Vec<NodeId> {
    let is_up = |id: &NodeId| {
        state
            .nodes
            .get(id)
            .is_some_and(|node| node.status != NodeStatus::Down)
    };
    let set = volume.roles();
    set.iter()
        .flat_map(|set| set.usable())
        .filter(is_up)
        .collect()
}

/// A volume that no task has used yet lacks nothing.
pub(crate) fn shortage(state: &ClusterState, volume: &Volume) -> Option<Shortage> {
    let (set, available) = (volume.roles()?, available(state, volume));
    match available.len() {
        0 => Some(Shortage::NoCopy),
        _ if !available.contains(&set.leader) => Some(Shortage::NoLeader),
        copies if copies < set.required as usize => Some(Shortage::BelowMinimum(set.required)),
        copies if copies < volume.copies.copies as usize => Some(Shortage::Degraded),
        _ => None,
    }
}
