//! The journal in front of the log (`raft-log.journal`). An append costs one page here, and about nine in redb.
//!
//! The file has a fixed size and is filled once, so a sync changes no metadata. It has one batch for each sync:
//!
//! ```text
//! batch  = salt: u64 | length: u32 | checksum: 8 bytes | record*      numbers are little-endian
//! record = index: u64 | length: u32 | bytes                           the index u64::MAX marks the commit hint
//! ```
//!
//! When the file is full, `writer` moves its entries to redb, and begins again with a new random salt. Batches with
//! another salt are leftovers. redb has the salt while it lacks entries, and a node that stops leaves none behind.
//!
//! A batch is written only after the sync of the one before it. So only the last one can be incomplete, and then
//! nobody has heard of it. The first one is empty, and is synced before redb gets the salt.
use std::io;

use aws_lc_rs::digest::{Context, SHA256};
use redb::StorageBackend;

use crate::limits::LOG_JOURNAL_BYTES;

pub(super) const FILE: &str = "raft-log.journal";
/// Takes the place of an index in the record of the commit hint.
pub(super) const HINT: u64 = u64::MAX;
const HEADER_BYTES: usize = 20;
const PAGE: [u8; 4_096] = [0; 4_096];

pub(super) type Records = Vec<(u64, Vec<u8>)>;

/// The file, from its start with one salt.
pub(super) struct Journal {
    file: Box<dyn StorageBackend>,
    pub(super) salt: u64,
    end: usize,
    /// All records so far.
    pub(super) records: Records,
}

impl Journal {
    /// The file must have no entries that redb lacks.
    pub(super) fn begin(file: Box<dyn StorageBackend>, salt: u64) -> io::Result<Journal> {
        if file.len()? != LOG_JOURNAL_BYTES as u64 {
            file.set_len(0)?;
            // Linux writes back as much as one call has put into its cache.
            for offset in (0..LOG_JOURNAL_BYTES as u64).step_by(PAGE.len()) {
                file.write(offset, &PAGE)?;
            }
        }

        let mut journal = Journal {
            file,
            salt,
            end: 0,
            records: Records::new(),
        };
        journal.append(&[])?;
        Ok(journal)
    }

    /// Writes and syncs a batch. Returns `false` if there is no room for it.
    pub(super) fn append(&mut self, records: &[(u64, &[u8])]) -> io::Result<bool> {
        let length: usize = records.iter().map(|(_, bytes)| 12 + bytes.len()).sum();
        if self.end + HEADER_BYTES + length > LOG_JOURNAL_BYTES {
            return Ok(false);
        }

        let mut batch = Vec::with_capacity(HEADER_BYTES + length);
        batch.extend(self.salt.to_le_bytes());
        batch.extend((length as u32).to_le_bytes());
        batch.resize(HEADER_BYTES, 0);
        for (index, bytes) in records {
            batch.extend(index.to_le_bytes());
            batch.extend((bytes.len() as u32).to_le_bytes());
            batch.extend_from_slice(bytes);
        }
        let sum = checksum(self.salt, &batch[HEADER_BYTES..]);
        batch[12..HEADER_BYTES].copy_from_slice(&sum);

        self.file.write(self.end as u64, &batch)?;
        self.file.sync_data()?;
        self.end += batch.len();
        let copies = records
            .iter()
            .map(|(index, bytes)| (*index, bytes.to_vec()));
        self.records.extend(copies);
        Ok(true)
    }
}

/// Returns the records with this salt. Damage is an error of the kind `InvalidData`.
pub(super) fn read(file: &dyn StorageBackend, salt: u64) -> io::Result<Records> {
    let damaged = |reason: &str| io::Error::new(io::ErrorKind::InvalidData, reason);
    if file.len()? != LOG_JOURNAL_BYTES as u64 {
        return Err(damaged("it is missing, or has the wrong size"));
    }
    let mut bytes = vec![0; LOG_JOURNAL_BYTES];
    file.read(0, &mut bytes)?;

    let (mut rest, mut records) = (&bytes[..], Records::new());
    while let Some((mut batch, after)) = batch(rest, salt) {
        while !batch.is_empty() {
            records.push(record(&mut batch).ok_or_else(|| damaged("a record is invalid"))?);
        }
        rest = after;
    }

    if rest.len() == bytes.len() || (1..rest.len()).any(|at| batch(&rest[at..], salt).is_some()) {
        return Err(damaged("entries are missing"));
    }
    Ok(records)
}

/// Returns the records of the batch at the start, and what follows it.
fn batch(bytes: &[u8], salt: u64) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes
        .strip_prefix(&salt.to_le_bytes())?
        .split_first_chunk()?;
    let (sum, rest) = rest.split_first_chunk()?;
    let (records, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    (checksum(salt, records) == *sum).then_some((records, rest))
}

fn record(bytes: &mut &[u8]) -> Option<(u64, Vec<u8>)> {
    let (index, rest) = bytes.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let (record, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    *bytes = rest;
    Some((u64::from_le_bytes(*index), record.to_vec()))
}

/// It covers the salt, because an incomplete batch can put only that in front of a leftover.
fn checksum(salt: u64, records: &[u8]) -> [u8; 8] {
    let mut context = Context::new(&SHA256);
    context.update(&salt.to_le_bytes());
    context.update(records);
    let sum = context.finish();
    *sum.as_ref().first_chunk().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use minicloud_node_base::env::Env;

    use super::*;

    /// Writes three batches over a longer use of the file. Returns the bytes, and where each batch ends.
    fn written(path: &std::path::Path) -> (Vec<u8>, Vec<usize>) {
        let open = || Env::real().disk.open_file(path).unwrap();
        let mut earlier = Journal::begin(open(), 6).unwrap();
        while earlier.append(&[(9, &[9; 40_000])]).unwrap() {}

        let mut journal = Journal::begin(open(), 7).unwrap();
        let mut ends = vec![journal.end];
        for index in 1..=3 {
            assert!(journal.append(&[(index, b"entry"), (HINT, b"")]).unwrap());
            ends.push(journal.end);
        }
        (std::fs::read(path).unwrap(), ends)
    }

    #[test]
    fn only_the_last_batch_may_be_incomplete() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(FILE);
        let (whole, ends) = written(&path);
        let count = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            let file = Env::real().disk.open_file(&path).unwrap();
            read(&*file, 7).map(|records| records.len()).ok()
        };

        assert_eq!(count(&whole), Some(6));
        for at in (0..ends[3]).step_by(7) {
            let mut bytes = whole.clone();
            bytes[at] ^= 1;
            assert_eq!(count(&bytes), (at >= ends[2]).then_some(4), "byte {at}");
        }
        assert_eq!(count(&vec![0; whole.len()]), None);
        assert_eq!(count(&whole[..5_000]), None);
    }
}
