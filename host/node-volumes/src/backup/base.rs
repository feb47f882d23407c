//! Uploads the content of all files for a base. A piece that the last base has is copied inside the bucket.
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures::{StreamExt, stream};
use minicloud_backup::continuous::Version;
use parking_lot::Mutex;

use super::{Bucket, Piece};
use crate::host::blocking;
use crate::lead::Tap;
use crate::limits::{PIECE_BYTES, TRANSFERS_MAX};
use crate::message::Span;
use crate::record::Kind;
use crate::tree::{Step, Tree};

/// Smaller files share pieces. A change of one of them can move all that follow.
const OWN_PIECE_BYTES_MIN: u64 = 256 << 10;

pub(super) struct Pieces<'a> {
    pub(super) bucket: &'a Bucket,
    pub(super) tap: &'a Arc<Tap>,
    pub(super) folder: String,
    /// The pieces that the bucket has, each with its folder.
    pub(super) known: Mutex<BTreeMap<String, String>>,
    /// The objects that this node has sent.
    pub(super) stored: Mutex<BTreeMap<String, Version>>,
}

impl Pieces<'_> {
    /// `report` gets the percentage that is done.
    pub(super) async fn upload(&self, tree: &Tree, report: impl Fn(u8)) -> io::Result<Vec<Piece>> {
        let plan = divide(tree);
        let total = plan.len();
        let uploads = stream::iter(plan).map(|spans| self.upload_one(spans));
        let mut uploads = uploads.buffer_unordered(TRANSFERS_MAX).enumerate();

        let mut pieces = Vec::new();
        while let Some((done, piece)) = uploads.next().await {
            pieces.extend(piece?);
            report((done * 100 / total) as u8);
        }
        Ok(pieces)
    }

    /// Returns the objects of these pieces, with their versions if this node has sent them.
    pub(super) fn versions_of(&self, pieces: &[Piece]) -> BTreeMap<String, Option<Version>> {
        let (stored, mut versions) = (self.stored.lock(), BTreeMap::new());
        for piece in pieces {
            let name = format!("{}/{}", self.folder, piece.name);
            let version = stored.get(&name).cloned();
            versions.insert(name, version);
        }
        versions
    }

    async fn upload_one(&self, spans: Vec<Span>) -> io::Result<Option<Piece>> {
        let (tap, bucket) = (Arc::clone(self.tap), self.bucket.clone());
        let Some((piece, content)) = blocking(move || read(&tap, &bucket, spans)).await? else {
            return Ok(None);
        };

        let name = format!("{}/{}", self.folder, piece.name);
        let known = self.known.lock().get(&piece.name).cloned();
        let is_there = match known {
            Some(folder) if folder == self.folder => true,
            Some(folder) => {
                let old = format!("{folder}/{}", piece.name);
                self.bucket.copy(&old, &name).await.is_ok()
            }
            None => false,
        };
        if !is_there {
            let version = self.bucket.put(&name, content).await?;
            self.stored.lock().insert(name, version);
        }

        self.known
            .lock()
            .insert(piece.name.clone(), self.folder.clone());
        Ok(Some(piece))
    }
}

/// The order of the names does not depend on the ids, so equal files give equal pieces in every run.
fn divide(tree: &Tree) -> Vec<Vec<Span>> {
    let (mut pieces, mut seen) = (Vec::new(), BTreeSet::new());
    let (mut shared, mut shared_bytes) = (Vec::new(), 0);

    for step in tree.walk() {
        let Step::Entry { id, node, .. } = step else {
            continue;
        };
        if node.kind != Kind::File || node.length == 0 || !seen.insert(id) {
            continue;
        }

        let span = |offset: u64| {
            let count = PIECE_BYTES.min(node.length - offset) as u32;
            Span { id, offset, count }
        };
        if node.length >= OWN_PIECE_BYTES_MIN {
            let offsets = (0..node.length).step_by(PIECE_BYTES as usize);
            pieces.extend(offsets.map(|offset| vec![span(offset)]));
            continue;
        }

        if shared_bytes + node.length > PIECE_BYTES {
            pieces.push(std::mem::take(&mut shared));
            shared_bytes = 0;
        }
        shared.push(span(0));
        shared_bytes += node.length;
    }

    pieces.extend((!shared.is_empty()).then_some(shared));
    pieces
}

/// Returns `None` if there are only zeros. A span is shorter if the task has truncated or removed its file.
fn read(tap: &Tap, bucket: &Bucket, mut spans: Vec<Span>) -> io::Result<Option<(Piece, Vec<u8>)>> {
    let mut content = Vec::new();
    for span in &mut spans {
        let bytes = match tap.open_file(span.id)? {
            Some(file) => file.read(span.offset, span.count as usize)?,
            None => Vec::new(),
        };
        span.count = bytes.len() as u32;
        content.extend_from_slice(&bytes);
    }

    if content.iter().all(|byte| *byte == 0) {
        return Ok(None);
    }
    let name = bucket.name_of(&content);
    Ok(Some((Piece { name, spans }, content)))
}
