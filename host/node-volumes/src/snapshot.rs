//! Copies a volume as it is at one instant, while its task continues.
//!
//! Each file is copied once, and then gets the entries that follow. The instant is the end of the copying.
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::sync::Arc;

use rustix::io::Errno;
use tokio_util::sync::CancellationToken;

use crate::blob::Blob;
use crate::lead::{Lead, Overflow, Tap};
use crate::limits::PIECE_BYTES;
use crate::record::FileId;
use crate::stage::{Stage, Staged, Stages};

struct Snapshot<'a> {
    tap: Tap,
    stage: Stage,
    /// The files of the first tree whose copying has begun.
    begun: BTreeSet<FileId>,
    /// Files with higher ids are newer than the first tree, so the entries have all their content.
    last_id: FileId,
    cancelled: &'a CancellationToken,
}

/// The result contains only what is below `path`. Also returns the position of the instant in the log. Blocks.
pub(crate) fn take(
    lead: &Arc<Lead>,
    stages: &Stages,
    path: &[Blob],
    spares_disk: bool,
    cancelled: &CancellationToken,
) -> io::Result<(Staged, u64)> {
    let (tap, tree, mut position) = Tap::open(lead, Overflow::TaskWaits)?;
    let mut snapshot = Snapshot {
        tap,
        last_id: tree.last_id(),
        stage: stages.create(tree)?,
        begun: BTreeSet::new(),
        cancelled,
    };

    snapshot.stage.spares_disk = spares_disk;

    // The task can move further files below the path.
    while let missing = snapshot.missing(path)
        && !missing.is_empty()
    {
        for id in missing {
            snapshot.copy_file(id)?;
            // A file without data has no pieces, and the task waits while the tap is full.
            snapshot.apply_until(u64::MAX)?;
        }
        position = snapshot.tap.end()?;
        snapshot.apply_until(position)?;
    }

    let Snapshot { tap, mut stage, .. } = snapshot;
    drop(tap);
    let tree = std::mem::take(&mut stage.tree);
    Ok((stage.finish(&tree.only(path))?, position))
}

impl Snapshot<'_> {
    fn missing(&self, path: &[Blob]) -> Vec<FileId> {
        let tree = self.stage.tree.only(path);
        let ids = tree.files().map(|(id, _)| id);
        ids.filter(|id| *id <= self.last_id && !self.begun.contains(id))
            .collect()
    }

    fn copy_file(&mut self, id: FileId) -> io::Result<()> {
        self.begun.insert(id);
        let Some(source) = self.tap.open_file(id)? else {
            return Ok(());
        };
        let source = source.as_file().ok_or(io::ErrorKind::Unsupported)?;

        // What the task appends is in the entries.
        let (mut offset, length) = (0, source.metadata()?.len());
        while offset < length
            && self.stage.tree.node(id).is_some()
            && let Some(piece) = next_piece(source, offset)?
        {
            let target = self.stage.file(id, piece.end - piece.start)?;
            let target = target.as_file().ok_or(io::ErrorKind::Unsupported)?;
            offset = piece.end;
            copy_piece(source, target, piece)?;
            self.apply_until(u64::MAX)?;
        }
        Ok(())
    }

    fn apply_until(&mut self, position: u64) -> io::Result<()> {
        if self.cancelled.is_cancelled() {
            return Err(io::Error::other("the request was cancelled"));
        }
        for tapped in self.tap.take(position, u64::MAX)? {
            let has_content = |id| id > self.last_id || self.begun.contains(&id);
            self.stage.apply(&tapped.entry, has_content)?;
        }
        Ok(())
    }
}

/// Finds the next data at or after an offset, so that holes stay holes.
fn next_piece(source: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    let find = |from| match rustix::fs::seek(source, from) {
        Err(Errno::NXIO) => Ok(None),
        found => found.map(Some),
    };
    let Some(start) = find(rustix::fs::SeekFrom::Data(offset))? else {
        return Ok(None);
    };
    let end = find(rustix::fs::SeekFrom::Hole(start))?.unwrap_or(start);
    Ok(Some(start..end.clamp(start + 1, start + PIECE_BYTES)))
}

/// This uses `copy_file_range`, which shares the blocks if the file system can.
fn copy_piece(mut source: &File, mut target: &File, piece: Range<u64>) -> io::Result<()> {
    source.seek(SeekFrom::Start(piece.start))?;
    target.seek(SeekFrom::Start(piece.start))?;
    io::copy(&mut source.take(piece.end - piece.start), &mut target).map(drop)
}
