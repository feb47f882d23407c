//! Compares the blocks of all copies in sync while the task runs, and repairs those that differ.
//!
//! The content that most copies have is right, even if the leader has another. The leader writes it again as
//! an ordinary entry, so no role changes. Blocks that the task changes meanwhile are skipped.
mod changed;
mod follower;
mod local;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures::future::try_join_all;
use minicloud_core::id::NodeId;
use minicloud_node_transport::{BoxStream, StreamKind, frame};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tracing::warn;

use crate::blob::Blob;
use crate::host::blocking;
use crate::lead::{Lead, Overflow, Tap};
use crate::limits::{FINDINGS_MAX, REPAIR_ANSWER_TIMEOUT, REPAIR_BLOCK_BYTES, VOLUME_ACCESS_WAIT};
use crate::message::{self, Check, Checked, HASH_BYTES, Request, Span, hash_blocks};
use crate::record::invalid;
use crate::rounds::Rounds;
pub(crate) use follower::serve;
use local::Local;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Verified {
    /// The copies that were compared, the leading one first.
    pub nodes: Vec<NodeId>,
    pub compared_bytes: u64,
    pub repaired_blocks: u64,
    /// The blocks that differ, and for which no majority exists.
    pub undecided_blocks: u64,
    pub findings: Vec<Finding>,
}

/// The blocks of one file that differ in the same way.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub path: String,
    /// The offset of the first block.
    pub offset: u64,
    pub blocks: u64,
    /// The copies that were repaired. Empty if no majority exists.
    pub repaired: BTreeSet<NodeId>,
}

struct Verification {
    local: Arc<Local>,
    followers: Vec<BoxStream>,
    /// An index into the nodes of the result.
    trusted: Option<usize>,
    result: Verified,
}

/// A block that differs.
struct Dispute {
    span: Span,
    /// The hash that each copy has, unless it cannot read the block.
    hashes: Vec<Option<Blob>>,
    /// A copy with the right content.
    winner: Option<usize>,
    content: Option<Blob>,
}

pub(crate) async fn run(lead: &Arc<Lead>, trusted: Option<NodeId>) -> io::Result<Verified> {
    let roles = lead.read(|protocol| Arc::clone(protocol.roles()));
    let nodes = Vec::from_iter([roles.leader].into_iter().chain(roles.followers()));
    let own = Arc::clone(lead);
    let (tap, tree, position) = blocking(move || Tap::open(&own, Overflow::TapFails)).await?;
    sync(lead).await?;

    let connecting = nodes[1..].iter().map(|node| connect(lead, *node, position));
    let mut verification = Verification {
        local: Arc::new(Local::new(roles.version, tap)),
        followers: try_join_all(connecting).await?,
        trusted: nodes.iter().position(|node| Some(*node) == trusted),
        result: Verified {
            nodes,
            ..Verified::default()
        },
    };

    for spans in Rounds::new(&tree) {
        verification.compare(spans).await?;
    }
    sync(lead).await?;
    Ok(verification.result)
}

async fn sync(lead: &Lead) -> io::Result<()> {
    if let Some(position) = lead.request_sync() {
        let synced = timeout(VOLUME_ACCESS_WAIT, lead.synced(position)).await;
        synced.map_err(|_| io::Error::other("too few of its copies are reachable"))?;
    }
    Ok(())
}

async fn connect(lead: &Lead, node: NodeId, position: u64) -> io::Result<BoxStream> {
    let mut stream = lead.host.open(node, StreamKind::Copies).await?;
    let request = Request::Verify {
        volume: lead.volume(),
        epoch: lead.epoch(),
        position,
    };
    ask(&mut stream, &request, 0).await?;
    Ok(stream)
}

/// Returns an answer with so many values.
async fn ask(
    stream: &mut BoxStream,
    request: &(impl Serialize + Sync),
    count: usize,
) -> io::Result<Vec<Blob>> {
    let exchange = async {
        frame::write(stream, request).await?;
        message::read::<Checked>(stream).await
    };
    match timeout(REPAIR_ANSWER_TIMEOUT, exchange).await?? {
        Ok(values) if values.len() == count => Ok(values),
        Ok(_) => Err(invalid("a copy has sent an invalid answer")),
        Err(reason) => Err(io::Error::other(format!(
            "a copy cannot be read: {reason:.200}; try again when all are in sync"
        ))),
    }
}

impl Verification {
    async fn compare(&mut self, spans: Vec<Span>) -> io::Result<()> {
        let (local, own_spans) = (Arc::clone(&self.local), spans.clone());
        let own = blocking(move || local.hash(&own_spans));
        let request = (Check::Hash, &spans);
        let others = self.followers.iter_mut();
        let others = try_join_all(others.map(|stream| ask(stream, &request, spans.len())));
        let (own, mut hashes) = tokio::try_join!(own, others)?;
        hashes.insert(0, own);

        for (index, span) in spans.into_iter().enumerate() {
            self.result.compared_bytes += u64::from(span.count);
            let of_span = Vec::from_iter(hashes.iter().map(|copy| &copy[index]));
            let mut disputes = disputes(span, &of_span, self.trusted);
            if disputes.is_empty() {
                continue;
            }

            self.fetch(span, &mut disputes).await?;
            let local = Arc::clone(&self.local);
            let (path, disputes) = blocking(move || local.settle(span.id, disputes)).await?;
            for dispute in disputes {
                self.note(&path, &dispute);
            }
        }
        Ok(())
    }

    /// Gets the content of the blocks from their winners.
    async fn fetch(&mut self, span: Span, disputes: &mut [Dispute]) -> io::Result<()> {
        let mut contents = BTreeMap::new();
        for winner in BTreeSet::from_iter(disputes.iter().filter_map(|dispute| dispute.winner)) {
            let local = Arc::clone(&self.local);
            let content = match winner.checked_sub(1) {
                None => blocking(move || Ok(local.read(span)?.into())).await?,
                Some(index) => {
                    let answer = ask(&mut self.followers[index], &(Check::Read, [span]), 1).await;
                    answer?.remove(0)
                }
            };
            contents.insert(winner, content);
        }

        for dispute in disputes {
            let Some(winner) = dispute.winner else {
                continue;
            };
            let start = (dispute.span.offset - span.offset) as usize;
            let block = contents[&winner].get(start..start + dispute.span.count as usize);
            let is_right = |block: &&[u8]| Some(hash_blocks(block)) == dispute.hashes[winner];
            dispute.content = block.filter(is_right).map(Blob::from);
        }
        Ok(())
    }

    fn note(&mut self, path: &str, dispute: &Dispute) {
        let mut repaired = BTreeSet::new();
        match dispute.winner.filter(|_| dispute.content.is_some()) {
            Some(winner) => {
                let copies = self.result.nodes.iter().zip(&dispute.hashes);
                let wrong = copies.filter(|(_, hash)| **hash != dispute.hashes[winner]);
                repaired.extend(wrong.map(|(node, _)| *node));
                self.result.repaired_blocks += 1;
            }
            None => self.result.undecided_blocks += 1,
        }

        let findings = &mut self.result.findings;
        let is_same = |known: &Finding| known.path == path && known.repaired == repaired;
        if let Some(index) = findings.iter().position(is_same) {
            findings[index].blocks += 1;
        } else if findings.len() < FINDINGS_MAX {
            warn!(
                path,
                offset = dispute.span.offset,
                ?repaired,
                "the copies of a file differ"
            );
            findings.push(Finding {
                path: path.to_owned(),
                offset: dispute.span.offset,
                blocks: 1,
                repaired,
            });
        }
    }
}

/// A copy has no vote on content that it has lost. Any other error says nothing about the content.
fn empty_if_lost(content: io::Result<Vec<u8>>) -> io::Result<Vec<u8>> {
    match content.as_ref().err().and_then(Errno::from_io_error) {
        Some(Errno::IO | Errno::NOENT) => Ok(Vec::new()),
        _ => content,
    }
}

/// Returns the blocks of a span on which the copies do not agree.
fn disputes(span: Span, copies: &[&Blob], trusted: Option<usize>) -> Vec<Dispute> {
    let mut disputes = Vec::new();
    for (index, start) in (0..span.count).step_by(REPAIR_BLOCK_BYTES).enumerate() {
        let range = index * HASH_BYTES..(index + 1) * HASH_BYTES;
        let hashes = Vec::from_iter(copies.iter().map(|list| list.get(range.clone())));
        if hashes
            .iter()
            .all(|hash| hash.is_some() && *hash == hashes[0])
        {
            continue;
        }

        let voters = hashes.iter().flatten().count();
        let votes = |copy: usize| hashes.iter().filter(|hash| **hash == hashes[copy]).count();
        let can_read = |copy: &usize| hashes[*copy].is_some();
        let mut readers = (0..hashes.len()).filter(can_read);
        let majority = readers.find(|copy| 2 * votes(*copy) > voters);

        disputes.push(Dispute {
            span: Span {
                id: span.id,
                offset: span.offset + u64::from(start),
                count: (span.count - start).min(REPAIR_BLOCK_BYTES as u32),
            },
            winner: majority.or(trusted.filter(can_read)),
            hashes: hashes.iter().map(|hash| hash.map(Blob::from)).collect(),
            content: None,
        });
    }
    disputes
}
