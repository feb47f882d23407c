//! Sends the credentials of a continuous backup to the node that leads its volume, and to no other.
use std::io;

use async_trait::async_trait;
use minicloud_client::types::{BACKUP_PAUSED, BucketAccess};
use minicloud_core::copies::ContinuousBackup;
use minicloud_core::id::{FileId, Index, NodeId, VolumeId};
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, frame};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::limits::{FILE_CATCH_UP_MAX, FILES_TIMEOUT};
use crate::manager::seal::{SealKeys, get_or_fetch_key};

const REQUEST_BYTES_MAX: usize = 1 << 10;

#[derive(Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) volume: VolumeId,
    /// The id of the sealed credentials in the view of the node.
    pub(crate) access: FileId,
    /// The index of that view.
    pub(crate) index: Index,
}

pub(crate) type Answer = Result<BucketAccess, String>;

/// Serves streams of kind `Bucket`.
pub(crate) struct BucketService {
    pub(crate) cluster: Cluster,
    pub(crate) peers: Peers,
    pub(crate) keys: SealKeys,
}

impl BucketService {
    pub(crate) async fn deliver(&self, node: NodeId, request: &Request) -> Answer {
        timeout(FILE_CATCH_UP_MAX, self.cluster.wait_applied(request.index))
            .await
            .map_err(|_| "a manager has not caught up with the log")?;

        let state = self.cluster.state();
        let volume = state.volumes.get(&request.volume);
        let volume = volume.filter(|volume| volume.node == Some(node) && !volume.removing);
        let backup = volume.and_then(|volume| volume.backup.as_ref());
        match backup.filter(|backup| backup.access.id == request.access) {
            Some(backup) => match self.open(&state, backup).await? {
                access if access.is_paused => Err(BACKUP_PAUSED.to_owned()),
                access => Ok(access),
            },
            None => Err("the node or the backup of the volume has changed".to_owned()),
        }
    }

    pub(crate) async fn open(&self, state: &ClusterState, backup: &ContinuousBackup) -> Answer {
        let key = get_or_fetch_key(&self.peers, &self.keys, state).await;
        let key = key.map_err(|error| error.to_string())?;
        let json = key.and_then(|key| key.open(backup.access.id, &backup.access.data).ok());

        let access = json.and_then(|json| serde_json::from_slice(&json).ok());
        access.ok_or_else(|| {
            "the credentials cannot be decrypted; repeat 'minicloud volume update --backup'".into()
        })
    }

    async fn answer(&self, node: NodeId, stream: &mut BoxStream) -> io::Result<()> {
        if let Some(request) = frame::read_at_most(stream, REQUEST_BYTES_MAX).await? {
            frame::write(stream, &self.deliver(node, &request).await).await?;
        }
        stream.shutdown().await
    }
}

#[async_trait]
impl StreamService for BucketService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let outcome = timeout(FILES_TIMEOUT, self.answer(peer.node, &mut stream)).await;
        if !matches!(outcome, Ok(Ok(()))) {
            stream.reset();
        }
    }
}
