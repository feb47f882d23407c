//! The locks of a database file.
//!
//! WASI has no file locks. Between tasks, the lock is therefore the folder `NAME.lock`, as for every other SQLite in
//! a task. The node removes it if its task is killed. The connections of this task share the folder, and have the
//! usual levels among themselves, so several of them can read at once.
//!
//! Invariant: a connection gets a level above SHARED only if this task has had the folder since it got SHARED.
//!
//! Source: <https://sqlite.org/lockingv3.html>.
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::rc::{Rc, Weak};
use std::time::{Duration, Instant};

use libsqlite3_sys as ffi;
use wasip2::filesystem::types::ErrorCode;

use super::disk;

/// Another task may leave the folder free only for a moment between its transactions.
const RETRY_INTERVAL: Duration = Duration::from_millis(1);

thread_local! {
    static FILES: RefCell<BTreeMap<String, Weak<Shared>>> = RefCell::default();
    static PATIENCE: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// The lock of one connection.
pub struct Lock {
    shared: Rc<Shared>,
    level: c_int,
}

/// What the connections to one file share.
#[derive(Default)]
struct Shared {
    folder: String,
    readers: Cell<u32>,
    /// The level of the one connection that has more than SHARED.
    writer: Cell<c_int>,
    /// On a full or read-only volume, connections read without the folder. A writer then gets this code.
    refusal: Cell<Option<c_int>>,
}

/// SQLite wants to sleep before it tries a lock again. The next attempt spends that time watching the folder instead.
///
/// A connection that waits for another one of this task thus fails at once. That one could not go on meanwhile.
pub fn allow_waiting(time: Duration) {
    PATIENCE.set(time);
}

impl Lock {
    pub fn new(path: &str) -> Self {
        let shared = FILES.with_borrow_mut(|files| {
            files.retain(|_, file| file.strong_count() > 0);
            let shared = files.get(path).and_then(Weak::upgrade).unwrap_or_else(|| {
                Rc::new(Shared {
                    folder: format!("{path}.lock"),
                    ..Shared::default()
                })
            });
            files.insert(path.to_owned(), Rc::downgrade(&shared));
            shared
        });
        let level = ffi::SQLITE_LOCK_NONE;
        Self { shared, level }
    }

    pub fn raise(&mut self, level: c_int) -> Result<(), c_int> {
        let (shared, patience) = (&self.shared, PATIENCE.take());
        if level <= self.level {
            return Ok(());
        }

        if level == ffi::SQLITE_LOCK_SHARED {
            if shared.writer.get() >= ffi::SQLITE_LOCK_PENDING {
                return Err(ffi::SQLITE_BUSY);
            }
            if shared.readers.get() == 0 {
                shared.take_folder(patience)?;
            }
            shared.readers.update(|count| count + 1);
            self.level = level;
            return Ok(());
        }

        if let Some(code) = shared.refusal.get() {
            return Err(code);
        }
        if self.level == ffi::SQLITE_LOCK_SHARED && self.is_reserved() {
            return Err(ffi::SQLITE_BUSY);
        }

        let must_wait = level == ffi::SQLITE_LOCK_EXCLUSIVE && shared.readers.get() > 1;
        self.level = if must_wait {
            ffi::SQLITE_LOCK_PENDING
        } else {
            level
        };
        shared.writer.set(self.level);
        if must_wait {
            Err(ffi::SQLITE_BUSY)
        } else {
            Ok(())
        }
    }

    /// The level is SHARED or NONE.
    pub fn lower(&mut self, level: c_int) -> disk::Result<()> {
        if level >= self.level {
            return Ok(());
        }

        let shared = &self.shared;
        if std::mem::replace(&mut self.level, level) > ffi::SQLITE_LOCK_SHARED {
            shared.writer.set(ffi::SQLITE_LOCK_NONE);
        }
        if level == ffi::SQLITE_LOCK_NONE {
            shared.readers.update(|count| count - 1);
            if shared.readers.get() == 0 && shared.refusal.take().is_none() {
                return disk::remove_folder(&shared.folder);
            }
        }
        Ok(())
    }

    pub fn is_reserved(&self) -> bool {
        self.shared.writer.get() != ffi::SQLITE_LOCK_NONE
    }

    /// Whether the connection reads although another task could write.
    pub fn is_unprotected(&self) -> bool {
        self.level != ffi::SQLITE_LOCK_NONE && self.shared.refusal.get().is_some()
    }

    pub fn folder_exists(&self) -> bool {
        self.shared.folder_exists()
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        self.lower(ffi::SQLITE_LOCK_NONE).ok();
    }
}

impl Shared {
    fn take_folder(&self, patience: Duration) -> Result<(), c_int> {
        let start = Instant::now();
        loop {
            let refusal = match disk::create_folder(&self.folder) {
                Ok(()) => return Ok(()),
                Err(ErrorCode::Exist) => None,
                Err(code) if disk::is_full(code) => Some(ffi::SQLITE_FULL),
                Err(code) if disk::is_read_only(code) => Some(ffi::SQLITE_READONLY),
                Err(_) => return Err(ffi::SQLITE_IOERR_LOCK),
            };
            if refusal.is_some() && !self.folder_exists() {
                self.refusal.set(refusal);
                return Ok(());
            }

            if start.elapsed() >= patience {
                return Err(ffi::SQLITE_BUSY);
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    fn folder_exists(&self) -> bool {
        disk::length(&self.folder) != Ok(None)
    }
}
