//! Gets the certificates of routes from a manager, while this node answers for routes.
//!
//! The node keeps what it has while no manager answers. `manager::certificates` answers the requests.
use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::anyhow;
use minicloud_core::certificate::checksum;
use minicloud_core::id::{FileId, NodeId};
use minicloud_core::state::Role;
use minicloud_core::view::NodeView;
use minicloud_node_base::backoff::Backoff;
use minicloud_node_consensus::cluster::ClusterSlot;
use minicloud_node_network::certificates::{Certificates, Loaded};
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{StreamKind, frame};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{info, warn};

use crate::limits::{CERTIFICATE_FETCH_DELAY_MAX, FILES_RETRY_DELAY, FILES_TIMEOUT};
use crate::manager::certificates::delivery::{Answer, CertificateService, Delivery, Request};
use crate::manager::seal::SealKeys;

/// Keeps the certificates of this node equal to those of the cluster.
pub struct CertificateKeeper {
    pub certificates: Certificates,
    pub view: watch::Receiver<Arc<NodeView>>,
    pub peers: Peers,
    pub cluster: ClusterSlot,
    pub keys: SealKeys,
}

/// Certificates by the ids of their keys.
type Held = BTreeMap<FileId, Arc<Loaded>>;

impl CertificateKeeper {
    pub async fn run(mut self) {
        self.certificates.answer_challenges_of(self.view.clone());
        let own = self.peers.local().node();
        let mut held = Held::new();
        let mut backoff = Backoff::new(FILES_RETRY_DELAY, CERTIFICATE_FETCH_DELAY_MAX);

        loop {
            let before = checksum(held.keys().copied());
            let view = match self.view.wait_for(|view| wanted(view, own) != before).await {
                Ok(view) => Arc::clone(&view),
                Err(_) => return,
            };

            if wanted(&view, own) == 0 {
                held.clear();
            } else if let Err(error) = self.update(&mut held, &view).await {
                warn!(error = %format_args!("{error:#}"), "cannot get the certificates of routes");
            }

            if checksum(held.keys().copied()) == before {
                let changed = self
                    .view
                    .wait_for(|later| wanted(later, own) != wanted(&view, own));
                let _ = timeout(backoff.next_delay(), changed).await;
            } else {
                self.certificates.replace(held.values().cloned().collect());
                info!(count = held.len(), "the certificates of this node changed");
                backoff.reset();
            }
        }
    }

    async fn update(&self, held: &mut Held, view: &NodeView) -> anyhow::Result<()> {
        let request = Request {
            index: view.index,
            known: held.keys().copied().collect(),
        };
        let delivery = self.request(&request, view).await?;

        held.retain(|id, _| !delivery.dropped.contains(id));
        for entry in delivery.added {
            held.insert(entry.issued.key.id, Arc::new(entry.load()?));
        }
        Ok(())
    }

    /// Asks one manager after the other: first this node, then those that are alive.
    async fn request(&self, request: &Request, view: &NodeView) -> anyhow::Result<Delivery> {
        let own = self.peers.local().node();
        let mut managers: Vec<_> = view
            .nodes
            .values()
            .filter(|node| node.role == Role::Manager)
            .collect();
        managers.sort_by_key(|node| (node.id != own, !node.live));

        let mut failure = anyhow!("no manager is known");
        for manager in managers {
            match timeout(FILES_TIMEOUT, self.request_from(manager.id, request)).await {
                Ok(Ok(delivery)) => return Ok(delivery),
                Ok(Err(error)) => failure = error.context(format!("manager {}", manager.hostname)),
                Err(_) => failure = anyhow!("manager {} does not answer", manager.hostname),
            }
        }
        Err(failure)
    }

    async fn request_from(&self, manager: NodeId, request: &Request) -> anyhow::Result<Delivery> {
        let answer: Answer = match self.cluster.get() {
            Some(cluster) if manager == self.peers.local().node() => {
                let service = CertificateService {
                    cluster,
                    peers: self.peers.clone(),
                    keys: self.keys.clone(),
                };
                service.deliver(manager, request).await
            }
            _ => {
                let mut stream = self.peers.open(manager, StreamKind::Certificate).await?;
                frame::ask(&mut stream, request).await?
            }
        };
        answer.map_err(anyhow::Error::msg)
    }
}

/// Returns the checksum of the certificates that the node should have.
fn wanted(view: &NodeView, node: NodeId) -> u64 {
    match view.nodes.get(&node) {
        Some(node) if node.answers_routes => view.routes.https.certificates,
        _ => 0,
    }
}
