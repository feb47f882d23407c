//! Applies the full segments of a journal to the data files, and stores the tree at their end.
//!
//! This runs beside the session with the leader, so that it does not delay an `fsync`.
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;

use super::data_files::DataFiles;
use super::inventory::Inventory;
use super::journal::{Journal, checksum};
use super::{Files, Store};
use crate::blob::Blob;
use crate::disk::{Content, Disk};
use crate::record::{decode, encode, invalid};
use crate::tree::Tree;

/// The maximum number of segments in one round, so that a waiting session soon continues.
const SEGMENTS_PER_ROUND: usize = 2;

/// Work beside the session. Nothing but appending may happen to the store meanwhile.
pub(crate) struct Applying {
    disk: Arc<dyn Disk>,
    files: Files,
    journal: Journal,
    inventory: Inventory,
    until: u64,
}

impl Store {
    pub(crate) fn segment_count(&mut self) -> io::Result<usize> {
        Ok(self.load()?.journal.segments().len())
    }

    /// Notes that all copies in sync have the entries up to a position.
    pub(crate) fn commit(&mut self, position: u64) -> io::Result<()> {
        let loaded = self.load()?;
        loaded.committed = loaded.committed.max(position.min(loaded.journal.end()));
        Ok(())
    }

    /// Returns `None` unless a full segment is committed.
    pub(crate) fn begin_applying(&mut self) -> io::Result<Option<Applying>> {
        let mut files = self.complete_files()?;
        let loaded = self.load()?;
        let ends = loaded
            .journal
            .segments()
            .iter()
            .skip(1)
            .take(SEGMENTS_PER_ROUND);
        let Some(&until) = ends.take_while(|end| **end <= loaded.committed).last() else {
            return Ok(None);
        };

        let (journal, epoch) = (loaded.journal.reader(), loaded.state.epoch);
        let inventory = loaded.inventory.clone();
        files.applied = files.applied.max(until);
        self.write_state(epoch, Some(files))?;
        Ok(Some(Applying {
            disk: self.disk.clone(),
            files,
            journal,
            inventory,
            until,
        }))
    }

    /// Switches to the tree at a position. Returns the files that are then unused.
    fn finish_applying(
        &mut self,
        checkpoint: u64,
        inventory: Inventory,
    ) -> io::Result<Vec<Content>> {
        let files = self.complete_files()?;
        let epoch = self.load()?.state.epoch;
        self.write_state(
            epoch,
            Some(Files {
                checkpoint,
                ..files
            }),
        )?;

        let loaded = self.load()?;
        loaded.inventory.advance(checkpoint, inventory);
        let journal = &mut loaded.journal;
        let mut unused = vec![Content::Tree(files.checkpoint)];
        let applied = journal
            .segments()
            .iter()
            .filter(|first| **first < checkpoint);
        unused.extend(applied.map(|first| Content::Journal(*first)));
        journal.forget(checkpoint);
        Ok(unused)
    }
}

impl Applying {
    /// Locks the store only for the results. Even a removal is slow if the file system discards its blocks.
    pub(crate) fn run(mut self, store: &Mutex<Store>) -> io::Result<()> {
        let applied = self.apply();
        let finish = |store: &mut Store| store.finish_applying(self.until, applied?);
        let unused = store.lock().attempt(finish)?;

        let remove = |content: Content| self.disk.remove(content.of(self.files.generation));
        let removed = unused.into_iter().try_for_each(remove);
        store.lock().attempt(|_| removed)
    }

    /// Returns the files of the new tree.
    fn apply(&mut self) -> io::Result<Inventory> {
        // A write would fill what a file has lost with zeros.
        let disk = &*self.disk;
        self.inventory.check(disk, usize::MAX)?;

        let mut tree = read_tree(disk, self.files)?;
        let mut data = DataFiles::new(&self.disk, self.files.generation);
        for entry in self.journal.read(disk, self.until)? {
            for record in decode(&entry)? {
                tree.apply(&record)?;
                data.apply(&record)?;
            }
        }

        // After a crash, the journal creates these files again, and removes them again.
        data.remove_others(&tree)?;
        data.sync(&tree)?;
        write_tree(disk, self.files.generation, self.until, &tree)?;
        Inventory::of_tree(disk, (self.files.generation, self.until), &tree)
    }
}

/// Gives the data files the content that they have in `tree`, which is the tree after `entries`.
pub(super) fn complete_data(
    disk: &Arc<dyn Disk>,
    files: Files,
    entries: &[Blob],
    tree: &Tree,
) -> io::Result<()> {
    let mut data = DataFiles::new(disk, files.generation);
    for entry in entries {
        for record in decode(entry)? {
            data.apply(&record)?;
        }
    }

    if !files.is_complete {
        for (id, length) in tree.files() {
            data.file(id)?.set_length(length)?;
        }
    }
    data.sync(tree)
}

/// Reads the journal, and returns it with the tree at its end.
pub(super) fn read_head(disk: &dyn Disk, files: Files) -> io::Result<(Tree, Journal, Inventory)> {
    let (mut tree, start) = (
        read_tree(disk, files)?,
        (files.generation, files.checkpoint),
    );
    let mut inventory = Inventory::of_tree(disk, start, &tree)?;
    let (journal, entries) = Journal::open(disk, start, |segment| inventory.add_segment(segment))?;
    if journal.end() < files.applied {
        return Err(invalid("the end of the journal is missing"));
    }

    for (position, entry) in (files.checkpoint + 1..).zip(entries) {
        for record in decode(&entry)? {
            inventory.apply(position, &record, &mut tree)?;
        }
    }
    Ok((tree, journal, inventory))
}

pub(super) fn read_tree(disk: &dyn Disk, files: Files) -> io::Result<Tree> {
    let file = disk.open(Content::Tree(files.checkpoint).of(files.generation))?;
    let bytes = file.read_all()?;
    let (_, records) = bytes
        .split_first_chunk()
        .filter(|(stored, records)| **stored == checksum(files.checkpoint, &[], records))
        .ok_or_else(|| invalid("the list of files is damaged"))?;

    let mut tree = Tree::default();
    for record in decode(records)? {
        tree.apply(&record)?;
    }
    Ok(tree)
}

pub(super) fn write_tree(
    disk: &dyn Disk,
    generation: u64,
    position: u64,
    tree: &Tree,
) -> io::Result<()> {
    let records = encode(&tree.records());
    let file = disk.open(Content::Tree(position).of(generation))?;
    file.set_length(0)?;
    file.write(0, &[&checksum(position, &[], &records), &*records].concat())?;
    file.sync()?;
    disk.sync_names()
}
