//! The file of a database. If the disk is full, a write waits instead of failing, because redb
//! cannot be used any more after a failed write.
use std::fs::File;
use std::io;
use std::ops::Bound;
use std::sync::Arc;

use redb::backends::FileBackend;
use redb::{BackendError, DatabaseError, StorageBackend};
use rustix::fs::FallocateFlags;
use rustix::io::{Errno, retry_on_intr};

use super::room::DiskRoom;

#[derive(Debug)]
pub struct DatabaseFile {
    backend: FileBackend,
    /// The file of `backend`, which does not offer `fallocate`.
    file: File,
    room: Arc<DiskRoom>,
}

impl DatabaseFile {
    pub fn new(file: File, room: Arc<DiskRoom>) -> Result<DatabaseFile, DatabaseError> {
        let clone = file.try_clone().map_err(redb::StorageError::Io)?;
        Ok(DatabaseFile {
            backend: FileBackend::new(file)?,
            file: clone,
            room,
        })
    }

    /// Extends the file. If the disk has enough space, also allocates the blocks, so that later
    /// writes cannot fail. Otherwise, each write allocates blocks, and waits if the disk is full.
    ///
    /// redb doubles the size of a file at once, but fills it slowly.
    fn extend(&self, from: u64, to: u64) -> io::Result<()> {
        if !self.room.is_enough_without(to - from) {
            return self.backend.set_len(to);
        }

        let allocated = retry_on_intr(|| {
            rustix::fs::fallocate(&self.file, FallocateFlags::empty(), from, to - from)
        });
        match allocated {
            Ok(()) => Ok(()),
            Err(Errno::NOSPC | Errno::DQUOT) => {
                // The file system may have allocated all the space that was left. This frees it.
                self.backend.set_len(from)?;
                self.backend.set_len(to)
            }
            // Not every file system supports this.
            Err(Errno::OPNOTSUPP | Errno::NOSYS) => self.backend.set_len(to),
            Err(error) => Err(error.into()),
        }
    }
}

impl StorageBackend for DatabaseFile {
    fn len(&self) -> io::Result<u64> {
        self.backend.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.backend.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let current = self.backend.len()?;
        if len <= current {
            return self.backend.set_len(len);
        }
        self.room.write(|| self.extend(current, len))
    }

    fn sync_data(&self) -> io::Result<()> {
        self.backend.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.room.write(|| self.backend.write(offset, data))
    }

    fn close(&self) -> io::Result<()> {
        self.backend.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.backend.try_lock_range(start, end)
    }

    fn try_lock_shared_range(
        &self,
        start: Bound<u64>,
        end: Bound<u64>,
    ) -> Result<bool, BackendError> {
        self.backend.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.backend.lock_range(start, end)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.backend.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.backend.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.backend.query_lock_range(start, end)
    }
}
