//! Makes a component from one that this node has, and a patch. `minicloud_client::image::patch` has the format.
use std::io;

use bytes::Bytes;
use minicloud_client::image::patch;
use minicloud_client::types::BlockSize;
use minicloud_core::spec::Digest;
use minicloud_node_base::env::spawn_blocking;
use minicloud_node_registry::limits::IMAGE_BYTES_MAX;

use super::{Images, digest_of};

#[derive(Clone)]
pub(crate) struct Patch {
    pub base: Digest,
    pub bytes: Bytes,
}

impl Images {
    /// Returns `None` if this node lacks the component.
    pub(crate) async fn signature(
        &self,
        digest: Digest,
        blocks: BlockSize,
    ) -> io::Result<Option<Vec<u8>>> {
        self.with_content(digest, move |base| Some(patch::signature(base, blocks)))
            .await
    }

    /// Returns `None` if this node lacks the base, or if the result has another digest.
    pub(crate) async fn patched(&self, patch: &Patch, digest: Digest) -> io::Result<Option<Bytes>> {
        let bytes = patch.bytes.clone();
        let apply = move |base: &[u8]| {
            let component = patch::apply(base, &bytes, IMAGE_BYTES_MAX as usize)?;
            (digest_of(&component) == digest).then(|| component.into())
        };
        self.with_content(patch.base, apply).await
    }

    /// A small request can need much memory here, so only one runs at a time, even after its caller has left.
    async fn with_content<T: Send + 'static>(
        &self,
        digest: Digest,
        work: impl FnOnce(&[u8]) -> Option<T> + Send + 'static,
    ) -> io::Result<Option<T>> {
        let Some(path) = self.local(digest).await? else {
            return Ok(None);
        };

        let turn = self.shared.patching.clone().lock_owned().await;
        let working = spawn_blocking(move || {
            let _turn = turn;
            Ok(work(&std::fs::read(path)?))
        });
        working.await.map_err(io::Error::other)?
    }
}
