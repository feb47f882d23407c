//! The log on disk (`raft-log.redb`), and its latest entries in memory.
//!
//! The tasks of openraft queue operations. One writer commits them in groups (see `writer`). An
//! append is acknowledged only after the fsync that covers it.
mod journal;
mod memory;
mod writer;

use std::collections::Bound;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::id::Index;
use minicloud_node_base::env::Env;
use minicloud_node_transport::frame;
use openraft::entry::RaftEntry;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use redb::{
    Builder, Database, ReadOnlyTable, ReadableDatabase, ReadableTable, ReadableTableMetadata,
    Table, TableDefinition,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, oneshot};

use super::promise::Promise;
use super::store::{open_database, read_format};
use super::{Entry, LogId, StoreError, TypeConfig, Vote};
use crate::limits::{APPEND_BYTES_MAX, APPEND_ENTRIES_MAX, LOG_CACHE_BYTES_MAX, LOG_QUEUE_OPS_MAX};
use memory::Memory;
use writer::{Op, Writer};

pub const FILE: &str = "raft-log.redb";
const LOG: TableDefinition<u64, &[u8]> = TableDefinition::new("log");
const META: TableDefinition<&str, &[u8]> = TableDefinition::new("meta");
const VOTE: &str = "vote";
const PURGED: &str = "purged";
const COMMITTED: &str = "committed";
const ADMITTED: &str = "admitted";
const CONFIRMED: &str = "confirmed";
/// The size of redb's page cache. The log caches its entries itself.
const DATABASE_CACHE_BYTES: usize = 2 << 20;

/// A handle on the log. Cheap to clone.
#[derive(Clone)]
pub struct LogStore {
    shared: Arc<Shared>,
}

struct Shared {
    memory: Mutex<Memory>,
    queue: mpsc::Sender<Op>,
    database: Arc<Database>,
    path: PathBuf,
    may_use_journal: Arc<AtomicBool>,
}

impl LogStore {
    /// Opens or creates the log in `directory`.
    pub fn open(env: &Env, directory: &Path) -> Result<LogStore, StoreError> {
        let path = directory.join(FILE);
        let database = open_database(
            env,
            &path,
            Builder::new().set_cache_size(DATABASE_CACHE_BYTES),
        )?;
        writer::replay(env, &database, &path)?;
        read_format(&database, &path)?;
        let memory = load(&database, &path)?;

        let database = Arc::new(database);
        let (queue, operations) = mpsc::channel(LOG_QUEUE_OPS_MAX);
        let shared = Arc::new(Shared {
            memory: Mutex::new(memory),
            queue,
            database: database.clone(),
            path: path.clone(),
            may_use_journal: Arc::default(),
        });

        let weak = Arc::downgrade(&shared);
        let stored = move |index| {
            if let Some(shared) = weak.upgrade() {
                shared.memory.lock().flushed(index, LOG_CACHE_BYTES_MAX);
            }
        };

        let writer = Writer {
            env: env.clone(),
            database,
            journal_path: directory.join(journal::FILE),
            may_use_journal: shared.may_use_journal.clone(),
            stored: Box::new(stored),
        };
        env.disk
            .spawn_writer("raft-log", Box::pin(writer.run(operations)))
            .map_err(|error| StoreError::Io { path, error })?;
        Ok(LogStore { shared })
    }

    /// Returns the function that starts the use of the journal. After a crash, only version 0.5 or later can open the log.
    pub(crate) fn journal_starter(&self) -> impl FnOnce() + use<> {
        let may_use_journal = self.shared.may_use_journal.clone();
        move || may_use_journal.store(true, Ordering::Relaxed)
    }

    /// Returns the log entry after which this node became a manager, or `None` for the first
    /// manager of a cluster.
    ///
    /// A new log stores `certified` on disk, and returns it from then on. It also takes over what
    /// the node promised when it was a manager before.
    pub fn admitted(
        &self,
        certified: Index,
        promise: Promise,
    ) -> Result<Option<Index>, StoreError> {
        let read = || -> Result<Option<Index>, redb::Error> {
            let read = self.shared.database.begin_read()?;
            read_meta(&read.open_table(META)?, ADMITTED)
        };
        let noted = read().map_err(|error| StoreError::database(&self.shared.path, error))?;
        if noted.is_some() || !self.is_new() {
            return Ok(noted);
        }

        let write = || -> Result<(), redb::Error> {
            let write = self.shared.database.begin_write()?;
            {
                let mut meta = write.open_table(META)?;
                insert_meta(&mut meta, ADMITTED, Some(&certified))?;
                insert_meta(&mut meta, VOTE, promise.vote.as_ref())?;
                insert_meta(&mut meta, CONFIRMED, promise.confirmed.as_ref())?;
            }
            Ok(write.commit()?)
        };
        write().map_err(|error| StoreError::database(&self.shared.path, error))?;

        let mut memory = self.shared.memory.lock();
        memory.vote = promise.vote;
        memory.confirmed = promise.confirmed;
        Ok(Some(certified))
    }

    /// Returns what this node has promised to the other managers until now.
    pub fn promise(&self) -> Promise {
        let memory = self.shared.memory.lock();
        Promise {
            vote: memory.vote,
            confirmed: memory.last().max(memory.confirmed),
        }
    }

    /// Returns the last entry of the log that this node had when it was a manager before.
    pub fn confirmed_before(&self) -> Option<LogId> {
        self.shared.memory.lock().confirmed
    }

    /// Whether nothing was ever written to the log.
    pub fn is_new(&self) -> bool {
        let memory = self.shared.memory.lock();
        memory.last().is_none() && memory.vote.is_none()
    }

    /// Whether the first entries were purged, because the state on disk contains their effects.
    pub fn was_purged(&self) -> bool {
        self.shared.memory.lock().purged.is_some()
    }

    /// Queues an operation, and waits until the writer has committed it.
    async fn wait(&self, op: impl FnOnce(oneshot::Sender<io::Result<()>>) -> Op) -> io::Result<()> {
        let (done, result) = oneshot::channel();
        self.shared
            .queue
            .send(op(done))
            .await
            .map_err(writer_gone)?;
        result.await.map_err(writer_gone)?
    }

    /// Returns entries of `start..end`, as many as fit the limits, but at least one if there is
    /// one. `bytes_max` applies separately to the entries from disk and to those from memory.
    fn read(
        &self,
        start: u64,
        end: u64,
        entries_max: usize,
        bytes_max: usize,
    ) -> io::Result<Vec<Entry>> {
        let (cached, cached_from) = {
            let memory = self.shared.memory.lock();
            let cached_from = memory.cached_from();
            let cached = memory.range(start.max(cached_from), end, entries_max, bytes_max);
            (cached, cached_from)
        };
        if start >= cached_from.min(end) {
            return Ok(cached);
        }

        let (mut entries, complete) =
            self.read_disk(start, end.min(cached_from), entries_max, bytes_max)?;
        if complete {
            let room = entries_max.saturating_sub(entries.len());
            entries.extend(cached.into_iter().take(room));
        }
        Ok(entries)
    }

    /// Reads entries from disk. Also returns whether all of them fit the limits.
    fn read_disk(
        &self,
        start: u64,
        end: u64,
        entries_max: usize,
        bytes_max: usize,
    ) -> io::Result<(Vec<Entry>, bool)> {
        let read = self
            .shared
            .database
            .begin_read()
            .map_err(io::Error::other)?;
        let table = read.open_table(LOG).map_err(io::Error::other)?;

        let mut entries = Vec::new();
        let mut bytes = 0;
        for row in table.range(start..end).map_err(io::Error::other)? {
            let (_, record) = row.map_err(io::Error::other)?;
            bytes += record.value().len();
            if !entries.is_empty() && (entries.len() >= entries_max || bytes > bytes_max) {
                return Ok((entries, false));
            }
            entries.push(frame::decode(record.value())?);
        }
        Ok((entries, true))
    }
}

/// Writes the first entries of a new log. The entries are on disk when this returns. Fails if there
/// is a log already.
pub fn create(env: &Env, directory: &Path, entries: &[Entry]) -> Result<(), StoreError> {
    let path = directory.join(FILE);
    let database = open_database(env, &path, &mut Builder::new())?;
    writer::replay(env, &database, &path)?;
    read_format(&database, &path)?;
    let memory = load(&database, &path)?;
    if memory.last().is_some() || memory.vote.is_some() {
        return Err(StoreError::damaged(
            &path,
            "a new cluster cannot use it, because it already contains a log",
        ));
    }

    let write = || -> Result<(), redb::Error> {
        let write = database.begin_write()?;
        {
            let mut log = write.open_table(LOG)?;
            for entry in entries {
                log.insert(entry.index(), frame::encode(entry)?.as_slice())?;
            }
        }
        Ok(write.commit()?)
    };
    write().map_err(|error| StoreError::Io {
        path,
        error: io::Error::other(error),
    })
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let (start, end) = half_open(&range);
        self.read(start, end, usize::MAX, usize::MAX)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let entries_max = usize::try_from(APPEND_ENTRIES_MAX).unwrap_or(usize::MAX);
        self.read(start, end, entries_max, APPEND_BYTES_MAX)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.shared.memory.lock().vote)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogStore;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let memory = self.shared.memory.lock();
        Ok(LogState {
            last_purged_log_id: memory.purged,
            last_log_id: memory.last(),
        })
    }

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let record = frame::encode(vote)?;
        self.wait(|done| Op::Vote { record, done }).await?;
        self.shared.memory.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let Some(committed) = committed else {
            return Ok(());
        };
        self.shared.memory.lock().committed = Some(committed);
        // This is a hint for the next start. It reaches the disk with a later commit, and a crash
        // may lose it.
        self.shared
            .queue
            .send(Op::Committed {
                record: frame::encode(&committed)?,
            })
            .await
            .map_err(writer_gone)
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.shared.memory.lock().committed)
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut records = Vec::new();
        let mut cached = Vec::new();
        for entry in entries {
            let record = frame::encode(&entry)?;
            let (index, bytes) = (entry.index(), record.len());
            records.push((index, record));
            cached.push((entry, bytes));
        }

        let permit = self.shared.queue.reserve().await.map_err(writer_gone)?;
        self.shared.memory.lock().append(cached);
        permit.send(Op::Append {
            entries: records,
            flushed,
        });
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let from = last.map_or(0, |id| id.index() + 1);
        self.shared.memory.lock().truncate_after(last);
        let truncated = self.wait(|done| Op::Truncate { from, done }).await;
        // Appends that were still queued have reported their flush in the meantime, but the
        // truncation has removed their entries from the disk.
        self.shared.memory.lock().truncate_after(last);
        truncated
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        self.shared.memory.lock().purge(upto);
        let record = frame::encode(&upto)?;
        self.wait(|done| Op::Purge {
            upto: upto.index(),
            record,
            done,
        })
        .await
    }
}

/// Reads the metadata of the log, and its latest entries up to the size of the cache. Checks that
/// no entry is missing.
fn load(database: &Database, path: &Path) -> Result<Memory, StoreError> {
    let read = || -> Result<Memory, redb::Error> {
        let write = database.begin_write()?;
        write.open_table(LOG)?;
        write.open_table(META)?;
        write.commit()?;

        let read = database.begin_read()?;
        let log = read.open_table(LOG)?;
        let meta = read.open_table(META)?;
        let mut memory = Memory::default();
        memory.vote = read_meta(&meta, VOTE)?;
        memory.purged = read_meta(&meta, PURGED)?;
        memory.committed = read_meta(&meta, COMMITTED)?;
        memory.confirmed = read_meta(&meta, CONFIRMED)?;

        let mut recent = Vec::new();
        let mut bytes = 0;
        for row in log.iter()?.rev() {
            let (index, record) = row?;
            bytes += record.value().len();
            if !recent.is_empty() && bytes > LOG_CACHE_BYTES_MAX {
                break;
            }

            let entry: Entry = frame::decode(record.value()).map_err(corrupted)?;
            if entry.index() != index.value() {
                return Err(redb::Error::Corrupted(format!(
                    "entry {} is stored at index {}",
                    entry.index(),
                    index.value()
                )));
            }
            recent.push((entry, record.value().len()));
        }
        recent.reverse();

        let first = log.first()?.map(|row| row.0.value());
        let last = log.last()?.map(|row| row.0.value());
        if let (Some(first), Some(last)) = (first, last) {
            let expected = memory.purged.map_or(0, |purged| purged.index() + 1);
            if first != expected || last - first + 1 != log.len()? {
                return Err(redb::Error::Corrupted(format!(
                    "entries are missing between {expected} and {last}"
                )));
            }
            memory.append(recent);
            memory.flushed(last, LOG_CACHE_BYTES_MAX);
        }
        Ok(memory)
    };
    read().map_err(|error| StoreError::database(path, error))
}

fn read_meta<T: DeserializeOwned>(
    meta: &ReadOnlyTable<&'static str, &'static [u8]>,
    name: &str,
) -> Result<Option<T>, redb::Error> {
    match meta.get(name)? {
        Some(record) => frame::decode(record.value()).map(Some).map_err(corrupted),
        None => Ok(None),
    }
}

fn insert_meta<T: Serialize>(
    meta: &mut Table<&'static str, &'static [u8]>,
    name: &str,
    value: Option<&T>,
) -> Result<(), redb::Error> {
    if let Some(value) = value {
        let record = frame::encode(value).map_err(corrupted)?;
        meta.insert(name, record.as_slice())?;
    }
    Ok(())
}

fn corrupted(error: io::Error) -> redb::Error {
    redb::Error::Corrupted(error.to_string())
}

fn half_open(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(end) => end.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    (start, end)
}

fn writer_gone<E>(_: E) -> io::Error {
    io::Error::other("the log's writer has stopped")
}
