//! The log with a journal, on a disk that can fail once.
use minicloud_node_base::disk::FileError;
use minicloud_node_base::env::{self, Disk};
use openraft::RaftLogReader;
use openraft::entry::RaftEntry;
use openraft::impls::leader_id_std::LeaderId;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};
use openraft::vote::RaftLeaderId;
use redb::{Builder, DatabaseError, StorageBackend};

use super::*;
use crate::bootstrap::FIRST_NODE;
use crate::raft::log::{FILE, LogStore};
use crate::raft::{Entry, LogId};

struct Flaky<T>(T, Arc<AtomicBool>);

impl Disk for Flaky<Arc<dyn Disk>> {
    fn open(&self, path: &Path, builder: &mut Builder) -> Result<Database, DatabaseError> {
        self.0.open(path, builder)
    }

    fn open_file(&self, path: &Path) -> io::Result<Box<dyn StorageBackend>> {
        Ok(Box::new(Flaky(self.0.open_file(path)?, self.1.clone())))
    }

    fn remove_dir(&self, path: &Path) -> Result<(), FileError> {
        self.0.remove_dir(path)
    }

    fn spawn_writer(&self, name: &str, writer: env::Writer) -> io::Result<()> {
        self.0.spawn_writer(name, writer)
    }

    fn room(&self) -> Room {
        Room::Enough
    }
}

impl<T> std::fmt::Debug for Flaky<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Flaky")
    }
}

impl StorageBackend for Flaky<Box<dyn StorageBackend>> {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, out)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        match self.1.swap(false, Ordering::Relaxed) {
            true => Err(io::Error::other("the disk has failed")),
            false => self.0.write(offset, data),
        }
    }
}

fn id(index: u64) -> LogId {
    LogId::new(LeaderId::new(1, FIRST_NODE).to_committed(), index)
}

async fn append(log: &mut LogStore, index: u64) -> bool {
    log.blocking_append([Entry::new_blank(id(index))])
        .await
        .is_ok()
}

/// Returns the number of entries that a start finds in these files of a running node.
async fn after_crash(folder: &Path, files: &[&str]) -> Result<usize, String> {
    let copy = tempfile::tempdir().unwrap();
    for file in files {
        std::fs::copy(folder.join(file), copy.path().join(file)).unwrap();
    }
    let mut log = LogStore::open(&Env::real(), copy.path()).map_err(|error| error.to_string())?;
    Ok(log.try_get_log_entries(..).await.unwrap().len())
}

#[tokio::test]
async fn a_failed_write_leaves_no_gap() {
    let (mut env, folder) = (Env::real(), tempfile::tempdir().unwrap());
    let fails = Arc::new(AtomicBool::new(false));
    env.disk = Arc::new(Flaky(env.disk.clone(), fails.clone()));
    let mut log = LogStore::open(&env, folder.path()).unwrap();
    log.journal_starter()();
    assert!(append(&mut log, 0).await && append(&mut log, 1).await);

    fails.store(true, Ordering::Relaxed);
    assert!(!append(&mut log, 2).await && !append(&mut log, 3).await);
    assert_eq!(
        after_crash(folder.path(), &[FILE, journal::FILE]).await,
        Ok(2)
    );
}

#[tokio::test]
async fn a_log_needs_its_journal_only_once_that_is_in_use() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = LogStore::open(&Env::real(), folder.path()).unwrap();
    assert!(append(&mut log, 0).await && append(&mut log, 1).await);
    assert_eq!(after_crash(folder.path(), &[FILE]).await, Ok(2));

    log.journal_starter()();
    for index in 2..6 {
        assert!(append(&mut log, index).await);
    }
    log.truncate_after(Some(id(3))).await.unwrap();
    assert!(append(&mut log, 4).await);

    assert_eq!(
        after_crash(folder.path(), &[FILE, journal::FILE]).await,
        Ok(5)
    );
    let error = after_crash(folder.path(), &[FILE]).await.unwrap_err();
    assert!(error.contains("raft-log.journal is damaged"), "{error}");
}
