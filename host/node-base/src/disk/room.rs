//! The free space for the log and the state of a manager.
//!
//! Other programs can fill the disk at any time. A reserve lets the manager continue to write for a
//! while. When that is used up too, the writers of the databases wait until there is space again.
use std::cell::Cell;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::fs::FallocateFlags;
use rustix::io::retry_on_intr;
use serde::{Deserialize, Serialize};
use tracing::{info, warn};

use crate::limits::{DISK_FREE_BYTES_MIN, DISK_RESERVE_BYTES_MAX, DISK_SHARE};

/// A file next to the databases that reserves space for them.
const RESERVE: &str = "reserve";
/// A writer that waits for space tries again after this time.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// How much space is left, from least to most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Room {
    /// The databases cannot grow, and their writers wait.
    None,
    /// The manager can still write, but it should not accept new changes.
    Little,
    Enough,
}

/// The free space of the disk with the databases.
#[derive(Debug, Default)]
pub struct DiskRoom {
    /// The directory of the databases, or `None` until the first one is opened.
    directory: Mutex<Option<PathBuf>>,
    /// The number of writers that wait for space.
    waiting: AtomicUsize,
    /// Whether the databases are being closed. Writers then fail instead of waiting.
    is_stopping: AtomicBool,
    /// Whether the reserve could not be created, for example because the file system cannot
    /// allocate space in advance. The node then continues without it.
    reserve_failed: AtomicBool,
}

/// The size of a disk in bytes.
struct Space {
    free: u64,
    total: u64,
}

impl Space {
    fn of(directory: &Path) -> io::Result<Space> {
        let disk = rustix::fs::statvfs(directory)?;
        Ok(Space {
            free: disk.f_bavail.saturating_mul(disk.f_frsize),
            total: disk.f_blocks.saturating_mul(disk.f_frsize),
        })
    }

    /// Whether the cluster may add data.
    fn is_enough(&self) -> bool {
        self.free >= DISK_FREE_BYTES_MIN.min(self.total / DISK_SHARE)
    }
}

impl DiskRoom {
    /// Sets the directory of the databases. If there is little space, this frees the reserve, so
    /// that the node can start.
    pub fn watch(&self, directory: &Path) {
        self.is_stopping.store(false, Ordering::Relaxed);
        *self.directory.lock() = Some(directory.to_owned());
        if self.measure() != Room::Enough {
            self.free_reserve();
        }
    }

    /// Measures the free space. Creates the reserve again when there is enough space for it.
    pub fn measure(&self) -> Room {
        if self.waiting.load(Ordering::Relaxed) > 0 {
            return Room::None;
        }
        let directory = self.directory.lock();
        let Some(directory) = directory.as_deref() else {
            return Room::Enough;
        };
        let Ok(space) = Space::of(directory) else {
            return Room::Enough;
        };
        if !space.is_enough() {
            return Room::Little;
        }

        let path = directory.join(RESERVE);
        let reserve = DISK_RESERVE_BYTES_MAX.min(space.total / DISK_SHARE);
        if space.free >= 3 * reserve && self.can_reserve() && !path.exists() {
            // Without the reserve, the node works as long as there is space.
            if let Err(error) = create_reserve(&path, reserve) {
                warn!(%error, "cannot reserve space on the disk");
                self.reserve_failed.store(true, Ordering::Relaxed);
            }
        }
        Room::Enough
    }

    /// Whether there is enough space after this number of bytes is used.
    pub(super) fn is_enough_without(&self, bytes: u64) -> bool {
        let directory = self.directory.lock();
        let space = directory.as_deref().map(Space::of);
        let Some(Ok(mut space)) = space else {
            return true;
        };
        space.free = space.free.saturating_sub(bytes);
        space.is_enough()
    }

    /// Whether an earlier attempt to create the reserve did not fail.
    fn can_reserve(&self) -> bool {
        !self.reserve_failed.load(Ordering::Relaxed)
    }

    /// Writes to a database. If the disk is full, this frees the reserve. If that is not enough, it
    /// waits until there is space again.
    ///
    /// Only threads that called [`wait_on_this_thread`] wait, and only until [`DiskRoom::stop`].
    /// Otherwise, this returns the error.
    pub(super) fn write<T>(&self, mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        let mut waiting = None;
        loop {
            let error = match attempt() {
                Err(error) if is_full(&error) => error,
                result => return result,
            };

            if self.free_reserve() {
                warn!("the disk is full; using the space that was reserved for the log and state");
                continue;
            }
            if !IS_WRITER.get() || self.is_stopping.load(Ordering::Relaxed) {
                return Err(error);
            }

            waiting.get_or_insert_with(|| Waiting::start(&self.waiting));
            std::thread::sleep(RETRY_DELAY);
        }
    }

    /// Makes waiting writers give up, so that the databases can be closed.
    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// Removes the reserve. Returns whether there was one.
    fn free_reserve(&self) -> bool {
        let directory = self.directory.lock();
        let path = directory.as_ref().map(|directory| directory.join(RESERVE));
        path.is_some_and(|path| fs::remove_file(path).is_ok())
    }
}

thread_local! {
    /// Whether this thread writes to a database while the node runs. Only such a thread waits for
    /// space. If the disk is full when a node starts, the user gets an error instead.
    static IS_WRITER: Cell<bool> = const { Cell::new(false) };
}

/// Makes the current thread wait if the disk is full.
pub fn wait_on_this_thread() {
    IS_WRITER.set(true);
}

pub fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

/// Counts a writer while it waits for space.
struct Waiting<'a>(&'a AtomicUsize);

impl Waiting<'_> {
    fn start(count: &AtomicUsize) -> Waiting<'_> {
        count.fetch_add(1, Ordering::Relaxed);
        warn!("the disk is full, so this manager waits for space; its tasks keep running");
        Waiting(count)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
        info!("the disk has space again");
    }
}

/// Creates the reserve. The blocks of the file are allocated, although nothing is written.
fn create_reserve(path: &Path, bytes: u64) -> io::Result<()> {
    let file = fs::File::create(path)?;
    let allocated =
        retry_on_intr(|| rustix::fs::fallocate(&file, FallocateFlags::empty(), 0, bytes));
    if let Err(error) = allocated {
        fs::remove_file(path)?;
        return Err(error.into());
    }
    Ok(())
}
