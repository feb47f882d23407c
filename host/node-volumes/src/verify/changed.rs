//! The blocks that a task has changed since a verification began.
use std::collections::{BTreeMap, BTreeSet};
use std::io;

use crate::lead::Tap;
use crate::limits::REPAIR_BLOCK_BYTES;
use crate::message::Span;
use crate::record::{FileId, Record, decode};

const BLOCK_BYTES: u64 = REPAIR_BLOCK_BYTES as u64;

#[derive(Default)]
pub(super) struct Changed {
    /// Each with the number of the block.
    blocks: BTreeSet<(FileId, u64)>,
    /// The lowest length that each file was set to.
    lengths: BTreeMap<FileId, u64>,
}

impl Changed {
    pub(super) fn add_entries(&mut self, tap: &Tap) -> io::Result<()> {
        for tapped in tap.take(u64::MAX, u64::MAX)? {
            for record in decode(&tapped.entry)? {
                self.add(&record);
            }
        }
        Ok(())
    }

    fn add(&mut self, record: &Record) {
        match record {
            Record::Write { id, offset, bytes } => {
                let end = (offset + bytes.len() as u64).div_ceil(BLOCK_BYTES);
                let numbers = offset / BLOCK_BYTES..end;
                self.blocks.extend(numbers.map(|number| (*id, number)));
            }
            Record::SetLength { id, length } => {
                let lowest = self.lengths.entry(*id).or_insert(*length);
                *lowest = *length.min(lowest);
            }
            _ => {}
        }
    }

    pub(super) fn forget_before(&mut self, span: Span) {
        self.blocks = self.blocks.split_off(&(span.id, span.offset / BLOCK_BYTES));
    }

    pub(super) fn contains(&self, block: Span) -> bool {
        let end = block.offset + u64::from(block.count);
        self.blocks
            .contains(&(block.id, block.offset / BLOCK_BYTES))
            || self.lengths.get(&block.id).is_some_and(|low| *low < end)
    }
}
