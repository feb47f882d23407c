//! Copies an uploaded component to other managers. The API calls [`Images::spread`] before it
//! answers the user.
use std::io;

use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::spec::Digest;

use super::{BlobPeers, ImageError, Images, Patch, blob};

impl Images {
    /// Copies a component to other managers until a majority of the managers has it. `managers` is
    /// the number of managers in the cluster, including this one.
    pub async fn spread(
        &self,
        digest: Digest,
        component: Bytes,
        managers: usize,
    ) -> Result<(), ImageError> {
        self.spread_with(digest, component, None, managers).await
    }

    /// Like [`Images::spread`]. A manager that has the base of the patch gets only the patch.
    pub(crate) async fn spread_with(
        &self,
        digest: Digest,
        component: Bytes,
        patch: Option<Patch>,
        managers: usize,
    ) -> Result<(), ImageError> {
        match self.bundled_name(digest) {
            Some(_) => Ok(()),
            None => self.replicate(digest, component, patch, managers / 2).await,
        }
    }

    /// Sends a component to all managers simultaneously. Returns when `wanted` other managers have
    /// it, while the remaining transfers continue.
    async fn replicate(
        &self,
        digest: Digest,
        component: Bytes,
        patch: Option<Patch>,
        wanted: usize,
    ) -> Result<(), ImageError> {
        let managers = self.shared.peers.managers();
        let (done, mut stored) = tokio::sync::mpsc::channel(managers.len().max(1));
        for node in managers {
            let peers = self.shared.peers.clone();
            let (component, patch) = (component.clone(), patch.clone());
            let done = done.clone();
            crate::spawn(async move {
                let pushed = push(&*peers, node, digest, &component, patch.as_ref()).await;
                let _ = done.send((node, pushed)).await;
            });
        }
        drop(done);

        let mut copies = 0;
        let mut reason = "no other manager is known".to_owned();
        while copies < wanted {
            match stored.recv().await {
                Some((_, Ok(()))) => copies += 1,
                Some((node, Err(error))) => reason = format!("manager {node}: {error}"),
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
    patch: Option<&Patch>,
) -> io::Result<()> {
    let put = async |patch| {
        let mut stream = peers.open(node).await.map_err(io::Error::other)?;
        blob::put(&mut stream, digest, component, patch).await
    };
    match put(patch).await {
        // The base may be damaged there.
        Err(error) if patch.is_some() && error.kind() != io::ErrorKind::TimedOut => put(None).await,
        result => result,
    }
}
