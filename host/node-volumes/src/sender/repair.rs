//! The leader's side of a repair: makes another copy equal while the task continues.
//!
//! The follower gets the tree at one position, and all later entries. Between them, both compare the hashes
//! of their blocks, and the leader sends those that differ. Such a block can be newer than the entries so
//! far. That does no harm, because the later entries write the same bytes again. The copy is complete when
//! it has the entries up to the time of the last block.
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use tokio::sync::mpsc;
use tracing::info;

use super::{Link, Sender};
use crate::blob::Blob;
use crate::host::blocking;
use crate::lead::Lead;
use crate::limits::{REPAIR_BLOCK_BYTES, REPAIR_ROUNDS_MAX};
use crate::message::{Block, HASH_BYTES, Span, ToFollower, hash_blocks};
use crate::record::{Record, encode, invalid};
use crate::rounds::Rounds;

/// So many records of a tree fit into a message, even with the longest names and targets.
const RECORDS_PER_MESSAGE: usize = 512;

/// The volume at the start of a repair.
struct Base {
    position: u64,
    records: Vec<Record>,
    files: Rounds,
}

pub(super) async fn run(
    link: &mut Link<'_>,
    mut hashes: mpsc::Receiver<Vec<Blob>>,
) -> io::Result<()> {
    let Sender {
        context,
        lead,
        node,
    } = link.sender;
    let _permit = context.repairs.acquire().await;
    let mut base = begin(link).await?;
    let total = base.files.total_bytes;
    let (mut compared, mut traffic) = (0, 0);

    let mut rounds = VecDeque::new();
    loop {
        lead.edit_status(*node, |status| {
            (status.repair, status.problem) = (Some((compared, total)), None);
            status.repair_traffic_bytes = traffic;
        });
        while rounds.len() < REPAIR_ROUNDS_MAX
            && let Some(spans) = base.files.next()
        {
            link.send(&ToFollower::Compare(spans.clone())).await?;
            rounds.push_back(spans);
        }
        let Some(spans) = rounds.pop_front() else {
            break;
        };

        let theirs = next_hashes(link, &mut hashes).await?;
        compared += spans.iter().map(|span| u64::from(span.count)).sum::<u64>();
        traffic += theirs.iter().map(|list| list.len() as u64).sum::<u64>();
        let own = Arc::clone(lead);
        let blocks = blocking(move || differing_blocks(&own, &spans, &theirs)).await?;
        if !blocks.is_empty() {
            traffic += blocks
                .iter()
                .map(|block| block.bytes.len() as u64)
                .sum::<u64>();
            link.send(&ToFollower::Blocks(blocks)).await?;
        }
    }

    finish(link).await?;
    info!(%node, compared_bytes = total, traffic_bytes = traffic, "sent a repair");
    Ok(())
}

/// Sends the tree.
async fn begin(link: &mut Link<'_>) -> io::Result<Base> {
    let (lead, node) = (Arc::clone(&link.sender.lead), link.sender.node);

    // If this future is dropped, the work must not attach the copy afterwards.
    let is_allowed = lead.update(|protocol| protocol.begin_repair(node));
    let base = blocking(move || {
        let changes = lead.changes.read();
        let folder = changes.as_ref().filter(|_| is_allowed);
        let folder =
            folder.ok_or_else(|| io::Error::other("the roles of the copies have changed"))?;
        Ok(Base {
            position: lead.read(|protocol| protocol.end()),
            records: folder.tree.records(),
            files: Rounds::new(&folder.tree),
        })
    });
    let mut base = base.await?;

    for records in std::mem::take(&mut base.records).chunks(RECORDS_PER_MESSAGE) {
        link.send(&ToFollower::Tree(encode(records))).await?;
    }
    let position = base.position;
    link.sent = position;
    link.send(&ToFollower::BeginRepair { position }).await?;
    Ok(base)
}

/// Sends entries until the next hashes arrive.
async fn next_hashes(
    link: &mut Link<'_>,
    hashes: &mut mpsc::Receiver<Vec<Blob>>,
) -> io::Result<Vec<Blob>> {
    loop {
        // A task that writes all the time must not stop the repair, nor the repair the task.
        let (message, end) = tokio::select! {
            biased;
            entries = link.next_entries() => entries?,
            list = hashes.recv() => return list.ok_or_else(|| io::ErrorKind::BrokenPipe.into()),
        };
        link.send_entries(&message, end).await?;
        if let Ok(list) = hashes.try_recv() {
            return Ok(list);
        }
    }
}

async fn finish(link: &mut Link<'_>) -> io::Result<()> {
    // A block can contain a change that has no entry yet. The lock waits for it.
    let lead = Arc::clone(&link.sender.lead);
    let end = blocking(move || {
        let _changes = lead.changes.read();
        lead.check_leading()?;
        Ok(lead.read(|protocol| protocol.end()))
    });
    link.due = end.await?;

    let end = link.due;
    while link.sent < end {
        let (message, end) = link.next_entries().await?;
        link.send_entries(&message, end).await?;
    }
    link.send(&ToFollower::FinishRepair).await
}

fn differing_blocks(lead: &Lead, spans: &[Span], theirs: &[Blob]) -> io::Result<Vec<Block>> {
    if spans.len() != theirs.len() {
        return Err(invalid("the copy has sent the wrong number of hashes"));
    }

    let mut blocks = Vec::new();
    for (span, theirs) in spans.iter().zip(theirs) {
        let bytes = read(lead, *span)?;
        let (own, mut theirs) = (hash_blocks(&bytes), theirs.chunks(HASH_BYTES));
        let differs = own
            .chunks(HASH_BYTES)
            .map(|hash| theirs.next() != Some(hash));
        let differs: Vec<bool> = differs.collect();

        let mut start = 0;
        for run in differs.chunk_by(|one, next| one == next) {
            let end = bytes.len().min(start + run.len() * REPAIR_BLOCK_BYTES);
            if run[0] {
                blocks.push(Block {
                    id: span.id,
                    offset: span.offset + start as u64,
                    bytes: bytes[start..end].into(),
                });
            }
            start = end;
        }
    }
    Ok(blocks)
}

/// Returns no bytes if the task has removed the file.
fn read(lead: &Lead, span: Span) -> io::Result<Vec<u8>> {
    let open = || {
        let changes = lead.changes.read();
        let folder = changes.as_ref();
        let folder =
            folder.ok_or_else(|| io::Error::other("the roles of the copies have changed"))?;
        lead.check_file(folder, span.id)?;

        let path = folder.tree.path(span.id);
        path.map(|path| lead.disk.open_in_folder(&path)).transpose()
    };
    let Some(file) = open()? else {
        return Ok(Vec::new());
    };

    // The other copy keeps what it has in place of missing bytes. That is right only if the task has cut them off.
    let bytes = file.read(span.offset, span.count as usize)?;
    if bytes.len() < span.count as usize {
        open()?;
    }
    Ok(bytes)
}
