//! What users read about the place of a task.
use minicloud_core::id::NodeId;
use minicloud_core::limits::LOST_NODES_MAX;
use minicloud_core::state::{ClusterState, Slot, Task};

/// Explains why the task stays on a node that is down, if it may be the cause.
pub(crate) fn suspicion(state: &ClusterState, task: &Task) -> Option<String> {
    let service = state.services.get(&task.service)?;
    state.is_suspect(task).then(|| {
        format!(
            "not moved, because {LOST_NODES_MAX} nodes in a row went down while they ran this task; \
             to move it anyway, run 'minicloud service update --force {}'",
            service.spec.name
        )
    })
}

/// Returns the number of the replica, or `None` for a task of a global service or global job.
pub(crate) fn slot_number(slot: Slot) -> Option<u32> {
    match slot {
        Slot::Replica(number) => Some(number),
        Slot::Node(_) => None,
    }
}

/// Returns the hostname of a node. If several nodes have the same hostname, the id is added. If the
/// node was removed, returns only the id.
pub(crate) fn node_name(state: &ClusterState, node: Option<NodeId>) -> Option<String> {
    let id = node?;
    let Some(node) = state.nodes.get(&id) else {
        return Some(id.to_string());
    };

    if state.shares_hostname(node) {
        Some(format!("{} ({id})", node.hostname))
    } else {
        Some(node.hostname.clone())
    }
}
