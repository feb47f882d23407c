//! Copies an uploaded component to other managers. The API calls [`Images::spread`] before it
//! answers the user.
use std::io;

use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::spec::Digest;
use tokio::time::timeout;

use super::{BlobPeers, ImageError, Images, blob};
use crate::limits::IMAGE_REPLICATION_TIMEOUT;

impl Images {
    /// Copies a component to other managers until a majority of the managers has it. `managers` is
    /// the number of managers in the cluster, including this one.
    pub async fn spread(
        &self,
        digest: Digest,
        component: Bytes,
        managers: usize,
    ) -> Result<(), ImageError> {
        match self.bundled_name(digest) {
            Some(_) => Ok(()),
            None => self.replicate(digest, component, managers / 2).await,
        }
    }

    /// Sends a component to all managers simultaneously. Returns when `wanted` other managers have
    /// it, while the remaining transfers continue.
    async fn replicate(
        &self,
        digest: Digest,
        component: Bytes,
        wanted: usize,
    ) -> Result<(), ImageError> {
        let managers = self.shared.peers.managers();
        let (done, mut stored) = tokio::sync::mpsc::channel(managers.len().max(1));
        for node in managers {
            let peers = self.shared.peers.clone();
            let component = component.clone();
            let done = done.clone();
            crate::spawn(async move {
                let pushing = push(&*peers, node, digest, &component);
                let pushed = timeout(IMAGE_REPLICATION_TIMEOUT, pushing)
                    .await
                    .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
                let _ = done.send(pushed).await;
            });
        }
        drop(done);

        let mut copies = 0;
        let mut reason = "no other manager is known".to_owned();
        while copies < wanted {
            match stored.recv().await {
                Some(Ok(())) => copies += 1,
                Some(Err(error)) => reason = error.to_string(),
                None => {
                    return Err(ImageError::TooFewCopies {
                        stored: copies + 1,
                        wanted: wanted + 1,
                        reason,
                    });
                }
            }
        }
        Ok(())
    }
}

async fn push(
    peers: &dyn BlobPeers,
    node: NodeId,
    digest: Digest,
    component: &[u8],
) -> io::Result<()> {
    let mut stream = peers.open(node).await.map_err(io::Error::other)?;
    blob::put(&mut stream, digest, component).await
}
