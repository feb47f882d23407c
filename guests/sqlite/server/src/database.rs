//! An open database: its pool of connections, its queue of writers, and the sync of its commits.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use crate::connection::Connection;
use crate::error::{Error, Result};
use crate::gathering::Gathering;
use crate::limits::{IDLE_CONNECTIONS_MAX, WAL_BYTES_HIGH};
use crate::platform;
use crate::vfs::Vfs;
use crate::writers::Writers;

pub struct Database {
    pub writers: Writers,
    vfs: Rc<Vfs>,
    gathering: Gathering,
    /// The last one is used first, because a commit empties the page caches of all others.
    idle: RefCell<Vec<Connection>>,
    /// The number of connections that streams use.
    lent: Cell<usize>,
    is_replaced: Cell<bool>,
    memory_bytes: i64,
}

impl Database {
    /// Fails if the file is not a database.
    pub fn open(vfs: Rc<Vfs>, memory_bytes: i64) -> Result<Self> {
        Ok(Self {
            writers: Writers::default(),
            idle: RefCell::new(vec![Connection::open(&vfs, memory_bytes)?]),
            vfs,
            gathering: Gathering::default(),
            lent: Cell::new(0),
            is_replaced: Cell::new(false),
            memory_bytes,
        })
    }

    pub fn lend(&self) -> Result<Connection> {
        let connection = match self.idle.borrow_mut().pop() {
            Some(connection) => connection,
            None => Connection::open(&self.vfs, self.memory_bytes)?,
        };
        self.lent.update(|count| count + 1);
        Ok(connection)
    }

    /// Rolls back the transaction of the connection.
    pub fn take_back(&self, connection: Connection) {
        self.lent.update(|count| count - 1);

        if let Some(connection) = connection.recycle() {
            let mut idle = self.idle.borrow_mut();
            if idle.len() >= IDLE_CONNECTIONS_MAX {
                idle.remove(0);
            }
            idle.push(connection);
        }
        self.wake_writer();
    }

    pub fn lent(&self) -> usize {
        self.lent.get()
    }

    pub fn is_write_locked(&self) -> bool {
        self.vfs.files().index.is_write_locked()
    }

    /// Must follow everything that can release the write lock.
    pub fn wake_writer(&self) {
        if !self.is_write_locked() {
            self.writers.wake_first();
        }
    }

    pub fn is_wal_large(&self) -> bool {
        self.vfs.files().wal.length() > WAL_BYTES_HIGH
    }

    /// Makes each further statement fail, because the files now belong to another `Database`.
    pub fn mark_replaced(&self) {
        self.is_replaced.set(true);
    }

    pub fn check_usable(&self) -> Result<()> {
        if self.vfs.files().has_sync_failed() {
            let message = "the disk has failed to sync the database: restart the service";
            return Err(Error::new("SQLITE_IOERR", message));
        }
        if self.is_replaced.get() {
            return Err(Error::replaced());
        }
        Ok(())
    }

    /// Returns when all commits so far are durable. Must precede each response.
    pub async fn sync(&self) -> Result<()> {
        let files = self.vfs.files();
        if files.has_synced(files.commits()) {
            return Ok(());
        }

        // The requests that have arrived can commit first, and share the sync.
        let seen = files.commits();
        platform::let_others_run().await;
        if files.has_synced(seen) {
            return Ok(());
        }

        let delay = self.gathering.delay(platform::now, files.unsynced());
        if !delay.is_zero() {
            platform::sleep(delay).await;
        }
        if files.has_synced(seen) {
            return Ok(());
        }

        let (began, commits) = (platform::now(), files.unsynced());
        let synced = files.sync_commits();
        let time = platform::now().saturating_sub(began);
        self.gathering.synced(time, commits);
        let action = "sync the database, so the last changes may be lost";
        synced.map_err(|error| Error::file(action, &error))
    }
}
