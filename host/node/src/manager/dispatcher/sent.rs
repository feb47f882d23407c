//! What a session has sent to its node, and the view that it sends next.
use std::sync::Arc;

use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::ClusterState;
use minicloud_core::time::LeaderClock;
use minicloud_core::view::{self, AssignedTask, NodeView};

use super::Published;

/// The last data that was sent to the node.
#[derive(Default)]
pub(super) struct Sent {
    pub(super) view: NodeView,
    /// The state that `view` was built from. `None` before the first view.
    pub(super) published: Option<Arc<Published>>,
    pub(super) volumes_to_remove: Vec<VolumeId>,
}

impl Sent {
    /// Returns the node's view of the state `now`. Parts that have not changed are shared with the
    /// last view.
    pub(super) fn next_view(&self, node: NodeId, now: &Published) -> NodeView {
        let tasks = match &self.published {
            Some(last) if has_same_assignments(&last.state, &now.state) => self.view.tasks.clone(),
            _ => view::assignment_from(&self.view.tasks, &now.state, node),
        };
        let volumes = match &self.published {
            Some(last) if last.state.volumes.ptr_eq(&now.state.volumes) => {
                self.view.volumes.clone()
            }
            _ => view::held_volumes_from(&self.view.volumes, &now.state, node),
        };
        NodeView {
            index: now.state.index,
            tasks,
            volumes,
            routes: now.routes.clone(),
            nodes: now.nodes.clone(),
        }
    }
}

/// Sets the remaining time until the start of each task that starts later. The node cannot use the
/// start time, because its clock may differ from that of the leader.
pub(super) fn set_delays(
    tasks: &mut [Arc<AssignedTask>],
    state: &ClusterState,
    clock: LeaderClock,
) {
    for assigned in tasks {
        let task = state.tasks.get(&assigned.id);
        if let Some(delay) = task.and_then(|task| task.start_delay(clock)) {
            Arc::make_mut(assigned).start_in_ms = Some(delay.as_millis() as u64);
        }
    }
}

/// Compares the rows that the assignments of a node are built from.
fn has_same_assignments(old: &ClusterState, new: &ClusterState) -> bool {
    old.tasks.ptr_eq(&new.tasks)
        && old.services.ptr_eq(&new.services)
        && old.volumes.ptr_eq(&new.volumes)
}
