//! Divides the files of a tree into rounds, each of which two copies compare with one message.
use std::collections::VecDeque;

use crate::limits::{REPAIR_BLOCK_BYTES, REPAIR_ROUND_BYTES, REPAIR_ROUND_FILES};
use crate::message::Span;
use crate::record::FileId;
use crate::tree::Tree;

/// The spans are in the order of their ids and offsets, and each starts at a block.
pub(crate) struct Rounds {
    pub total_bytes: u64,
    /// What remains: each id with an offset and the length of its file.
    files: VecDeque<(FileId, u64, u64)>,
}

impl Rounds {
    pub(crate) fn new(tree: &Tree) -> Rounds {
        let files = tree.files().filter(|(_, length)| *length > 0);
        Rounds {
            total_bytes: tree
                .files()
                .map(|(_, length)| length)
                .fold(0, u64::saturating_add),
            files: files.map(|(id, length)| (id, 0, length)).collect(),
        }
    }
}

impl Iterator for Rounds {
    type Item = Vec<Span>;

    fn next(&mut self) -> Option<Vec<Span>> {
        let (mut spans, mut room) = (Vec::new(), REPAIR_ROUND_BYTES);
        while spans.len() < REPAIR_ROUND_FILES
            && room > 0
            && let Some((id, offset, length)) = self.files.pop_front()
        {
            let count = room.min(length - offset);
            if offset + count < length {
                self.files.push_front((id, offset + count, length));
            }

            room -= count.next_multiple_of(REPAIR_BLOCK_BYTES as u64);
            let count = count as u32;
            spans.push(Span { id, offset, count });
        }
        (!spans.is_empty()).then_some(spans)
    }
}
