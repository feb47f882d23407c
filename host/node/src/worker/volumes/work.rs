//! The work that managers request from the node of a volume, over streams of kind `VolumeWork`.
//!
//! A stream has one [`Work`] and then its [`Answer`]. The node gives up when the manager drops the stream.
//! An import sends its archive after the request. An export gets an answer with the length of each piece,
//! which the piece follows, and then one with the length 0.
mod service;

use std::io;

use bytes::Bytes;
use futures::{Stream, stream};
use minicloud_client::types::{BucketAccess, ErrorBody, ExportVolume, ListFiles};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::Volume;
use minicloud_core::time::Timestamp;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{BoxStream, StreamKind, frame};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt;

pub(crate) use service::WorkService;

/// The maximum size of a piece of an export.
const PIECE_BYTES: usize = 256 << 10;

#[derive(Serialize, Deserialize)]
pub(crate) struct Work {
    volume: VolumeId,
    /// That of its roles, if it has any.
    epoch: Option<u64>,
    size_bytes: Option<u64>,
    is_snapshot: bool,
    job: Job,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Job {
    Export(ExportVolume),
    Import {
        path: String,
    },
    List(ListFiles),
    Verify {
        trusted: Option<NodeId>,
    },
    /// Fills another volume of the node with a snapshot.
    CopyTo {
        target: VolumeId,
    },
    /// Fills the volume from a backup.
    Restore {
        bucket: Box<BucketAccess>,
        at: Option<Timestamp>,
    },
    /// Compares the volume with a backup.
    VerifyBackup {
        bucket: Box<BucketAccess>,
    },
    /// Like `CopyTo`, for a volume of a preview.
    CopyToPreview {
        target: VolumeId,
    },
}

pub(crate) type Answer<T> = Result<T, ErrorBody>;

/// The answer to [`Job::Restore`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Downloaded {
    pub(crate) at: Timestamp,
    pub(crate) size_bytes: Option<u64>,
}

impl Work {
    pub(crate) fn new(volume: &Volume, job: Job) -> Work {
        Work {
            volume: volume.id,
            epoch: volume.copy_set.as_ref().map(|set| set.epoch),
            size_bytes: volume.size_bytes,
            is_snapshot: volume.as_snapshot().is_some(),
            job,
        }
    }

    pub(crate) async fn send(&self, peers: &Peers, node: NodeId) -> io::Result<BoxStream> {
        let opened = peers.open(node, StreamKind::VolumeWork).await;
        let mut stream = opened.map_err(io::Error::other)?;
        frame::write(&mut stream, self).await?;
        Ok(stream)
    }
}

/// Returns the next piece of an export. An empty one is its end.
pub(crate) async fn next_piece(stream: &mut BoxStream) -> io::Result<Answer<Bytes>> {
    let length = match frame::expect::<Answer<usize>>(stream).await? {
        Ok(length) if length <= PIECE_BYTES => length,
        Ok(_) => return Err(io::ErrorKind::InvalidData.into()),
        Err(refusal) => return Ok(Err(refusal)),
    };

    let mut piece = vec![0; length];
    stream.read_exact(&mut piece).await?;
    Ok(Ok(piece.into()))
}

/// The remaining pieces of an export.
pub(crate) fn pieces(stream: BoxStream) -> impl Stream<Item = io::Result<Bytes>> + Send + Unpin {
    Box::pin(stream::try_unfold(stream, |mut stream| async move {
        let piece = next_piece(&mut stream).await?;
        let piece = piece.map_err(|refusal| io::Error::other(refusal.error))?;
        Ok((!piece.is_empty()).then_some((piece, stream)))
    }))
}
