//! Keeps all writers of a folder together within its size limit.
//!
//! Every write counts as growth, even if it replaces data, and removals do not count at all. If this
//! estimate reaches the limit, the folder is measured. Only then can a write be refused.
mod walk;

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Instant;

use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

pub use walk::ENTRY_BYTES;

/// The space that one folder uses. All its writers must share this.
#[derive(Default)]
pub struct Usage {
    /// A measurement locks this for writing. Every change except a removal locks it for reading. `None`
    /// until the first measurement, which waits for the first change.
    measurement: RwLock<Option<Measurement>>,
    /// The growth since the last measurement.
    grown_bytes: AtomicU64,
    /// A removed file uses space as long as it is open.
    open_files: Mutex<Vec<Weak<File>>>,
}

/// The limit of one writer. It stays as it was when the writer started.
pub struct Limit {
    usage: Arc<Usage>,
    folder: PathBuf,
    bytes: u64,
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

/// Why a folder may not grow. The text follows the name of the folder.
#[derive(Debug, thiserror::Error)]
pub enum NoRoom {
    #[error("would exceed its size limit; mount it with a larger 'size='")]
    Full,
    #[error("cannot be measured: {0}")]
    Unmeasurable(#[source] io::Error),
}

impl Limit {
    pub fn new(usage: Arc<Usage>, folder: PathBuf, bytes: u64) -> Limit {
        Limit {
            usage,
            folder,
            bytes,
        }
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Counts the growth of a change that is about to happen. The caller must have no other grant.
    ///
    /// This can block for a measurement. `growth_bytes` is called with the lock held, so that no
    /// measurement can see another length of the file than it does.
    pub fn take(&self, growth_bytes: impl Fn() -> u64) -> Result<Grant<'_>, NoRoom> {
        let asked = Instant::now();
        let last = self.usage.measurement.read();
        if self.grow(*last, growth_bytes()) {
            return Ok(Grant { _lock: last });
        }
        drop(last);

        let mut last = self.usage.measurement.write();
        let bytes = growth_bytes();
        if !self.grow(*last, bytes) {
            // All changes that have waited for one measurement share its result.
            let is_exact = last.is_some_and(|last| last.began > asked)
                && self.usage.grown_bytes.load(Ordering::Relaxed) == 0;
            if is_exact {
                return Err(NoRoom::Full);
            }

            self.measure(&mut last).map_err(NoRoom::Unmeasurable)?;
            if !self.grow(*last, bytes) {
                return Err(NoRoom::Full);
            }
        }

        let last = RwLockWriteGuard::downgrade(last);
        Ok(Grant { _lock: last })
    }

    /// Counts a file even if it is removed while it is open.
    pub fn watch(&self, file: &Arc<File>) {
        let mut open_files = self.usage.open_files.lock();
        open_files.retain(|file| file.strong_count() > 0);
        open_files.push(Arc::downgrade(file));
    }

    /// Adds to the estimate, unless it would then exceed the limit. A change without growth always fits.
    fn grow(&self, last: Option<Measurement>, bytes: u64) -> bool {
        let room_bytes = last.map_or(0, |last| self.bytes.saturating_sub(last.used_bytes));
        let add = |grown: u64| grown.checked_add(bytes).filter(|sum| *sum <= room_bytes);

        let (grown, order) = (&self.usage.grown_bytes, Ordering::Relaxed);
        bytes == 0 || grown.fetch_update(order, order, add).is_ok()
    }

    /// A folder that cannot be measured counts as full.
    fn measure(&self, last: &mut Option<Measurement>) -> io::Result<()> {
        let measurement = last.insert(Measurement {
            began: Instant::now(),
            used_bytes: u64::MAX,
        });
        self.usage.grown_bytes.store(0, Ordering::Relaxed);

        let in_folder = walk::of_folder(&self.folder)?;
        let open_files = self.usage.open_files.lock().clone();
        let removed = walk::of_removed_files(open_files.iter().filter_map(Weak::upgrade));
        measurement.used_bytes = in_folder.saturating_add(removed);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_waits_for_the_change_of_another_writer() {
        let (folder, usage) = (tempfile::tempdir().unwrap(), Arc::<Usage>::default());
        let [one, other] =
            [(); 2].map(|()| Limit::new(usage.clone(), folder.path().into(), 8 << 20));
        let file = File::create(folder.path().join("file")).unwrap();

        std::thread::scope(|scope| {
            let first = one.take(|| 7 << 20).unwrap();
            let second = scope.spawn(|| other.take(|| 7 << 20).is_ok());
            while !second.is_finished() && usage.measurement.try_read().is_some() {
                std::thread::yield_now();
            }

            file.set_len(7 << 20).unwrap();
            drop(first);
            assert!(!second.join().unwrap());
        });

        file.set_len(0).unwrap();
        assert!(other.take(|| 7 << 20).is_ok());
    }

    #[test]
    fn a_folder_that_cannot_be_measured_can_change_but_not_grow() {
        let folder = tempfile::tempdir().unwrap();
        let limit = Limit::new(Arc::default(), folder.path().join("missing"), 8 << 20);
        assert!(matches!(limit.take(|| 1), Err(NoRoom::Unmeasurable(_))));
        assert!(limit.take(|| 0).is_ok());
    }
}
