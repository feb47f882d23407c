//! The follower's side of a repair. `crate::sender::repair` explains the method.
//!
//! The copy is incomplete from the first change to its data until the end. Files that have the same path as
//! before keep their data, so that only their differences are sent.
use std::io;
use std::sync::Arc;

use super::data_files::DataFiles;
use super::segments::write_tree;
use super::{Files, Store, check_space, grow_within};
use crate::blob::Blob;
use crate::disk::{Content, Disk};
use crate::limits::{REPAIR_ROUND_BYTES, REPAIR_ROUND_FILES};
use crate::message::{Block, Span, hash_blocks};
use crate::record::{Record, decode, invalid};
use crate::tree::Tree;

pub(crate) struct Repair {
    disk: Arc<dyn Disk>,
    epoch: u64,
    generation: u64,
    position: u64,
    /// The tree at the start. Blocks must be inside its files.
    base: Tree,
    tree: Tree,
    data: DataFiles,
}

impl Store {
    /// Starts a new generation with the tree that the leader has at a position.
    pub(crate) fn begin_repair(
        &mut self,
        epoch: u64,
        position: u64,
        tree: Tree,
    ) -> io::Result<Repair> {
        let disk = self.disk.clone();
        check_space(&*disk)?;
        self.remove_unused()?;
        if let Some(files) = self.load()?.state.files.filter(|files| files.is_complete) {
            // If this fails, the leader only has more to send.
            self.apply_journal(files).ok();
        }

        let loaded = self.load()?;
        let old = loaded.state.files.map(|files| files.generation);
        let generation = old.map_or(1, |old| old + 1);

        // A file that cannot be kept is sent in full.
        let new = |id| Content::Data(id).of(generation);
        if let Some(old) = old {
            for (id, kept) in tree.match_files(&loaded.head) {
                disk.link(Content::Data(kept).of(old), new(id)).ok();
            }
        } else if disk.has_folder()?
            && let Ok((folder, _)) = disk.scan()
        {
            for (id, kept) in tree.match_files(&folder) {
                let path = folder.path(kept).unwrap_or_default();
                disk.link_from_folder(&path, new(id)).ok();
            }
        }

        write_tree(&*disk, generation, position, &tree)?;
        self.set_files(epoch, Files::at(generation, position))?;
        disk.remove_folder()?;

        let mut data = DataFiles::new(&disk, generation);
        for (id, length) in tree.files() {
            data.file(id)?.set_length(length)?;
        }
        Ok(Repair {
            disk,
            epoch,
            generation,
            position,
            base: tree.clone(),
            tree,
            data,
        })
    }

    /// Makes the repaired copy durable, and returns its position.
    pub(crate) fn finish_repair(&mut self, mut repair: Repair) -> io::Result<u64> {
        let files = Files {
            is_complete: true,
            ..Files::at(repair.generation, repair.position)
        };
        for (id, _) in repair.tree.files() {
            repair.data.check(id, &repair.tree)?;
        }
        repair.data.remove_others(&repair.tree)?;
        repair.data.sync(&repair.tree)?;
        write_tree(
            &*self.disk,
            files.generation,
            files.checkpoint,
            &repair.tree,
        )?;

        self.set_files(repair.epoch, files)?;
        self.has_followed = true;
        Ok(repair.position)
    }

    fn set_files(&mut self, epoch: u64, files: Files) -> io::Result<()> {
        self.write_state(epoch, Some(files))?;
        self.loaded = None;
        self.remove_unused()
    }
}

impl Repair {
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// Applies entries without the journal. `after` is the position before them.
    pub(crate) fn apply(
        &mut self,
        after: u64,
        entries: &[Blob],
        limit_bytes: u64,
    ) -> io::Result<()> {
        if after != self.position {
            return Err(invalid("the changes do not continue the repair"));
        }

        for entry in entries {
            self.count(entry.len())?;
            for record in decode(entry)? {
                if let Record::Write { id, .. } | Record::SetLength { id, .. } = record {
                    self.data.check(id, &self.tree)?;
                }
                grow_within(&mut self.tree, limit_bytes, |tree| tree.apply(&record))?;
                self.data.apply(&record)?;
            }
            self.position = self.position.saturating_add(1);
        }
        Ok(())
    }

    /// Returns the hashes of the blocks of each span.
    pub(crate) fn hash(&mut self, spans: &[Span]) -> io::Result<Vec<Blob>> {
        let total: u64 = spans.iter().map(|span| u64::from(span.count)).sum();
        if spans.len() > REPAIR_ROUND_FILES || total > REPAIR_ROUND_BYTES {
            return Err(invalid("the leader compares too much at once"));
        }

        let mut hashes = Vec::new();
        for span in spans {
            self.check_inside(*span)?;
            self.data.check(span.id, &self.tree)?;
            let file = self.data.file(span.id)?;
            hashes.push(hash_blocks(&file.read(span.offset, span.count as usize)?));
        }
        Ok(hashes)
    }

    pub(crate) fn write(&mut self, blocks: &[Block]) -> io::Result<()> {
        for Block { id, offset, bytes } in blocks {
            let (id, offset, count) = (*id, *offset, bytes.len() as u32);
            self.check_inside(Span { id, offset, count })?;
            self.count(bytes.len())?;
            self.data.check(id, &self.tree)?;
            self.data.file(id)?.write(offset, bytes)?;
        }
        Ok(())
    }

    fn check_inside(&self, span: Span) -> io::Result<()> {
        let end = span.offset.saturating_add(span.count.into());
        match self.base.node(span.id) {
            Some(node) if span.count > 0 && end <= node.length => Ok(()),
            _ => Err(invalid("a block is outside of its file")),
        }
    }

    /// Counts bytes that are about to be written.
    fn count(&mut self, bytes: usize) -> io::Result<()> {
        check_space(&*self.disk)?;
        self.data.count(bytes as u64, &self.tree)
    }
}

impl Files {
    /// An incomplete generation without a journal.
    fn at(generation: u64, position: u64) -> Files {
        Files {
            generation,
            checkpoint: position,
            applied: position,
            is_complete: false,
        }
    }
}
