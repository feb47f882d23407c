//! The files of one database, and the moment at which a commit becomes durable.
//!
//! With `synchronous=FULL`, SQLite syncs the WAL for each commit. It also syncs it before a checkpoint
//! and after a new header, where the order of writes matters. `checkpoint_fullfsync` gives these a
//! different flag, and they run at once. The sync of a commit is put off, so that one serves many:
//!
//! ```text
//! request A   write frames, unlock ........................ sync, respond
//! request B                        write frames, unlock .......... respond
//! request C                                             read ..... respond
//! ```
//!
//! Invariant: no response leaves before all commits that its request could see are synced. A crash can thus lose only
//! commits that no client has heard of, not even by reading them. `Database::sync` upholds this.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::rc::Rc;

use super::buffered::Buffered;
use super::wal_index::{Held, WRITE_LOCK, WalIndex};
use crate::platform::Folder;

pub struct Files {
    pub main: Buffered,
    pub wal: Buffered,
    pub index: WalIndex,
    /// The number of commits so far, and how many of them are durable.
    commits: Cell<u64>,
    synced: Cell<u64>,
    /// After a failed sync, Linux can drop the data and report success the next time.
    has_sync_failed: Cell<bool>,
}

impl Files {
    pub fn open(folder: &Rc<Folder>, main: &str, wal: &str) -> io::Result<Self> {
        Ok(Self {
            main: Buffered::open(folder, main)?,
            wal: Buffered::open(folder, wal)?,
            index: WalIndex::default(),
            // The previous instance may have ended between a commit and its sync.
            commits: Cell::new(1),
            synced: Cell::new(0),
            has_sync_failed: Cell::new(false),
        })
    }

    pub fn unsynced(&self) -> u64 {
        self.commits() - self.synced.get()
    }

    pub fn commits(&self) -> u64 {
        self.commits.get()
    }

    /// Whether the first so many commits are durable. A failed sync leaves that in doubt for all of them.
    pub fn has_synced(&self, commits: u64) -> bool {
        self.synced.get() >= commits && !self.has_sync_failed()
    }

    pub fn has_sync_failed(&self) -> bool {
        self.has_sync_failed.get()
    }

    /// Writes the frames of a commit. If the disk is full, SQLite learns it here and rolls back.
    pub(super) fn commit(&self) -> io::Result<()> {
        if self.has_sync_failed() {
            return Err(ErrorKind::Other.into());
        }

        self.wal.flush()?;
        self.commits.update(|count| count + 1);
        Ok(())
    }

    /// Syncs all commits. An open transaction keeps its pending frames.
    pub fn sync_commits(&self) -> io::Result<()> {
        if self.has_sync_failed() {
            return Err(io::Error::other("an earlier sync has failed"));
        }

        let result = self.wal.sync();
        self.has_sync_failed.set(result.is_err());
        self.synced.set(self.commits());
        result
    }

    pub(super) fn sync_wal(&self) -> io::Result<()> {
        self.wal.flush()?;
        self.sync_commits()
    }

    pub(super) fn unlock(&self, held: &Held, locks: u8) {
        // Frames that are still pending belong to a transaction that was rolled back.
        if self.index.unlock(held, locks) & WRITE_LOCK != 0 {
            self.wal.discard();
        }
    }
}

/// A file in `/tmp`, until it is dropped.
pub struct Temporary {
    pub(super) file: Buffered,
    folder: Rc<Folder>,
    name: String,
}

impl Temporary {
    pub fn create() -> io::Result<Self> {
        // The next instance uses the same names, so it replaces what this one leaves behind.
        thread_local!(static COUNT: Cell<u64> = const { Cell::new(0) });
        let name = format!("sqlite-{}", COUNT.replace(COUNT.get() + 1));

        let folder = Rc::new(Folder::mounted("/tmp").ok_or(ErrorKind::NotFound)?);
        folder.remove(&name)?;
        let file = Buffered::open(&folder, &name)?;
        Ok(Self { file, folder, name })
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        self.folder.remove(&self.name).ok();
    }
}
