//! The state on disk (`state.redb`): its rows at the last checkpoint, and the position in the log
//! that they belong to.
//!
//! An entry is on disk in the log before it is applied, so the state does not have to be. After a
//! crash, the node loads the last checkpoint and applies the later entries again. A checkpoint
//! writes all rows that have changed since the last one, in a single durable commit. `machine`
//! decides when.
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use minicloud_core::id::Index;
use minicloud_core::state::{ClusterState, Row, RowKey};
use minicloud_node_base::env::Env;
use minicloud_node_transport::frame;
use redb::{Builder, Database, ReadableDatabase, ReadableTable, TableDefinition};

use super::{LogId, StoreError, StoredMembership};

pub const FILE: &str = "state.redb";
const ROWS: TableDefinition<&[u8], &[u8]> = TableDefinition::new("rows");
const APPLIED: TableDefinition<&str, &[u8]> = TableDefinition::new("applied");
const POSITION: &str = "position";
pub(super) const FORMAT: TableDefinition<&str, u64> = TableDefinition::new("format");
pub(super) const FORMAT_VERSION: u64 = 1;
const DATABASE_CACHE_BYTES: usize = 2 << 20;

/// The position in the log up to which the entries were applied.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct Position {
    pub(super) applied: Option<LogId>,
    pub(super) membership: StoredMembership,
}

/// The rows that a checkpoint writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Dirty {
    Rows(BTreeSet<RowKey>),
    /// All rows, because a snapshot has replaced the state.
    #[default]
    Everything,
}

/// The open database.
pub(super) struct StateStore {
    database: Database,
}

impl StateStore {
    pub(super) fn open(
        env: &Env,
        directory: &Path,
    ) -> Result<(StateStore, ClusterState, Position), StoreError> {
        let path = directory.join(FILE);
        let database = open_database(
            env,
            &path,
            Builder::new().set_cache_size(DATABASE_CACHE_BYTES),
        )?;
        read_format(&database, &path)?;
        let (state, position) =
            load(&database).map_err(|error| StoreError::database(&path, error))?;
        Ok((StateStore { database }, state, position))
    }

    /// Writes the changed rows of `state`, and its position, to disk.
    pub(super) fn checkpoint(
        &self,
        state: &ClusterState,
        position: &Position,
        dirty: &Dirty,
    ) -> Result<(), redb::Error> {
        let mut write = self.database.begin_write()?;
        write.set_quick_repair(true);
        {
            let mut rows = write.open_table(ROWS)?;
            match dirty {
                Dirty::Rows(keys) => {
                    for key in keys {
                        put(&mut rows, *key, state.row(*key))?;
                    }
                }
                Dirty::Everything => {
                    rows.retain(|_, _| false)?;
                    for (key, row) in state.rows() {
                        put(&mut rows, key, Some(row))?;
                    }
                }
            }

            write
                .open_table(APPLIED)?
                .insert(POSITION, encode(position)?.as_slice())?;
        }
        Ok(write.commit()?)
    }
}

/// Opens a database. The error says what the user can do.
pub(super) fn open_database(
    env: &Env,
    path: &Path,
    builder: &mut Builder,
) -> Result<Database, StoreError> {
    // redb can panic if a page was written only in part. The file is then damaged. This is not a
    // bug in minicloud.
    let opened = catch_unwind(AssertUnwindSafe(|| env.disk.open(path, builder)));
    match opened {
        Ok(opened) => opened.map_err(|error| StoreError::database(path, error.into())),
        Err(_) => Err(StoreError::damaged(path, "it is not a readable database")),
    }
}

/// Checks the format version of the file. A new file gets the current version.
pub(super) fn read_format(database: &Database, path: &Path) -> Result<(), StoreError> {
    let read = || -> Result<u64, redb::Error> {
        let write = database.begin_write()?;
        let found = {
            let mut format = write.open_table(FORMAT)?;
            let found = format.get("version")?.map(|version| version.value());
            if found.is_none() {
                format.insert("version", FORMAT_VERSION)?;
            }
            found
        };
        write.commit()?;
        Ok(found.unwrap_or(FORMAT_VERSION))
    };

    match read().map_err(|error| StoreError::database(path, error))? {
        FORMAT_VERSION => Ok(()),
        found => Err(StoreError::Version {
            path: path.to_owned(),
            found,
            expected: FORMAT_VERSION,
        }),
    }
}

fn load(database: &Database) -> Result<(ClusterState, Position), redb::Error> {
    let write = database.begin_write()?;
    write.open_table(ROWS)?;
    write.open_table(APPLIED)?;
    write.commit()?;

    let read = database.begin_read()?;
    let position: Position = match read.open_table(APPLIED)?.get(POSITION)? {
        Some(record) => decode(record.value())?,
        None => Position::default(),
    };

    let mut state = ClusterState::default();
    for row in read.open_table(ROWS)?.iter()? {
        state.put_row(decode::<Row>(row?.1.value())?);
    }
    state.set_index(Index(position.applied.map_or(0, |applied| applied.index())));
    Ok((state, position))
}

fn put(
    rows: &mut redb::Table<'_, &'static [u8], &'static [u8]>,
    key: RowKey,
    row: Option<Row>,
) -> Result<(), redb::Error> {
    let key = encode(&key)?;
    match row {
        Some(row) => drop(rows.insert(key.as_slice(), encode(&row)?.as_slice())?),
        None => drop(rows.remove(key.as_slice())?),
    }
    Ok(())
}

fn encode<T: serde::Serialize>(value: &T) -> Result<Vec<u8>, redb::Error> {
    frame::encode(value).map_err(redb::Error::Io)
}

fn decode<T: serde::de::DeserializeOwned>(record: &[u8]) -> Result<T, redb::Error> {
    frame::decode(record).map_err(|error| redb::Error::Corrupted(error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use redb::StorageBackend;
    use redb::backends::InMemoryBackend;

    use super::*;

    /// A file on a disk that becomes full.
    #[derive(Debug)]
    struct FullDisk {
        file: InMemoryBackend,
        is_full: Arc<AtomicBool>,
    }

    impl StorageBackend for FullDisk {
        fn len(&self) -> io::Result<u64> {
            self.file.len()
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
            self.file.read(offset, out)
        }

        fn set_len(&self, len: u64) -> io::Result<()> {
            self.file.set_len(len)
        }

        fn sync_data(&self) -> io::Result<()> {
            self.file.sync_data()
        }

        fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
            if self.is_full.load(Ordering::Relaxed) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.file.write(offset, data)
        }
    }

    #[test]
    fn a_database_on_a_full_disk_is_not_damaged() {
        let is_full = Arc::new(AtomicBool::new(false));
        let disk = FullDisk {
            file: InMemoryBackend::new(),
            is_full: is_full.clone(),
        };
        let database = Builder::new().create_with_backend(disk).unwrap();
        is_full.store(true, Ordering::Relaxed);

        let error = read_format(&database, Path::new(FILE)).unwrap_err();
        assert!(matches!(error, StoreError::Io { .. }), "{error}");
    }
}
