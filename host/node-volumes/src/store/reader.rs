//! Reads the files of a follower as they are at the end of its journal, without a change to the store.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use super::Store;
use super::segments::read_tree;
use crate::disk::{Content, Disk};
use crate::message::Span;
use crate::record::{FileId, Kind, Record, decode};

/// Only what later entries change can differ from the volume at the time of its creation.
pub(crate) struct Reader {
    disk: Arc<dyn Disk>,
    generation: u64,
    /// The records of the journal that change the content of each file.
    pending: BTreeMap<FileId, Vec<Record>>,
}

impl Store {
    /// This also checks the tree and the journal against their checksums.
    pub(crate) fn reader(&mut self, epoch: u64, position: u64) -> io::Result<Reader> {
        let (disk, files) = (self.disk.clone(), self.complete_files()?);
        let loaded = self.load()?;
        if loaded.state.epoch != epoch || loaded.journal.end() < position {
            return Err(io::Error::other("it is not in sync"));
        }
        read_tree(&*disk, files)?;

        let mut pending = BTreeMap::<_, Vec<_>>::new();
        for entry in loaded.journal.read(&*disk, loaded.journal.end())? {
            for record in decode(&entry)? {
                if let Record::Create {
                    id,
                    kind: Kind::File,
                    ..
                }
                | Record::Write { id, .. }
                | Record::SetLength { id, .. } = record
                {
                    pending.entry(id).or_default().push(record);
                }
            }
        }
        Ok(Reader {
            disk,
            generation: files.generation,
            pending,
        })
    }
}

impl Reader {
    pub(crate) fn read(&self, span: Span) -> io::Result<Vec<u8>> {
        let file = Content::Data(span.id).of(self.generation);
        let mut content = self.disk.read(file, span.offset, span.count as usize)?;
        let inside = |at: u64| at.saturating_sub(span.offset).min(span.count.into()) as usize;

        for record in self.pending.get(&span.id).into_iter().flatten() {
            match record {
                Record::Write { offset, bytes, .. } => {
                    let end = offset.saturating_add(bytes.len() as u64);
                    let (start, end) = (inside(*offset), inside(end));
                    content.resize(content.len().max(end), 0);
                    if start < end {
                        let skipped = span.offset.saturating_sub(*offset) as usize;
                        content[start..end].copy_from_slice(&bytes[skipped..][..end - start]);
                    }
                }
                Record::SetLength { length, .. } => content.resize(inside(*length), 0),
                _ => content.clear(),
            }
        }
        Ok(content)
    }
}
