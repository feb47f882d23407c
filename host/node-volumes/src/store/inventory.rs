//! The files that a follower must have, each with its least length. This finds files that were deleted or cut short.
//!
//! The journal is applied to the data files in the background, and again after a crash. A data file can therefore
//! have any of the lengths that it has between the stored tree and the end of the journal.
use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;

use crate::disk::{Content, Disk};
use crate::record::{FileId, Record, invalid};
use crate::tree::Tree;

#[derive(Clone, Default)]
pub(super) struct Inventory {
    generation: u64,
    lengths: BTreeMap<Content, u64>,
    /// The changes in the journal that can shorten a file, each with its position.
    cuts: Vec<(u64, Cut)>,
    /// The next check continues after this file.
    last_checked: Option<Content>,
}

#[derive(Clone, Copy)]
enum Cut {
    Length(FileId, u64),
    Removal(FileId),
}

impl Inventory {
    /// The files of the stored tree at a position.
    pub(super) fn of_tree(
        disk: &dyn Disk,
        (generation, position): (u64, u64),
        tree: &Tree,
    ) -> io::Result<Inventory> {
        let data = tree.files().map(|(id, length)| (Content::Data(id), length));
        let mut lengths = BTreeMap::from_iter(data);

        let list = Content::Tree(position);
        lengths.insert(list, disk.length(list.of(generation))?.unwrap_or(0));
        Ok(Inventory {
            generation,
            lengths,
            ..Inventory::default()
        })
    }

    /// Applies a record of the journal to the tree at its end.
    pub(super) fn apply(
        &mut self,
        position: u64,
        record: &Record,
        head: &mut Tree,
    ) -> io::Result<()> {
        let unlinked = match record {
            Record::Remove { at } | Record::Rename { to: at, .. } => head.at(at),
            _ => None,
        };
        head.apply(record)?;

        if let Record::SetLength { id, length } = record {
            self.cut(position, Cut::Length(*id, *length));
        }
        if let Some(id) = unlinked.filter(|id| head.node(*id).is_none()) {
            self.cut(position, Cut::Removal(id));
        }
        Ok(())
    }

    /// Expects so many bytes in the segment of the journal that starts after a position.
    pub(super) fn add_segment(&mut self, (first, bytes): (u64, u64)) {
        self.lengths.insert(Content::Journal(first), bytes);
    }

    /// Switches to a newer stored tree, and keeps what the rest of the journal says.
    pub(super) fn advance(&mut self, checkpoint: u64, newer: Inventory) {
        let old = std::mem::replace(self, newer);
        self.last_checked = old.last_checked;

        let segments = Content::Journal(checkpoint)..=Content::Journal(u64::MAX);
        self.lengths.extend(old.lengths.range(segments));
        for (position, cut) in old.cuts {
            if position > checkpoint {
                self.cut(position, cut);
            }
        }
    }

    /// Checks the next files, and starts again after the last one.
    pub(super) fn check(&mut self, disk: &dyn Disk, count: usize) -> io::Result<()> {
        let start = self.last_checked.map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.lengths.range((start, Bound::Unbounded));

        for (file, least) in next
            .chain(&self.lengths)
            .take(count.min(self.lengths.len()))
        {
            if disk.length(file.of(self.generation))? < Some(*least) {
                return Err(invalid("a file of the copy is missing or too short"));
            }
            self.last_checked = Some(*file);
        }
        Ok(())
    }

    fn cut(&mut self, position: u64, cut: Cut) {
        self.cuts.push((position, cut));
        match cut {
            Cut::Removal(id) => _ = self.lengths.remove(&Content::Data(id)),
            Cut::Length(id, length) => {
                if let Some(least) = self.lengths.get_mut(&Content::Data(id)) {
                    *least = length.min(*least);
                }
            }
        }
    }
}
