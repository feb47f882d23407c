//! Connects the copies of volumes with the other nodes and with the session of this one.
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_client::types::BucketAccess;
use minicloud_core::copies::{ContinuousBackup, Proposal};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use minicloud_node_base::env::Clock;
use minicloud_node_consensus::cluster::ClusterSlot;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{BoxStream, StreamKind, frame};
use minicloud_node_volumes::Host;
use tokio::time::timeout;

use crate::limits::FILES_TIMEOUT;
use crate::manager::buckets::{Answer, BucketService, Request};
use crate::manager::seal::SealKeys;
use crate::worker::session::SessionHandle;

pub(crate) struct NodeHost {
    pub(crate) peers: Peers,
    pub(crate) session: SessionHandle,
    pub(crate) cluster: ClusterSlot,
    pub(crate) keys: SealKeys,
    pub(crate) clock: Arc<dyn Clock>,
}

#[async_trait]
impl Host for NodeHost {
    async fn open(&self, node: NodeId, kind: StreamKind) -> io::Result<BoxStream> {
        self.peers.open(node, kind).await.map_err(io::Error::other)
    }

    fn propose(&self, proposal: Proposal) {
        self.session.propose(proposal);
    }

    fn copies_modes(&self) -> bool {
        let view = self.session.view().borrow().clone();
        !view.nodes.is_empty() && view.nodes.values().all(|node| node.copies_modes)
    }

    async fn bucket(
        &self,
        volume: VolumeId,
        backup: &ContinuousBackup,
    ) -> io::Result<BucketAccess> {
        let view = Arc::clone(&self.session.view().borrow());
        let request = Request {
            volume,
            access: backup.access.id,
            index: view.index,
        };
        if let Some(cluster) = self.cluster.get() {
            let (peers, keys) = (self.peers.clone(), self.keys.clone());
            let own = BucketService {
                cluster,
                peers,
                keys,
            };
            let answer = own.deliver(self.peers.local().node(), &request).await;
            return answer.map_err(io::Error::other);
        }

        let mut failure = io::Error::other("no manager is available");
        for manager in view
            .nodes
            .values()
            .filter(|node| node.live && node.role == Role::Manager)
        {
            let asking = async {
                let mut stream = self.open(manager.id, StreamKind::Bucket).await?;
                let answer: Answer = frame::ask(&mut stream, &request).await?;
                answer.map_err(io::Error::other)
            };
            match timeout(FILES_TIMEOUT, asking).await {
                Ok(Ok(access)) => return Ok(access),
                Ok(Err(error)) => failure = error,
                Err(_) => {}
            }
        }
        Err(failure)
    }

    fn wall_time(&self) -> Timestamp {
        self.clock.now()
    }
}
