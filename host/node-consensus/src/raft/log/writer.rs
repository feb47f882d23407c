//! The only writer of the log. It takes all operations that are waiting, commits them with one
//! fsync, and then answers them in order.
//!
//! Appends go to the `journal`. Any other operation first moves its entries to redb.
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_node_base::disk::room::Room;
use minicloud_node_base::env::Env;
use openraft::storage::IOFlushed;
use redb::{Database, Durability, ReadableDatabase, TableError, WriteTransaction};
use tokio::sync::{mpsc, oneshot};
use tracing::warn;

use super::journal::{self, HINT, Journal, Records};
use super::{COMMITTED, LOG, META, PURGED, VOTE};
use crate::limits::LOG_BATCH_OPS_MAX;
use crate::raft::store::{FORMAT, FORMAT_VERSION};
use crate::raft::{StoreError, TypeConfig};

/// The format of a log whose latest entries are in the journal. A version before 0.5 refuses it.
const FORMAT_WITH_JOURNAL: u64 = 2;
/// The key of the journal's salt in the table of the format.
const SALT: &str = "journal";

type Done = oneshot::Sender<io::Result<()>>;

pub(super) enum Op {
    Append {
        entries: Records,
        flushed: IOFlushed<TypeConfig>,
    },
    Vote {
        record: Vec<u8>,
        done: Done,
    },
    Committed {
        record: Vec<u8>,
    },
    Truncate {
        from: u64,
        done: Done,
    },
    Purge {
        upto: u64,
        record: Vec<u8>,
        done: Done,
    },
}

pub(super) struct Writer {
    pub(super) env: Env,
    pub(super) database: Arc<Database>,
    pub(super) journal_path: PathBuf,
    pub(super) may_use_journal: Arc<AtomicBool>,
    /// Gets the last index that can be read from redb.
    pub(super) stored: Box<dyn Fn(u64) + Send + Sync>,
}

impl Writer {
    /// Runs until the log is dropped.
    pub(super) async fn run(self, mut operations: mpsc::Receiver<Op>) {
        let (mut batch, mut committed, mut journal) = (Vec::new(), None, None);
        let mut result = Ok(());
        while operations.recv_many(&mut batch, LOG_BATCH_OPS_MAX).await > 0 {
            // The hint is not worth a transaction of its own, which would delay the next append.
            let hints = batch.extract_if(.., |op| matches!(op, Op::Committed { .. }));
            committed = hints.last().or(committed);
            if batch.is_empty() {
                continue;
            }

            batch.extend(committed.take());
            self.env.disk.before_commit().await;
            // After a failure, a later entry would leave a gap in the log.
            if result.is_ok() {
                let written = self.write(&mut journal, &batch);
                result = written.map_err(|error| error.to_string());
            }
            for op in batch.drain(..) {
                answer(op, &result);
            }

            if result.is_ok() && journal.is_none() {
                journal = self.begin_journal();
            }
        }

        // Closing the database makes this durable. After a failure, the next start reads the journal.
        let committed = committed.filter(|_| result.is_ok());
        let records = journal.map(|journal| journal.records).unwrap_or_default();
        let _ = commit(
            &self.database,
            &records,
            committed.as_slice(),
            Durability::None,
        );
    }

    fn write(&self, journal: &mut Option<Journal>, batch: &[Op]) -> Result<(), redb::Error> {
        if let (Some(journal), Some(records)) = (journal.as_mut(), records_of(batch))
            && journal.append(&records)?
        {
            return Ok(());
        }

        let records = journal.as_ref().map_or(&[][..], |journal| &journal.records);
        commit(&self.database, records, batch, Durability::Immediate)?;

        let mut appended = Vec::from_iter(records.iter().map(|(index, _)| *index));
        for op in batch {
            if let Op::Append { entries, .. } = op {
                appended.extend(entries.last().map(|(index, _)| *index));
            }
        }
        if let Some(last) = appended.into_iter().rfind(|index| *index != HINT) {
            (self.stored)(last);
        }
        *journal = None;
        Ok(())
    }

    /// Without a journal, the log is only slower.
    fn begin_journal(&self) -> Option<Journal> {
        if !self.may_use_journal.load(Ordering::Relaxed) || self.env.disk.room() != Room::Enough {
            return None;
        }

        let begin = || -> Result<Journal, redb::Error> {
            let file = self.env.disk.open_file(&self.journal_path)?;
            let journal = Journal::begin(file, self.env.random.next_u64())?;

            let write = self.database.begin_write()?;
            let mut format = write.open_table(FORMAT)?;
            format.insert("version", FORMAT_WITH_JOURNAL)?;
            format.insert(SALT, journal.salt)?;
            drop(format);
            write.commit()?;
            Ok(journal)
        };
        let journal = begin().inspect_err(|error| {
            warn!(%error, "cannot use the journal of the log");
            self.may_use_journal.store(false, Ordering::Relaxed);
        });
        journal.ok()
    }
}

/// Moves the entries that a crash has left in the journal to redb.
pub(super) fn replay(env: &Env, database: &Database, path: &Path) -> Result<(), StoreError> {
    let salt = || -> Result<Option<u64>, redb::Error> {
        let format = match database.begin_read()?.open_table(FORMAT) {
            Err(TableError::TableDoesNotExist(_)) => return Ok(None),
            format => format?,
        };
        let value = |key| Ok::<_, redb::Error>(format.get(key)?.map(|value| value.value()));
        match value("version")? {
            Some(FORMAT_WITH_JOURNAL) => value(SALT),
            _ => Ok(None),
        }
    };
    let Some(salt) = salt().map_err(|error| StoreError::database(path, error))? else {
        return Ok(());
    };

    let journal_path = path.with_file_name(journal::FILE);
    let file = env.disk.open_file(&journal_path);
    let records = file.and_then(|file| journal::read(&*file, salt));
    let records = records.map_err(|error| StoreError::database(&journal_path, error.into()))?;
    commit(database, &records, &[], Durability::Immediate)
        .map_err(|error| StoreError::database(path, error))
}

/// Returns `None` if the journal cannot hold one of the operations.
fn records_of(batch: &[Op]) -> Option<Vec<(u64, &[u8])>> {
    let mut records = Vec::new();
    for op in batch {
        match op {
            Op::Append { entries, .. } => {
                records.extend(entries.iter().map(|(index, bytes)| (*index, &bytes[..])));
            }
            Op::Committed { record } => records.push((HINT, &record[..])),
            Op::Vote { .. } | Op::Truncate { .. } | Op::Purge { .. } => return None,
        }
    }
    Some(records)
}

/// Writes the records of the journal and then the operations to redb. The journal is not needed afterwards.
fn commit(
    database: &Database,
    records: &[(u64, Vec<u8>)],
    batch: &[Op],
    durability: Durability,
) -> Result<(), redb::Error> {
    let mut write = database.begin_write()?;
    write.set_durability(durability)?;
    {
        let mut format = write.open_table(FORMAT)?;
        if format.remove(SALT)?.is_some() {
            format.insert("version", FORMAT_VERSION)?;
        }
    }

    write_tables(&write, records, batch)?;
    Ok(write.commit()?)
}

fn write_tables(
    write: &WriteTransaction,
    records: &[(u64, Vec<u8>)],
    batch: &[Op],
) -> Result<(), redb::Error> {
    let mut log = write.open_table(LOG)?;
    let mut meta = write.open_table(META)?;
    for (index, record) in records.iter().filter(|(index, _)| *index != HINT) {
        log.insert(index, record.as_slice())?;
    }
    if let Some((_, hint)) = records.iter().rfind(|(index, _)| *index == HINT) {
        meta.insert(COMMITTED, hint.as_slice())?;
    }

    for op in batch {
        match op {
            Op::Append { entries, .. } => {
                for (index, record) in entries {
                    log.insert(index, record.as_slice())?;
                }
            }
            Op::Vote { record, .. } => drop(meta.insert(VOTE, record.as_slice())?),
            Op::Committed { record } => drop(meta.insert(COMMITTED, record.as_slice())?),
            Op::Truncate { from, .. } => log.retain_in(*from.., |_, _| false)?,
            Op::Purge { upto, record, .. } => {
                log.retain_in(..=*upto, |_, _| false)?;
                meta.insert(PURGED, record.as_slice())?;
            }
        }
    }
    Ok(())
}

fn answer(op: Op, result: &Result<(), String>) {
    let result = result.clone().map_err(io::Error::other);
    match op {
        Op::Append { flushed, .. } => flushed.io_completed(result),
        Op::Vote { done, .. } | Op::Truncate { done, .. } | Op::Purge { done, .. } => {
            // The caller may have stopped waiting, because the node shuts down.
            let _ = done.send(result);
        }
        Op::Committed { .. } => {}
    }
}

#[cfg(test)]
mod tests;
