//! Provides the file of a component, and fetches it from a peer if this node does not have it. The
//! agent calls [`Images::ensure`] before it starts a task.
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::spec::{Digest, Image};
use tracing::{debug, warn};

use super::store::ReceiveError;
use super::{ImageError, Images, blob};
use crate::limits::IMAGE_PEERS_ASKED_MAX;
use crate::worker::agent::ImageSource;

impl Images {
    /// Returns the file of a component. Fetches it from a peer if it is missing. Simultaneous
    /// callers share one fetch.
    pub async fn ensure(&self, digest: Digest) -> Result<PathBuf, ImageError> {
        if let Some(path) = self.shared.store.verified(digest).await? {
            return Ok(path);
        }

        let fetch_lock = self.fetch_lock(digest);
        let result = {
            let _guard = fetch_lock.lock().await;
            self.obtain(digest).await
        };

        drop(fetch_lock);
        self.shared
            .fetch_locks
            .lock()
            .retain(|_, fetch_lock| Arc::strong_count(fetch_lock) > 1);
        result
    }

    fn fetch_lock(&self, digest: Digest) -> Arc<tokio::sync::Mutex<()>> {
        self.shared
            .fetch_locks
            .lock()
            .entry(digest)
            .or_default()
            .clone()
    }

    async fn obtain(&self, digest: Digest) -> Result<PathBuf, ImageError> {
        match self.local(digest).await? {
            Some(path) => Ok(path),
            None => self.fetch(digest).await,
        }
    }

    /// Returns the file of the component if this node or the binary has it.
    pub(super) async fn local(&self, digest: Digest) -> io::Result<Option<PathBuf>> {
        if let Some(path) = self.shared.store.verified(digest).await? {
            return Ok(Some(path));
        }
        match self.bundled(digest) {
            Some(bundled) => self
                .shared
                .store
                .write(digest, &(bundled.component)())
                .await
                .map(Some),
            None => Ok(None),
        }
    }

    /// Fetches a component from the first peer that has it.
    async fn fetch(&self, digest: Digest) -> Result<PathBuf, ImageError> {
        let mut last = None;
        let mut peers = self.shared.peers.managers();
        peers.extend(self.shared.peers.others());
        for node in peers.into_iter().take(IMAGE_PEERS_ASKED_MAX) {
            match self.fetch_from(node, digest).await {
                Ok(Some(path)) => return Ok(path),
                Ok(None) => debug!(%node, %digest, "the peer does not have the component"),
                // No other peer can help if this node cannot store the component.
                Err(ReceiveError::Disk(error)) => return Err(ImageError::Store(error)),
                Err(ReceiveError::Source(error)) => {
                    warn!(%node, %digest, %error, "cannot fetch a component");
                    last = Some(format!("{node}: {error}"));
                }
            }
        }
        Err(ImageError::NotFound { digest, last })
    }

    async fn fetch_from(
        &self,
        node: NodeId,
        digest: Digest,
    ) -> Result<Option<PathBuf>, ReceiveError> {
        let opened = self.shared.peers.open(node).await;
        let mut stream = opened.map_err(|error| ReceiveError::Source(io::Error::other(error)))?;
        blob::get(&mut stream, &self.shared.store, digest).await
    }
}

#[async_trait]
impl ImageSource for Images {
    async fn ensure(&self, digest: Digest) -> Result<PathBuf, String> {
        Images::ensure(self, digest)
            .await
            .map_err(|error| error.to_string())
    }

    async fn replacement(&self, image: &Image) -> Option<Digest> {
        let error = Images::ensure(self, image.digest).await.err()?;
        self.successor(image, &error)
    }
}
