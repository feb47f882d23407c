//! Stores components on disk, in files named `sha256/<hex>`. A file is always complete.
//!
//! A file is trusted after this process has written it, or has read it and checked its digest.
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use minicloud_core::spec::Digest;
use minicloud_node_registry::Hasher;
use parking_lot::Mutex;
use tokio::fs;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;
use tracing::warn;

/// The number of bytes that are hashed and written at a time.
const CHUNK_BYTES: usize = 256 << 10;

/// Why a component was not received.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// The source failed, or sent something else.
    #[error("{0}")]
    Source(io::Error),
    /// This node cannot write the file.
    #[error("{0}")]
    Disk(io::Error),
}

impl From<ReceiveError> for io::Error {
    fn from(error: ReceiveError) -> io::Error {
        match error {
            ReceiveError::Source(error) | ReceiveError::Disk(error) => error,
        }
    }
}

pub(super) struct Store {
    components: PathBuf,
    unfinished: PathBuf,
    next_unfinished: AtomicU64,
    verified: Mutex<BTreeSet<Digest>>,
    /// When a component was last used. Components without an entry were not used since `opened`.
    touched: Mutex<BTreeMap<Digest, Instant>>,
    opened: Instant,
}

impl Store {
    pub(super) fn open(directory: &Path) -> io::Result<Store> {
        let (components, unfinished) = (directory.join("sha256"), directory.join("unfinished"));
        std::fs::create_dir_all(&components)?;
        match std::fs::remove_dir_all(&unfinished) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => std::fs::create_dir(&unfinished)?,
        }

        Ok(Store {
            components,
            unfinished,
            next_unfinished: AtomicU64::new(0),
            verified: Mutex::default(),
            touched: Mutex::default(),
            opened: Instant::now(),
        })
    }

    /// Returns how long a component has not been used, as far as this process knows.
    pub(super) fn untouched(&self, digest: Digest) -> Duration {
        self.touched
            .lock()
            .get(&digest)
            .unwrap_or(&self.opened)
            .elapsed()
    }

    fn path(&self, digest: Digest) -> PathBuf {
        self.components
            .join(digest.to_string().trim_start_matches("sha256:"))
    }

    /// Returns the file of the component if it exists and has the right digest. A damaged file is
    /// removed.
    pub(super) async fn verified(&self, digest: Digest) -> io::Result<Option<PathBuf>> {
        let path = self.path(digest);
        self.touched.lock().insert(digest, Instant::now());

        if self.verified.lock().contains(&digest) && fs::try_exists(&path).await? {
            return Ok(Some(path));
        }

        let bytes = match fs::read(&path).await {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.touched.lock().remove(&digest);
                return Ok(None);
            }
            Err(error) => return Err(error),
        };

        if digest_in_steps(&bytes).await != digest {
            warn!(%digest, "a stored component is damaged and will be fetched again");
            fs::remove_file(&path).await?;
            return Ok(None);
        }

        self.verified.lock().insert(digest);
        Ok(Some(path))
    }

    /// Stores a component. The caller vouches for its digest.
    pub(super) async fn write(&self, digest: Digest, component: &[u8]) -> io::Result<PathBuf> {
        let unfinished = self.new_unfinished();
        let storing = async {
            let mut file = fs::File::create(&unfinished.0).await?;
            file.set_max_buf_size(CHUNK_BYTES);
            file.write_all(component).await?;
            file.flush().await?;
            self.keep(digest, &file, &unfinished).await
        };

        let stored = storing.await;
        unfinished.remove().await;
        stored
    }

    /// Stores `size_bytes` bytes of `source`. Fails if they have another digest.
    pub(super) async fn receive(
        &self,
        digest: Digest,
        size_bytes: u64,
        source: &mut (impl AsyncRead + Unpin),
    ) -> Result<PathBuf, ReceiveError> {
        let unfinished = self.new_unfinished();
        let stored = self
            .receive_into(&unfinished, digest, size_bytes, source)
            .await;
        unfinished.remove().await;
        stored
    }

    fn new_unfinished(&self) -> Unfinished {
        let number = self.next_unfinished.fetch_add(1, Ordering::Relaxed);
        Unfinished(self.unfinished.join(number.to_string()))
    }

    async fn receive_into(
        &self,
        unfinished: &Unfinished,
        digest: Digest,
        size_bytes: u64,
        source: &mut (impl AsyncRead + Unpin),
    ) -> Result<PathBuf, ReceiveError> {
        let mut file = fs::File::create(&unfinished.0)
            .await
            .map_err(ReceiveError::Disk)?;
        let received = copy_hashed(source, &mut file, size_bytes).await?;
        if received != digest {
            return Err(ReceiveError::Source(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("the received bytes have the digest {received}, not {digest}"),
            )));
        }

        self.keep(digest, &file, unfinished)
            .await
            .map_err(ReceiveError::Disk)
    }

    /// Gives a complete file its final name.
    async fn keep(
        &self,
        digest: Digest,
        file: &fs::File,
        unfinished: &Unfinished,
    ) -> io::Result<PathBuf> {
        file.sync_all().await?;
        let path = self.path(digest);
        fs::rename(&unfinished.0, &path).await?;
        fs::File::open(&self.components).await?.sync_all().await?;

        self.verified.lock().insert(digest);
        self.touched.lock().insert(digest, Instant::now());
        Ok(path)
    }

    pub(super) async fn remove(&self, digest: Digest) {
        self.verified.lock().remove(&digest);
        self.touched.lock().remove(&digest);
        let _ = fs::remove_file(self.path(digest)).await;
    }

    /// Returns the digests and sizes of all components.
    pub(super) async fn list(&self) -> io::Result<Vec<(Digest, u64)>> {
        let mut found = Vec::new();
        let mut entries = fs::read_dir(&self.components).await?;
        while let Some(entry) = entries.next_entry().await? {
            let name = entry.file_name();
            if let Ok(digest) = format!("sha256:{}", name.to_string_lossy()).parse() {
                found.push((digest, entry.metadata().await?.len()));
            }
        }
        found.sort();
        Ok(found)
    }
}

/// A large component can need a second, so other work of the node runs in between.
pub(super) async fn digest_in_steps(component: &[u8]) -> Digest {
    let mut hasher = Hasher::default();
    for chunk in component.chunks(CHUNK_BYTES) {
        hasher.update(chunk);
        tokio::task::yield_now().await;
    }
    hasher.finish()
}

async fn copy_hashed(
    source: &mut (impl AsyncRead + Unpin),
    file: &mut fs::File,
    size_bytes: u64,
) -> Result<Digest, ReceiveError> {
    let mut hasher = Hasher::default();
    let mut left = size_bytes;
    let chunk_bytes = CHUNK_BYTES.min(usize::try_from(size_bytes).unwrap_or(CHUNK_BYTES));
    let mut chunk = vec![0; chunk_bytes.max(1)];

    while left > 0 {
        let room = chunk.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        let count = source
            .read(&mut chunk[..room])
            .await
            .map_err(ReceiveError::Source)?;
        if count == 0 {
            return Err(ReceiveError::Source(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                format!("the stream ended {left} bytes too early"),
            )));
        }

        hasher.update(&chunk[..count]);
        file.write_all(&chunk[..count])
            .await
            .map_err(ReceiveError::Disk)?;
        left -= count as u64;
    }
    file.flush().await.map_err(ReceiveError::Disk)?;
    Ok(hasher.finish())
}

/// A temporary file. It is removed when this is dropped, unless it was renamed.
struct Unfinished(PathBuf);

impl Unfinished {
    async fn remove(mut self) {
        let _ = fs::remove_file(std::mem::take(&mut self.0)).await;
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        let path = std::mem::take(&mut self.0);
        if !path.as_os_str().is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn_blocking(move || std::fs::remove_file(path));
        }
    }
}
