//! The entries that a follower has received since its last tree, in files that are called segments.
//!
//! ```text
//! frame = length: u32 | start of its batch: u32 | checksum: 8 bytes | entry
//! ```
//!
//! Each batch is synced before the next one is written, so a crash can tear only the last. An invalid
//! frame before a later batch is therefore damage. The checksum includes the position.
use std::io;

use crate::blob::Blob;
use crate::disk::{Content, Disk, StoreFile};
use crate::record::invalid;

const HEADER_BYTES: usize = 16;
/// Small batches overwrite so many zeros that were written in advance. Their syncs are faster, because the
/// length of the file stays the same.
const PADDING_BYTES: u64 = 256 << 10;

#[derive(Default)]
pub(super) struct Journal {
    generation: u64,
    /// The position before the first entry of each segment.
    segments: Vec<u64>,
    end: u64,
    /// The used and the written length of the last segment.
    used_bytes: u64,
    written_bytes: u64,
    /// The offset and the header of the last frame, if the last segment has one.
    last_frame: Option<(u64, Vec<u8>)>,
}

/// The valid entries of a segment, each with the offset of its end.
type Frames = Vec<(Blob, u64)>;

impl Journal {
    pub(super) fn empty(generation: u64, position: u64) -> Journal {
        Journal {
            generation,
            end: position,
            ..Journal::default()
        }
    }

    /// Reads the entries after a position, removes a torn end, and makes the rest durable. `on_segment` gets the
    /// start and the used length of each segment.
    pub(super) fn open(
        disk: &dyn Disk,
        (generation, after): (u64, u64),
        mut on_segment: impl FnMut((u64, u64)),
    ) -> io::Result<(Journal, Vec<Blob>)> {
        let mut journal = Journal::empty(generation, after);
        for file in disk.list()? {
            match file.content {
                Content::Journal(first) if file.generation == generation && first >= after => {
                    journal.segments.push(first);
                }
                _ => {}
            }
        }
        journal.segments.sort_unstable();

        let (mut entries, mut last_bytes) = (Vec::new(), None);
        for first in journal.segments.clone() {
            if first != journal.end {
                return Err(invalid("a part of the journal is missing"));
            }
            let frames = journal.frames(disk, first)?;
            journal.end += frames.len() as u64;
            journal.used_bytes = frames.last().map_or(0, |(_, end)| *end);
            on_segment((first, journal.used_bytes));
            last_bytes = frames.last().map(|(entry, _)| HEADER_BYTES + entry.len());
            entries.extend(frames.into_iter().map(|(entry, _)| entry));
        }

        if let Some(last) = journal.segments.last() {
            let file = disk.open(journal.file(*last))?;
            file.set_length(journal.used_bytes)?;
            file.sync()?;
            disk.sync_names()?;
            journal.written_bytes = journal.used_bytes;

            if let Some(offset) = last_bytes.map(|bytes| journal.used_bytes - bytes as u64) {
                journal.last_frame = Some((offset, file.read(offset, HEADER_BYTES)?));
            }
        }
        Ok((journal, entries))
    }

    pub(super) fn end(&self) -> u64 {
        self.end
    }

    pub(super) fn segments(&self) -> &[u64] {
        &self.segments
    }

    /// A journal with the same segments, for reading them on another thread.
    pub(super) fn reader(&self) -> Journal {
        Journal {
            segments: self.segments.clone(),
            last_frame: None,
            ..*self
        }
    }

    /// Reads the entries of the segments that start before a position.
    pub(super) fn read(&self, disk: &dyn Disk, until: u64) -> io::Result<Vec<Blob>> {
        let mut entries = Vec::new();
        for first in self.segments.iter().filter(|first| **first < until) {
            let frames = self.frames(disk, *first)?;
            entries.extend(frames.into_iter().map(|(entry, _)| entry));
        }

        let start = self.segments.first().copied().unwrap_or(self.end);
        if start + entries.len() as u64 != until {
            return Err(invalid("a part of the journal is damaged"));
        }
        Ok(entries)
    }

    /// Checks that the last entry is still there. An older file can have the same length, because of its padding.
    pub(super) fn check_end(&self, disk: &dyn Disk) -> io::Result<()> {
        if let (Some(last), Some((offset, header))) = (self.segments.last(), &self.last_frame)
            && disk.read(self.file(*last), *offset, HEADER_BYTES)? != *header
        {
            return Err(invalid("the end of the journal is missing"));
        }
        Ok(())
    }

    /// Returns the start and the used length of the last segment.
    pub(super) fn append(&mut self, disk: &dyn Disk, entries: &[Blob]) -> io::Result<(u64, u64)> {
        let is_new = self.segments.is_empty() || self.used_bytes >= disk.segment_bytes();
        if is_new {
            self.segments.push(self.end);
            (self.used_bytes, self.written_bytes, self.last_frame) = (0, 0, None);
        }

        let frame_bytes = entries.iter().map(|entry| HEADER_BYTES + entry.len());
        let mut batch = Vec::with_capacity(frame_bytes.sum());
        for entry in entries {
            self.end += 1;
            let start = (self.used_bytes as u32).to_le_bytes();
            batch.extend_from_slice(&(entry.len() as u32).to_le_bytes());
            batch.extend_from_slice(&start);
            batch.extend_from_slice(&checksum(self.end, &start, entry));
            batch.extend_from_slice(entry);
        }

        let offset = self.used_bytes;
        if let Some(last) = entries.last() {
            let start = batch.len() - last.len() - HEADER_BYTES;
            self.last_frame = Some((
                offset + start as u64,
                batch[start..][..HEADER_BYTES].to_vec(),
            ));
        }
        self.used_bytes += batch.len() as u64;
        let padding = PADDING_BYTES.min(self.used_bytes);
        if self.used_bytes > self.written_bytes && (batch.len() as u64) < PADDING_BYTES / 4 {
            batch.extend_from_slice(&vec![0; padding as usize]);
        }
        self.written_bytes = self.written_bytes.max(offset + batch.len() as u64);

        let first = self.segments[self.segments.len() - 1];
        let file = disk.open(self.file(first))?;
        file.write(offset, &batch)?;
        file.sync()?;
        if is_new {
            disk.sync_names()?;
        }
        Ok((first, self.used_bytes))
    }

    /// Durably drops the entries after a position. Open the journal again afterwards.
    pub(super) fn cut(&mut self, disk: &dyn Disk, position: u64) -> io::Result<()> {
        while let Some(first) = self.segments.pop() {
            if first >= position {
                disk.remove(self.file(first))?;
                disk.sync_names()?;
                continue;
            }

            let frames = self.frames(disk, first)?;
            let last = frames.get((position - first - 1) as usize);
            let (_, end) = last.ok_or_else(|| invalid("a part of the journal is damaged"))?;
            let file = disk.open(self.file(first))?;
            file.set_length(*end)?;
            return file.sync();
        }
        Ok(())
    }

    /// Forgets the segments that start before a position.
    pub(super) fn forget(&mut self, position: u64) {
        self.segments.retain(|first| *first >= position);
    }

    fn file(&self, first: u64) -> StoreFile {
        Content::Journal(first).of(self.generation)
    }

    fn frames(&self, disk: &dyn Disk, first: u64) -> io::Result<Frames> {
        let bytes = Blob::from(disk.open(self.file(first))?.read_all()?);
        let (mut frames, mut rest) = (Frames::new(), &bytes[..]);
        let (mut position, mut torn_at) = (first, None);

        while let Some((header, after)) = rest.split_first_chunk::<HEADER_BYTES>()
            && let ([length, start], stored) = numbers(header)
            && let Some((entry, after)) = after.split_at_checked(length as usize)
            && length > 0
        {
            position += 1;
            let is_valid = stored == checksum(position, &start.to_le_bytes(), entry);
            let end = bytes.len() - after.len();
            match torn_at {
                None if is_valid => frames.push((bytes.part(end - entry.len()..end), end as u64)),
                None => torn_at = Some(bytes.len() - rest.len()),
                Some(offset) if is_valid && start as usize > offset => {
                    return Err(invalid("an entry of the journal is damaged"));
                }
                Some(_) => {}
            }
            rest = after;
        }
        Ok(frames)
    }
}

fn numbers(header: &[u8; HEADER_BYTES]) -> ([u32; 2], &[u8]) {
    let number = |at: usize| u32::from_le_bytes(std::array::from_fn(|byte| header[at + byte]));
    ([number(0), number(4)], &header[8..])
}

pub(super) fn checksum(position: u64, prefix: &[u8], content: &[u8]) -> [u8; 8] {
    let mut hasher = blake3::Hasher::new();
    hasher.update(blake3::hash(content).as_bytes());
    hasher.update(&position.to_le_bytes()).update(prefix);

    let mut checksum = [0; 8];
    hasher.finalize_xof().fill(&mut checksum);
    checksum
}
