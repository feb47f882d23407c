//! Sends certificates with their decrypted keys over streams of kind `Certificate`.
//!
//! Only nodes that answer for routes get them. The keys of the local authority and of the ACME
//! account are never sent.
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::certificate::{Issued, Source};
use minicloud_core::id::{FileId, Index, NodeId};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_network::certificates::Loaded;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, frame};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;
use tracing::{debug, warn};
use zeroize::Zeroize;

use super::chain::{ChainError, certified_key};
use crate::limits::{
    CERTIFICATE_REQUEST_BYTES_MAX, CERTIFICATES_PER_ANSWER_MAX, FILE_CATCH_UP_MAX, FILES_TIMEOUT,
};
use crate::manager::seal::{SealKeys, get_or_fetch_key};

#[derive(Serialize, Deserialize)]
pub struct Request {
    /// The index of the node's view. A manager with an older state waits until it has caught up.
    pub index: Index,
    /// The ids of the keys that the node has.
    pub known: BTreeSet<FileId>,
}

pub type Answer = Result<Delivery, String>;

#[derive(Default, Serialize, Deserialize)]
pub struct Delivery {
    pub added: Vec<Entry>,
    /// Empty while more certificates follow, so that none is dropped before its replacement arrives.
    pub dropped: BTreeSet<FileId>,
}

/// It does not implement `Debug`, so that nobody prints the key by accident.
#[derive(Serialize, Deserialize)]
pub struct Entry {
    pub source: Source,
    pub issued: Issued,
    key: Vec<u8>,
}

/// Answers requests for certificates on a manager.
pub struct CertificateService {
    pub cluster: Cluster,
    pub peers: Peers,
    pub keys: SealKeys,
}

impl CertificateService {
    pub async fn deliver(&self, node: NodeId, request: &Request) -> Answer {
        timeout(FILE_CATCH_UP_MAX, self.cluster.wait_applied(request.index))
            .await
            .map_err(|_| "this manager has not caught up with the log")?;

        let state = self.cluster.state();
        if !state
            .nodes
            .get(&node)
            .is_some_and(|node| state.answers_routes(node))
        {
            warn!(%node, "refused certificates to a node that does not answer for routes");
            return Err("this node does not answer for routes".to_owned());
        }
        let seal_key = get_or_fetch_key(&self.peers, &self.keys, &state).await;
        let seal_key = seal_key.map_err(|error| error.to_string())?;

        let mut delivery = Delivery {
            added: Vec::new(),
            dropped: request.known.clone(),
        };
        for row in state.certificates.values() {
            let (Some(issued), Some(seal_key)) = (row.served(), &seal_key) else {
                continue;
            };
            if delivery.dropped.remove(&issued.key.id) {
                continue;
            }
            if delivery.added.len() == CERTIFICATES_PER_ANSWER_MAX {
                delivery.dropped.clear();
                break;
            }

            match seal_key.open(issued.key.id, &issued.key.data) {
                Ok(key) => delivery.added.push(Entry {
                    source: row.source,
                    issued: issued.clone(),
                    key: key.to_vec(),
                }),
                Err(error) => {
                    warn!(name = row.name, %error, "cannot decrypt the key of a certificate")
                }
            }
        }
        Ok(delivery)
    }

    async fn answer(&self, node: NodeId, stream: &mut BoxStream) -> io::Result<()> {
        if let Some(request) = frame::read_at_most(stream, CERTIFICATE_REQUEST_BYTES_MAX).await? {
            frame::write(stream, &self.deliver(node, &request).await).await?;
        }
        stream.shutdown().await
    }
}

#[async_trait]
impl StreamService for CertificateService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let outcome = timeout(FILES_TIMEOUT, self.answer(peer.node, &mut stream)).await;
        if !matches!(outcome, Ok(Ok(()))) {
            debug!(node = %peer.node, ?outcome, "a request for certificates failed");
            stream.reset();
        }
    }
}

impl Entry {
    pub fn load(&self) -> Result<Loaded, ChainError> {
        Ok(Loaded {
            key: Arc::new(certified_key(&self.issued.chain, &self.key)?),
            hosts: self.issued.hosts.clone(),
            source: self.source,
            obtained_at: self.issued.obtained_at,
            not_after: self.issued.not_after,
        })
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.key.zeroize();
    }
}
