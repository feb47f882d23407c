//! The parts of the node that the handlers use, and functions that many handlers need.
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use futures::future::join_all;
use minicloud_core::id::{NodeId, RANDOM_ID_END};
use minicloud_core::state::{ClusterState, Role};
use minicloud_net::Switch;
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_consensus::cluster::{Cluster, ClusterSlot};
use minicloud_node_transport::peers::Peers;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::error::ApiError;
use super::{Page, RemoteApi, Shared};
use crate::addresses::CurrentAddresses;
use crate::api::usage::{self, LocalFacts, Query, QueryAnswer};
use crate::manager::seal::SealKeys;
use crate::worker::checkup::Checks;
use crate::worker::console::Consoles;
use crate::worker::executor::Executor;
use crate::worker::images::Images;
use crate::worker::logs::Logs;
use crate::worker::monitor::MonitorService;
use crate::worker::session::SessionHandle;
use crate::worker::volumes::LocalVolumes;

/// The parts of the node that the API uses.
pub(crate) struct NodeApi {
    /// Empty on workers.
    pub cluster: ClusterSlot,
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn Random>,
    pub peers: Peers,
    /// The keys that encrypt secrets. Only managers have them.
    pub seal_keys: SealKeys,
    pub images: Images,
    /// Checks whether a component can run.
    pub executor: Arc<dyn Executor>,
    pub logs: Logs,
    pub consoles: Consoles,
    pub volumes: Arc<LocalVolumes>,
    pub switch: Switch,
    pub session: SessionHandle,
    pub facts: LocalFacts,
    pub hostname: String,
    pub addresses: watch::Receiver<CurrentAddresses>,
    /// The address at which the node answers DNS queries, or the reason why it does not. `Ok(None)`
    /// means that DNS is turned off.
    pub dns: Result<Option<SocketAddr>, String>,
    pub data_dir: PathBuf,
    pub remote: Arc<RemoteApi>,
    pub checks: Checks,
    pub monitor: MonitorService,
    /// The address of the port for metrics, unless it is turned off.
    pub metrics: Option<SocketAddr>,
    pub page: Page,
    /// Cancelled to stop the node.
    pub stop: CancellationToken,
}

impl NodeApi {
    pub(super) fn own_id(&self) -> NodeId {
        self.peers.local().node()
    }
}

impl Shared {
    /// Returns the handle of the cluster state. On a worker, returns an error that names a manager.
    pub(super) fn cluster(&self) -> Result<Cluster, ApiError> {
        self.cluster.get().ok_or_else(|| self.not_a_manager())
    }

    fn not_a_manager(&self) -> ApiError {
        let view = self.session.view();
        let view = view.borrow();
        let manager = view
            .nodes
            .values()
            .filter(|node| node.role == Role::Manager)
            .max_by_key(|node| node.live);

        let example = match manager {
            Some(manager) => {
                let (hostname, address) = (&manager.hostname, manager.address);
                format!(", for example on {hostname} at {address}")
            }
            None => String::new(),
        };
        ApiError::unavailable(format!(
            "this node is a worker; run this on a manager{example}"
        ))
    }

    /// Returns a cluster state that contains every change that was acknowledged before the call.
    pub(super) async fn read(&self) -> Result<ClusterState, ApiError> {
        Ok(self.cluster()?.read().await?)
    }

    /// Returns a new random id.
    pub(super) fn random_id(&self) -> u64 {
        rand::random::<u64>() % RANDOM_ID_END
    }

    /// Sends each node its query, all at the same time. Nodes that do not answer in time are not in
    /// the result.
    pub(super) async fn ask(
        &self,
        queries: BTreeMap<NodeId, Query>,
    ) -> BTreeMap<NodeId, QueryAnswer> {
        let requests = queries.into_iter().map(|(node, query)| async move {
            if node == self.own_id() {
                return Some((node, self.facts.answer(&query)));
            }
            match usage::ask(&self.peers, node, &query).await {
                Ok(answer) => Some((node, answer)),
                Err(error) => {
                    debug!(%node, %error, "a node did not answer a query");
                    None
                }
            }
        });
        join_all(requests).await.into_iter().flatten().collect()
    }
}
