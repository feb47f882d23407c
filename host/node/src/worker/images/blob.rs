//! Sends components between nodes, over streams of kind `Blob`: a request, an answer, and then the
//! bytes.
use std::io;
use std::path::Path;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::spec::Digest;
use minicloud_core::state::Role;
use minicloud_node_registry::limits::IMAGE_BYTES_MAX;
use minicloud_node_transport::frame;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use tokio_util::io::StreamReader;
use tracing::debug;

use super::store::{ReceiveError, Store};
use super::{ImageError, Images, Patch};
use crate::limits::{
    IMAGE_READ_TIMEOUT, IMAGE_REPLICATION_TIMEOUT, IMAGE_SEND_WAIT_MAX, IMAGE_WRITE_TIMEOUT,
};

/// The number of bytes that are read and sent at a time.
const SEND_CHUNK_BYTES: usize = 128 << 10;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum BlobRequest {
    /// The answer is `Sending` followed by the bytes, `Absent`, or `Refused` if the node is busy.
    Get { digest: Digest },
    /// The answer is `Stored` if the node has the component. Otherwise it is `Send` or `SendPatch`, and `Stored`
    /// after the bytes, or `Refused` if its disk fails. Only managers may send this.
    Put {
        digest: Digest,
        size_bytes: u64,
        /// The sender has a patch for this component.
        #[serde(default)]
        base: Option<Digest>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum BlobAnswer {
    Sending { size_bytes: u64 },
    Absent,
    Send,
    SendPatch,
    Stored,
    Refused(String),
}

/// Fetches a component into the store. Returns `None` if the peer does not have it.
pub(super) async fn get(
    stream: &mut BoxStream,
    store: &Store,
    digest: Digest,
) -> Result<Option<std::path::PathBuf>, ReceiveError> {
    match request(stream, digest)
        .await
        .map_err(ReceiveError::Source)?
    {
        Some(size_bytes) => receive(stream, store, digest, size_bytes).await.map(Some),
        None => Ok(None),
    }
}

/// Requests a component. Returns its size, or `None` if the peer does not have it.
pub(super) async fn request(stream: &mut BoxStream, digest: Digest) -> io::Result<Option<u64>> {
    frame::write(stream, &BlobRequest::Get { digest }).await?;
    stream.shutdown().await?;

    match answer(stream).await? {
        BlobAnswer::Sending { size_bytes } => Ok(Some(size_bytes)),
        BlobAnswer::Absent => Ok(None),
        BlobAnswer::Refused(reason) => Err(io::Error::new(io::ErrorKind::ResourceBusy, reason)),
        other => Err(unexpected(other)),
    }
}

/// Sends a component to a peer. Returns when the peer has stored it on disk.
pub(super) async fn put(
    stream: &mut BoxStream,
    digest: Digest,
    component: &[u8],
    patch: Option<&Patch>,
) -> io::Result<()> {
    let request = BlobRequest::Put {
        digest,
        size_bytes: component.len() as u64,
        base: patch.map(|patch| patch.base),
    };
    frame::write(stream, &request).await?;

    let bytes = match (answer(stream).await?, patch) {
        (BlobAnswer::Stored, _) => return Ok(()),
        (BlobAnswer::Send, _) => component,
        (BlobAnswer::SendPatch, Some(patch)) => &patch.bytes,
        (other, _) => return Err(unexpected(other)),
    };
    if let Err(error) = send_bytes(stream, bytes).await {
        // A peer that cannot store them stops reading, and says why.
        if error.kind() != io::ErrorKind::TimedOut
            && let Ok(refused @ BlobAnswer::Refused(_)) = answer(stream).await
        {
            return Err(unexpected(refused));
        }
        return Err(error);
    }

    // On a slow network, the last megabyte is still on its way.
    match timeout(IMAGE_REPLICATION_TIMEOUT, frame::expect(stream)).await?? {
        BlobAnswer::Stored => Ok(()),
        other => Err(unexpected(other)),
    }
}

async fn send_bytes(stream: &mut BoxStream, bytes: &[u8]) -> io::Result<()> {
    for chunk in bytes.chunks(SEND_CHUNK_BYTES) {
        timeout(IMAGE_REPLICATION_TIMEOUT, stream.write_all(chunk)).await??;
    }
    stream.shutdown().await
}

async fn answer(stream: &mut BoxStream) -> io::Result<BlobAnswer> {
    timeout(IMAGE_READ_TIMEOUT, frame::expect(stream))
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

fn unexpected(answer: BlobAnswer) -> io::Error {
    match answer {
        BlobAnswer::Refused(reason) => io::Error::other(reason),
        other => io::Error::new(
            io::ErrorKind::InvalidData,
            format!("unexpected answer {other:?}"),
        ),
    }
}

/// Receives the bytes of a component. Fails if the peer sends nothing for too long.
async fn receive(
    stream: &mut BoxStream,
    store: &Store,
    digest: Digest,
    size_bytes: u64,
) -> Result<std::path::PathBuf, ReceiveError> {
    if size_bytes > IMAGE_BYTES_MAX {
        return Err(ReceiveError::Source(io::Error::new(
            io::ErrorKind::InvalidData,
            format!(
                "the component has {size_bytes} bytes, but at most {IMAGE_BYTES_MAX} are allowed"
            ),
        )));
    }

    let chunks = tokio_util::io::ReaderStream::with_capacity(stream, 256 << 10);
    let chunks = tokio_stream::StreamExt::timeout(chunks, IMAGE_READ_TIMEOUT);
    let chunks = futures::StreamExt::map(chunks, |chunk| {
        chunk.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    });
    let mut source = StreamReader::new(Box::pin(chunks));
    store.receive(digest, size_bytes, &mut source).await
}

/// Sends a component. Fails if the peer reads nothing for too long.
async fn send_file(stream: &mut BoxStream, path: &Path) -> io::Result<()> {
    let mut file = tokio::fs::File::open(path).await?;
    let size_bytes = file.metadata().await?.len();
    let header = BlobAnswer::Sending { size_bytes };
    timeout(IMAGE_WRITE_TIMEOUT, frame::write(stream, &header)).await??;

    let mut chunk = Vec::with_capacity(SEND_CHUNK_BYTES);
    while file.read_buf(&mut chunk).await? > 0 {
        timeout(IMAGE_WRITE_TIMEOUT, stream.write_all(&chunk)).await??;
        chunk.clear();
    }
    Ok(())
}

/// Serves streams of kind `Blob`.
pub struct BlobService(pub Images);

#[async_trait]
impl StreamService for BlobService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.answer(peer, &mut stream).await {
            debug!(node = %peer.node, %error, "blob stream ended");
            stream.reset();
        }
    }
}

impl BlobService {
    async fn answer(&self, peer: Peer, stream: &mut BoxStream) -> io::Result<()> {
        let request = timeout(IMAGE_READ_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;
        match request {
            BlobRequest::Get { digest } => self.send(peer, stream, digest).await,
            BlobRequest::Put {
                digest,
                size_bytes,
                base,
            } if peer.role == Role::Manager => self.take(stream, digest, size_bytes, base).await,
            BlobRequest::Put { .. } => {
                let refused = BlobAnswer::Refused("only managers can send components".into());
                frame::write(stream, &refused).await
            }
        }?;
        stream.shutdown().await
    }

    async fn send(&self, peer: Peer, stream: &mut BoxStream, digest: Digest) -> io::Result<()> {
        let Some(path) = self.0.local(digest).await? else {
            return frame::write(stream, &BlobAnswer::Absent).await;
        };

        // Managers are few, and a user may be waiting for them.
        if peer.role == Role::Manager {
            return send_file(stream, &path).await;
        }

        // A few transfers end sooner than many, and their receivers can then serve others.
        match timeout(IMAGE_SEND_WAIT_MAX, self.0.shared.sends.acquire()).await {
            Ok(_permit) => send_file(stream, &path).await,
            Err(_) => {
                let reason = "the node is busy sending components; try again later";
                frame::write(stream, &BlobAnswer::Refused(reason.into())).await
            }
        }
    }

    async fn take(
        &self,
        stream: &mut BoxStream,
        digest: Digest,
        size_bytes: u64,
        base: Option<Digest>,
    ) -> io::Result<()> {
        if self.0.local(digest).await?.is_some() {
            return frame::write(stream, &BlobAnswer::Stored).await;
        }

        let stored = match base {
            Some(base) if self.0.local(base).await?.is_some() => {
                frame::write(stream, &BlobAnswer::SendPatch).await?;
                let component = self.receive_patch(stream, digest, base).await?;
                self.0.shared.store.write(digest, &component).await
            }
            _ => {
                frame::write(stream, &BlobAnswer::Send).await?;
                match receive(stream, &self.0.shared.store, digest, size_bytes).await {
                    Ok(path) => Ok(path),
                    Err(ReceiveError::Disk(error)) => Err(error),
                    Err(ReceiveError::Source(error)) => return Err(error),
                }
            }
        };

        let answer = match stored {
            Ok(_) => BlobAnswer::Stored,
            Err(error) => BlobAnswer::Refused(ImageError::Store(error).to_string()),
        };
        frame::write(stream, &answer).await
    }

    async fn receive_patch(
        &self,
        stream: &mut BoxStream,
        digest: Digest,
        base: Digest,
    ) -> io::Result<Bytes> {
        let (mut source, mut bytes) = (stream.take(IMAGE_BYTES_MAX), Vec::new());
        while timeout(IMAGE_READ_TIMEOUT, source.read_buf(&mut bytes)).await?? > 0 {}

        let bytes = bytes.into();
        let component = self.0.patched(&Patch { base, bytes }, digest).await?;
        Ok(component.ok_or(io::ErrorKind::InvalidData)?)
    }
}
