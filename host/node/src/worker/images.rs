//! The images of a node: components by digest, and their names.
//!
//! Every component is a file whose name is its digest. A file is complete and verified when it
//! appears. If a component is missing, the node fetches it from a peer. If a user uploads one, it
//! is stored on a majority of the managers before the user gets an answer.
//!
//! The agent asks for the components of tasks. The API resolves names and imports components. The executor
//! decides whether a component can run.
mod blob;
mod error;
mod fetch;
mod keeper;
mod names;
mod patch;
mod replicate;
mod resolve;
mod search;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_core::id::NodeId;
use minicloud_core::spec::Digest;
use minicloud_node_base::env::spawn_blocking;
use minicloud_node_registry::limits::IMAGE_BYTES_MAX;
use minicloud_node_transport::BoxStream;
use minicloud_node_transport::peers::PeerError;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::limits::IMAGE_SENDS_MAX;
pub use blob::BlobService;
pub use error::ImageError;
use fetch::Fetch;
pub use keeper::{ImageReconciler, referred};
pub use minicloud_node_registry::digest_of;
pub use names::Named;
use names::Names;
pub(crate) use patch::Patch;
use store::Store;

/// A component that is part of the binary.
#[derive(Clone)]
pub struct BundledImage {
    pub name: &'static str,
    pub defaults: ImageDefaults,
    pub digest: Digest,
    pub size_bytes: u64,
    /// Returns the unpacked bytes.
    pub component: Arc<dyn Fn() -> Vec<u8> + Send + Sync>,
}

/// An image on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredImage {
    /// `None` if the image has no name.
    pub name: Option<String>,
    pub digest: Digest,
    pub size_bytes: u64,
    /// When the image got its name on this node, in milliseconds since the Unix epoch. `None` for
    /// bundled images.
    pub named_at_ms: Option<u64>,
    pub bundled: bool,
}

/// A component that a user uploaded.
#[derive(Clone, Debug)]
pub struct Taken {
    pub image: StoredImage,
    pub path: PathBuf,
    /// Whether the node did not have the component before.
    pub is_new: bool,
}

/// The peers that can provide components. Tests use a fake.
#[async_trait]
pub trait BlobPeers: Send + Sync + 'static {
    /// Returns the managers other than this node.
    fn managers(&self) -> Vec<NodeId>;
    /// Returns the other nodes that may have a component because they run it.
    fn others(&self) -> Vec<NodeId>;
    /// Returns a random number, so that nodes ask different peers at different times.
    fn random(&self) -> u64 {
        0
    }
    /// Opens a stream of kind `Blob`.
    async fn open(&self, node: NodeId) -> Result<BoxStream, PeerError>;
}

/// The images of a node. Cheap to clone. All clones share the same images.
#[derive(Clone)]
pub struct Images {
    shared: Arc<Shared>,
}

struct Shared {
    store: Store,
    names: Names,
    bundled: BTreeMap<&'static str, BundledImage>,
    peers: Arc<dyn BlobPeers>,
    /// The components for which callers wait.
    fetches: Mutex<BTreeMap<Digest, Arc<Fetch>>>,
    /// One permit for each component that this node is sending to a worker.
    sends: Semaphore,
    patching: Arc<tokio::sync::Mutex<()>>,
}

impl Images {
    /// Opens the store in `directory`, and removes incomplete files.
    pub fn open(
        directory: &Path,
        bundled: Vec<BundledImage>,
        peers: Arc<dyn BlobPeers>,
    ) -> io::Result<Images> {
        let mut by_name = BTreeMap::new();
        for image in bundled {
            by_name.insert(image.name, image);
        }
        let store = Store::open(directory)?;
        let names = Names::open(directory)?;

        Ok(Images {
            shared: Arc::new(Shared {
                store,
                names,
                bundled: by_name,
                peers,
                fetches: Mutex::default(),
                sends: Semaphore::new(IMAGE_SENDS_MAX),
                patching: Arc::default(),
            }),
        })
    }

    /// Stores an uploaded component on this node. This does not check whether it can run.
    pub async fn take(&self, component: &[u8]) -> Result<Taken, ImageError> {
        check_component(component)?;
        let digest = store::digest_in_steps(component).await;

        let known = self.shared.store.verified(digest).await?;
        let is_new = known.is_none();
        let path = match known {
            Some(path) => path,
            None => self.shared.store.write(digest, component).await?,
        };

        let name = self.bundled_name(digest);
        let image = StoredImage {
            name: name.map(str::to_owned),
            digest,
            size_bytes: component.len() as u64,
            named_at_ms: None,
            bundled: name.is_some(),
        };
        Ok(Taken {
            image,
            path,
            is_new,
        })
    }

    /// Returns the entry of a name on this node, or `None` for a bundled image.
    pub fn named(&self, reference: &Reference) -> Option<Named> {
        self.shared.names.get(reference)
    }

    /// Gives a component on this node a name. If another component has the name, the name moves to
    /// this one.
    pub fn name(&self, reference: &Reference, named: Named) -> Result<(), ImageError> {
        Ok(self.shared.names.set(reference, named)?)
    }

    /// Removes a name. The component stays while it is used. Afterwards [`Images::prune`] removes
    /// it, or the node does so after some time.
    pub fn remove_name(&self, reference: &Reference) -> Result<Option<Named>, ImageError> {
        Ok(self.shared.names.remove(reference)?)
    }

    /// [`Images::name`], on a thread that may wait for the disk.
    pub(crate) async fn store_name(
        &self,
        reference: &Reference,
        named: Named,
    ) -> Result<(), ImageError> {
        let (images, reference) = (self.clone(), reference.clone());
        let storing = spawn_blocking(move || images.name(&reference, named));
        storing.await.map_err(io::Error::other)?
    }

    /// [`Images::remove_name`], on such a thread.
    pub(crate) async fn discard_name(
        &self,
        reference: &Reference,
    ) -> Result<Option<Named>, ImageError> {
        let (images, reference) = (self.clone(), reference.clone());
        let removing = spawn_blocking(move || images.remove_name(&reference));
        removing.await.map_err(io::Error::other)?
    }

    pub(crate) fn is_bundled(&self, digest: Digest) -> bool {
        self.bundled(digest).is_some()
    }

    pub(crate) fn names_of(&self, digest: Digest) -> Vec<String> {
        let names = self.shared.names.all().into_iter();
        let own = names.filter(|(_, named)| named.digest == digest);
        own.map(|(name, _)| name).collect()
    }

    /// Returns whether a component has a name on this node.
    pub fn has_name(&self, digest: Digest) -> bool {
        self.shared.names.digests().contains(&digest)
    }

    /// Returns the images on this node: first the bundled images by name, then the named ones by
    /// name, and then the others by digest.
    pub async fn list(&self) -> io::Result<Vec<StoredImage>> {
        let mut images: Vec<StoredImage> = self
            .shared
            .bundled
            .values()
            .map(BundledImage::stored)
            .collect();

        let stored: BTreeMap<Digest, u64> = self.shared.store.list().await?.into_iter().collect();
        let size_of = |digest: Digest| match (stored.get(&digest), self.bundled(digest)) {
            (Some(size_bytes), _) => *size_bytes,
            (None, Some(bundled)) => bundled.size_bytes,
            (None, None) => 0,
        };

        for (name, named) in self.shared.names.all() {
            images.push(StoredImage {
                name: Some(name),
                digest: named.digest,
                size_bytes: size_of(named.digest),
                named_at_ms: Some(named.named_at_ms),
                bundled: false,
            });
        }

        let shown: BTreeSet<Digest> = images.iter().map(|image| image.digest).collect();
        for (digest, size_bytes) in stored {
            if !shown.contains(&digest) {
                images.push(StoredImage {
                    name: None,
                    digest,
                    size_bytes,
                    named_at_ms: None,
                    bundled: false,
                });
            }
        }
        Ok(images)
    }

    /// Removes a component from this node, unless it is bundled.
    pub async fn forget(&self, digest: Digest) {
        if self.bundled_name(digest).is_none() {
            self.shared.store.remove(digest).await;
        }
    }

    /// Returns the components that have a name on this node, without the bundled images.
    pub fn named_digests(&self) -> BTreeSet<Digest> {
        self.shared.names.digests()
    }

    /// Returns the names of images on this node, in the format of their file.
    pub fn names_as_json(&self) -> io::Result<Vec<u8>> {
        self.shared.names.to_json()
    }

    fn bundled(&self, digest: Digest) -> Option<&BundledImage> {
        self.shared
            .bundled
            .values()
            .find(|bundled| bundled.digest == digest)
    }

    fn bundled_name(&self, digest: Digest) -> Option<&'static str> {
        self.bundled(digest).map(|bundled| bundled.name)
    }
}

impl BundledImage {
    fn stored(&self) -> StoredImage {
        StoredImage {
            name: Some(self.name.to_owned()),
            digest: self.digest,
            size_bytes: self.size_bytes,
            named_at_ms: None,
            bundled: true,
        }
    }
}

/// Rejects data that cannot be a component, before it is sent to other nodes.
fn check_component(bytes: &[u8]) -> Result<(), ImageError> {
    const MAGIC: &[u8] = b"\0asm";
    const COMPONENT_LAYER: &[u8] = &[1, 0];

    if bytes.len() as u64 > IMAGE_BYTES_MAX {
        return Err(ImageError::Invalid(format!(
            "the component has {} bytes, but at most {IMAGE_BYTES_MAX} are allowed",
            bytes.len()
        )));
    }

    match (bytes.get(..4), bytes.get(6..8)) {
        (Some(MAGIC), Some(COMPONENT_LAYER)) => Ok(()),
        (Some(MAGIC), _) => Err(ImageError::Invalid(
            "this is a core WebAssembly module, not a component: convert it with 'minicloud build'"
                .into(),
        )),
        _ => Err(ImageError::Invalid(
            "this is not a WebAssembly component".into(),
        )),
    }
}

#[cfg(test)]
mod tests;
