//! The place where a node keeps its handle on the replicated state while it is a manager.
use tokio::sync::watch;

use super::Cluster;

/// Contains the handle while the node is a manager. Cheap to clone. All clones change together.
#[derive(Clone, Default)]
pub struct ClusterSlot {
    current: watch::Sender<Option<Cluster>>,
}

impl ClusterSlot {
    /// Returns `None` on workers.
    pub fn get(&self) -> Option<Cluster> {
        self.current.borrow().clone()
    }

    /// Waits until the node is a manager.
    pub async fn filled(&self) -> Cluster {
        let mut current = self.current.subscribe();
        loop {
            if let Some(cluster) = current.borrow_and_update().clone() {
                return cluster;
            }
            // This cannot fail, because the slot itself holds the sender.
            let _ = current.changed().await;
        }
    }

    /// Stores the handle when the node becomes a manager.
    pub fn fill(&self, cluster: Cluster) {
        self.current.send_replace(Some(cluster));
    }

    /// Removes the handle when the node is no longer a manager.
    pub fn empty(&self) {
        self.current.send_replace(None);
    }

    /// Waits until consensus stops unexpectedly on this node. Returns the reason.
    pub async fn failed(&self) -> String {
        let mut current = self.current.subscribe();
        loop {
            let cluster = current.borrow_and_update().clone();
            let failed = async {
                match cluster {
                    Some(cluster) => cluster.failed().await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                reason = failed => return reason,
                // This cannot fail, because the slot itself holds the sender.
                _ = current.changed() => {}
            }
        }
    }
}
