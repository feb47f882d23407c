//! The messages between the copies of a volume. They are frames on streams of the kind `Copies`.
//!
//! The leader opens a stream to each follower. Every message of the leader gets one answer, in order.
use std::collections::BTreeMap;
use std::io;

use minicloud_client::types::BackupProgress;
use minicloud_core::copies::protocol::CopyState;
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_node_transport::{StreamKind, frame};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncRead;
use tokio::time::timeout;

use crate::blob::Blob;
use crate::host::Host;
use crate::limits::{COPY_MESSAGE_BYTES_MAX, COPY_REQUEST_TIMEOUT, REPAIR_BLOCK_BYTES};
use crate::record::FileId;

/// Each block is compared only with one other, so this is as safe as a much longer hash in a table.
pub(crate) const HASH_BYTES: usize = 12;

/// The first message of a stream.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// The sender leads the volume. The answer is [`ToLeader::Welcome`].
    Follow { volume: VolumeId, epoch: u64 },
    /// The sender is a manager, or has a copy too. The answer is a [`CopyStatus`].
    Status { volume: VolumeId },
    /// The sender leads the volume, and compares it at this position. Each [`Check`] follows an answer.
    Verify {
        volume: VolumeId,
        epoch: u64,
        position: u64,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToFollower {
    /// The follower drops all later entries.
    Resume {
        position: u64,
    },
    /// The entries after the position `after`. All copies in sync have those up to `committed`.
    Entries {
        after: u64,
        entries: Vec<Blob>,
        committed: u64,
    },
    /// Such entries, compressed. See `packing`.
    Packed(Blob),

    /// Some of the records that build the tree of the leader.
    Tree(Blob),
    /// The tree is complete, and belongs to this position.
    BeginRepair {
        position: u64,
    },
    Compare(Vec<Span>),
    Blocks(Vec<Block>),
    FinishRepair,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToLeader {
    /// `process` is the one that grants the leases.
    Welcome {
        copy: CopyState,
        process: u64,
        /// Whether the follower knows [`ToFollower::Packed`], as it does since version 0.5.
        #[serde(default)]
        unpacks: bool,
    },
    /// The follower has the volume at this position on its disk.
    Stored(u64),
    /// The repair has the entries up to this position.
    Received(u64),
    /// For each span, the hashes of its blocks.
    Hashes(Vec<Blob>),
    Done,
    /// The stream ends after this message.
    Refused(String),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Check {
    Hash,
    Read,
}

/// The answer to a [`Check`] of some spans: a value for each. It is empty if the span cannot be read.
pub(crate) type Checked = Result<Vec<Blob>, String>;

/// A part of a file.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Span {
    pub id: FileId,
    pub offset: u64,
    pub count: u32,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Block {
    pub id: FileId,
    pub offset: u64,
    pub bytes: Blob,
}

/// What a node knows about the copies of a volume.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CopyStatus {
    /// Its own copy, when it has last looked.
    pub copy: CopyState,
    /// Why its own copy cannot lead, or cannot be copied.
    pub problem: Option<String>,
    /// Only the leader knows them.
    pub followers: BTreeMap<NodeId, FollowerStatus>,
    pub backup: Option<BackupProgress>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowerStatus {
    /// The size of the changes that the copy has not confirmed. `None` if it is not connected.
    pub behind_bytes: Option<u64>,
    /// The compared and the total bytes of the current repair.
    pub repair: Option<(u64, u64)>,
    /// What the current or the last repair has sent and received.
    pub repair_traffic_bytes: u64,
    /// Why the last connection has ended.
    pub problem: Option<String>,
}

impl FollowerStatus {
    /// How much the current repair has compared.
    pub fn repair_percent(&self) -> Option<u8> {
        let (done, total) = self.repair?;
        let percent = (u128::from(done) * 100).checked_div(total.into());
        Some(percent.unwrap_or(0).min(100) as u8)
    }
}

pub(crate) async fn read<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin),
) -> io::Result<T> {
    let message = frame::read_at_most(stream, COPY_MESSAGE_BYTES_MAX).await?;
    message.ok_or_else(|| io::Error::other("the other node has closed the stream"))
}

pub(crate) async fn ask_status(
    host: &dyn Host,
    node: NodeId,
    volume: VolumeId,
) -> io::Result<CopyStatus> {
    let exchange = async {
        let mut stream = host.open(node, StreamKind::Copies).await?;
        frame::write(&mut stream, &Request::Status { volume }).await?;
        read(&mut stream).await
    };
    timeout(COPY_REQUEST_TIMEOUT, exchange).await?
}

pub(crate) fn hash_blocks(bytes: &[u8]) -> Blob {
    let mut hashes = Vec::new();
    for block in bytes.chunks(REPAIR_BLOCK_BYTES) {
        hashes.extend_from_slice(&blake3::hash(block).as_bytes()[..HASH_BYTES]);
    }
    hashes.into()
}
