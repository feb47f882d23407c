//! A manager watches the cluster: it collects the reports of the nodes, tells the webhook about problems, and as the
//! leader steers services by their measurements. `minicloud-node-monitor` does the calculations.
mod asker;
mod collector;
mod notifier;
pub(crate) mod situation;
mod steering;

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;

use minicloud_node_base::env::Clock;
use minicloud_node_consensus::cluster::ClusterSlot;
use minicloud_node_transport::peers::Peers;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::seal::SealKeys;
pub(crate) use asker::{Asker, Question};
use collector::Collector;

/// The folder in the data directory for the graphs and the access log.
pub(crate) const FOLDER: &str = "monitoring";

/// What the loops share with each other, and with the API.
pub(crate) struct Monitor {
    pub cluster: ClusterSlot,
    pub clock: Arc<dyn Clock>,
    pub peers: Peers,
    pub seal_keys: SealKeys,
    pub data_dir: PathBuf,
    pub has_space: fn(&File) -> bool,
    pub asker: Asker,
    pub collector: Collector,
    pub webhook_problem: Mutex<Option<String>>,
}

impl Monitor {
    /// The loops wait while this node is a worker.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        let mut loops = JoinSet::new();
        loops.spawn(collector::run(self.clone()));
        loops.spawn(notifier::run(self.clone()));
        loops.spawn(steering::run(self.clone()));

        shutdown.cancelled().await;
        loops.shutdown().await;
        collector::save(&self).await;
    }
}

/// Runs a calculation on another thread, because the threads of the node also run Raft.
pub(crate) async fn calculate<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down.
        Err(_) => std::future::pending().await,
    }
}
