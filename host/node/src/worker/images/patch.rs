//! Makes a component from one that this node has, and a patch. `minicloud_client::image::patch` has the format.
use std::io;

use bytes::Bytes;
use minicloud_client::image::patch;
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
    /// Returns `None` if this node lacks the base, or if the result has another digest.
    pub(crate) async fn patched(&self, patch: &Patch, digest: Digest) -> io::Result<Option<Bytes>> {
        let Some(base) = self.local(patch.base).await? else {
            return Ok(None);
        };

        let bytes = patch.bytes.clone();
        let applying = spawn_blocking(move || {
            let component = patch::apply(&std::fs::read(base)?, &bytes, IMAGE_BYTES_MAX as usize);
            let component = component.filter(|component| digest_of(component) == digest);
            Ok(component.map(Bytes::from))
        });
        applying.await.map_err(io::Error::other)?
    }
}
