//! Makes all managers keep the state whose view a node is receiving, so that a new leader can send the rest.
use minicloud_core::id::Index;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use tokio::time::timeout;

use super::Cluster;
use super::forward::Call;

impl Cluster {
    /// Returns at once. If a manager misses this and becomes the leader, it sends a complete view.
    pub(crate) fn keep_state(&self, index: Index) {
        self.shared.machine.keep_state(index);
        self.notify_managers(|| Call::KeepState { index });
    }

    /// The request can arrive before this manager has applied the entry.
    pub(super) async fn keep_state_when_applied(&self, index: Index) {
        let mut changes = self.changes();
        let applied = async { changes.wait_for(|last| *last >= index).await.is_ok() };
        if timeout(QUERY_TIMEOUT, applied).await == Ok(true) {
            self.shared.machine.keep_state(index);
        }
    }
}
