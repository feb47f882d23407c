//! The size limit of a volume.
//!
//! Every write counts as growth, even if it replaces data, and removals do not count at all. If this
//! estimate reaches the limit, the volume is measured. Only then can a write be refused.
mod usage;

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Once, Weak};
use std::time::Instant;

use minicloud_core::task::LogStream;
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::tree::FileError;
use crate::error::bytes_text;
use crate::spec::{HostMount, LogSink};
pub use usage::ENTRY_BYTES;

/// The space of one volume. All instances of a task share it.
pub struct Quota {
    folder: PathBuf,
    target: String,
    limit_bytes: u64,
    /// A measurement locks this for writing. Every change except a removal locks it for reading. `None`
    /// until the first measurement, which waits for the first change.
    measurement: RwLock<Option<Measurement>>,
    /// The growth since the last measurement.
    grown_bytes: AtomicU64,
    /// A removed file uses space as long as it is open.
    open_files: Mutex<Vec<Weak<File>>>,
    /// Until then, the disk of the volume certainly has space.
    pub(super) ample_until: Mutex<Instant>,
    log: LogSink,
    explained: Once,
}

#[derive(Clone, Copy)]
struct Measurement {
    began: Instant,
    used_bytes: u64,
}

/// Permits one change. No measurement runs while it exists, because it could miss the change.
#[must_use]
pub struct Grant<'a> {
    _lock: RwLockReadGuard<'a, Option<Measurement>>,
}

impl Quota {
    /// Returns `None` if the mount has no size limit.
    pub fn of(mount: &HostMount, log: &LogSink) -> Option<Arc<Quota>> {
        Some(Arc::new(Quota {
            folder: mount.host.clone(),
            target: mount.guest.clone(),
            limit_bytes: mount.size_bytes?,
            measurement: RwLock::default(),
            grown_bytes: AtomicU64::new(0),
            open_files: Mutex::default(),
            ample_until: Mutex::new(Instant::now()),
            log: log.clone(),
            explained: Once::new(),
        }))
    }

    /// Counts the growth of a change that is about to happen. Fails if the volume has no room for it.
    ///
    /// This can block for a measurement. `growth_bytes` is called with the lock held, so that no
    /// measurement can see another length of the file than it does.
    pub fn take(&self, growth_bytes: impl Fn() -> u64) -> Result<Grant<'_>, FileError> {
        let asked = Instant::now();
        let last = self.measurement.read();
        if self.grow(*last, growth_bytes()) {
            return Ok(Grant { _lock: last });
        }
        drop(last);

        let mut last = self.measurement.write();
        let bytes = growth_bytes();
        let mut fits = self.grow(*last, bytes);

        // All changes that have waited for one measurement share its result.
        let is_exact = last.is_some_and(|last| last.began > asked)
            && self.grown_bytes.load(Ordering::Relaxed) == 0;
        if !fits && !is_exact {
            *last = Some(self.measure());
            fits = self.grow(*last, bytes);
        }

        if !fits {
            let limit = bytes_text(self.limit_bytes);
            self.report(&format!(
                "has reached its size limit of {limit}; remove files, or mount it with a larger 'size='"
            ));
            return Err(FileError::NoSpace);
        }

        let last = RwLockWriteGuard::downgrade(last);
        Ok(Grant { _lock: last })
    }

    /// Counts growth that has happened already.
    pub fn add(&self, bytes: u64) {
        self.grown_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts a file even if it is removed while it is open.
    pub fn watch(&self, file: &Arc<File>) {
        let mut open_files = self.open_files.lock();
        open_files.retain(|file| file.strong_count() > 0);
        open_files.push(Arc::downgrade(file));
    }

    /// Adds to the estimate, unless it would then exceed the limit.
    fn grow(&self, last: Option<Measurement>, bytes: u64) -> bool {
        let room_bytes = last.map_or(0, |last| self.limit_bytes.saturating_sub(last.used_bytes));
        let add = |grown: u64| grown.checked_add(bytes).filter(|sum| *sum <= room_bytes);

        self.grown_bytes
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, add)
            .is_ok()
    }

    fn measure(&self) -> Measurement {
        let began = Instant::now();
        self.grown_bytes.store(0, Ordering::Relaxed);

        let in_folder = usage::of_folder(&self.folder);
        let open_files = self.open_files.lock().clone();
        let removed = usage::of_removed_files(open_files.iter().filter_map(Weak::upgrade));

        let used_bytes = match in_folder {
            Ok(bytes) => bytes.saturating_add(removed),
            Err(error) => {
                self.report(&format!("cannot be measured: {error}"));
                u64::MAX
            }
        };
        Measurement { began, used_bytes }
    }

    /// Writes the first problem to the log of the task. The error of WASI has no room for a reason.
    fn report(&self, problem: &str) {
        self.explained.call_once(|| {
            let line = format!("minicloud: the volume at {} {problem}", self.target);
            (self.log)(LogStream::Stderr, line.as_bytes());
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_waits_for_a_change_that_has_not_happened_yet() {
        let folder = tempfile::tempdir().unwrap();
        let mount = HostMount {
            host: folder.path().to_owned(),
            guest: "/data".into(),
            read_only: false,
            size_bytes: Some(8 << 20),
        };
        let log: LogSink = Arc::new(|_, _| {});
        let quota = Quota::of(&mount, &log).unwrap();
        let file = File::create(folder.path().join("file")).unwrap();

        std::thread::scope(|scope| {
            let first = quota.take(|| 7 << 20).unwrap();
            let second = scope.spawn(|| quota.take(|| 7 << 20).is_ok());
            while !second.is_finished() && quota.measurement.try_read().is_some() {
                std::thread::yield_now();
            }

            file.set_len(7 << 20).unwrap();
            drop(first);
            assert!(!second.join().unwrap());
        });

        file.set_len(0).unwrap();
        assert!(quota.take(|| 7 << 20).is_ok());
    }
}
