//! The size limit of a volume.
//!
//! Every write counts as growth, even if it replaces data, and removals do not count at all. If this
//! estimate reaches the limit, the volume is measured. Only then can a write be refused.
mod usage;

use std::fs::File;
use std::path::PathBuf;
use std::sync::{Arc, Once, Weak};

use minicloud_core::task::LogStream;
use parking_lot::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};
use tokio::time::{Instant, sleep_until};

use super::tree::FileError;
use crate::spec::{HostMount, LogSink};
use crate::trap::bytes_text;
pub use usage::ENTRY_BYTES;

/// The space of one volume. All instances of a task share it.
pub struct Quota {
    folder: PathBuf,
    target: String,
    limit_bytes: u64,
    estimate: Mutex<Estimate>,
    /// A removed file uses space as long as it is open.
    open_files: Mutex<Vec<Weak<File>>>,
    /// Locked for writing during a measurement, and holds the earliest time for the next one.
    measuring: Arc<RwLock<Instant>>,
    log: LogSink,
    explained: Once,
}

#[derive(Default)]
struct Estimate {
    /// `None` until the first measurement, which waits for the first write.
    measured_bytes: Option<u64>,
    /// The sum of the grants that have ended since the last measurement began.
    written_bytes: u64,
    /// The sum of the grants that still exist.
    granted_bytes: u64,
}

/// Room for one write. Keep it until the write is done, because a measurement cannot see it earlier.
#[must_use]
pub struct Grant {
    quota: Arc<Quota>,
    bytes: u64,
}

/// Keeps measurements from starting. A file that moves during one could escape it.
pub type MoveGuard = OwnedRwLockReadGuard<Instant>;

impl Quota {
    /// Returns `None` if the mount has no size limit.
    pub fn of(mount: &HostMount, log: &LogSink) -> Option<Arc<Quota>> {
        Some(Arc::new(Quota {
            folder: mount.host.clone(),
            target: mount.guest.clone(),
            limit_bytes: mount.size_bytes?,
            estimate: Mutex::default(),
            open_files: Mutex::default(),
            measuring: Arc::new(RwLock::new(Instant::now())),
            log: log.clone(),
            explained: Once::new(),
        }))
    }

    /// Counts bytes that are about to be written. Returns `None` if that needs a measurement first.
    pub fn try_take(self: &Arc<Self>, bytes: u64) -> Option<Grant> {
        let mut estimate = self.estimate.lock();
        let unmeasured_bytes = estimate.written_bytes + estimate.granted_bytes + bytes;
        if estimate.measured_bytes?.saturating_add(unmeasured_bytes) > self.limit_bytes {
            return None;
        }

        estimate.granted_bytes += bytes;
        let quota = self.clone();
        Some(Grant { quota, bytes })
    }

    /// Counts bytes that are about to be written. Fails if the volume has no room for them.
    pub async fn take(self: Arc<Self>, bytes: u64) -> Result<Grant, FileError> {
        if let Some(grant) = self.try_take(bytes) {
            return Ok(grant);
        }

        // This holds a lock, so it must continue even if the guest does not wait for the result.
        let taken = tokio::spawn(self.take_after_measurement(bytes)).await;
        taken.unwrap_or(Err(FileError::NoSpace))
    }

    async fn take_after_measurement(self: Arc<Self>, bytes: u64) -> Result<Grant, FileError> {
        let mut next_start = self.measuring.clone().write_owned().await;
        if let Some(grant) = self.try_take(bytes) {
            return Ok(grant);
        }
        sleep_until(*next_start).await;

        let measurement = tokio::task::spawn_blocking(move || {
            let began = Instant::now();
            self.measure();
            // A task with a full volume must not keep a thread busy all the time.
            *next_start = Instant::now() + began.elapsed();
            self.take_or_explain(bytes)
        });
        measurement.await.unwrap_or(Err(FileError::NoSpace))
    }

    pub async fn guard_move(&self) -> MoveGuard {
        self.measuring.clone().read_owned().await
    }

    /// Counts a file even if it is removed while it is open.
    pub fn watch(&self, file: &Arc<File>) {
        let mut open_files = self.open_files.lock();
        open_files.retain(|file| file.strong_count() > 0);
        open_files.push(Arc::downgrade(file));
    }

    fn measure(&self) {
        let written_before = self.estimate.lock().written_bytes;
        let in_folder = usage::of_folder(&self.folder);
        let open_files = self.open_files.lock().clone();
        let removed = usage::of_removed_files(open_files.iter().filter_map(Weak::upgrade));

        let measured_bytes = match in_folder {
            Ok(bytes) => bytes.saturating_add(removed),
            Err(error) => {
                self.report(&format!("cannot be measured: {error}"));
                u64::MAX
            }
        };

        // The measurement may have missed what was written in the meantime.
        let mut estimate = self.estimate.lock();
        estimate.measured_bytes = Some(measured_bytes);
        estimate.written_bytes -= written_before;
    }

    fn take_or_explain(self: &Arc<Self>, bytes: u64) -> Result<Grant, FileError> {
        if let Some(grant) = self.try_take(bytes) {
            return Ok(grant);
        }

        let limit = bytes_text(self.limit_bytes);
        self.report(&format!(
            "has reached its size limit of {limit}; remove files, or mount it with a larger 'size='"
        ));
        Err(FileError::NoSpace)
    }

    /// Writes the first problem to the log of the task. The error of WASI has no room for a reason.
    fn report(&self, problem: &str) {
        self.explained.call_once(|| {
            let line = format!("minicloud: the volume at {} {problem}", self.target);
            (self.log)(LogStream::Stderr, line.as_bytes());
        });
    }
}

impl Drop for Grant {
    fn drop(&mut self) {
        let mut estimate = self.quota.estimate.lock();
        estimate.granted_bytes -= self.bytes;
        estimate.written_bytes += self.bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_measurement_does_not_forget_a_write_that_has_not_happened_yet() {
        let folder = tempfile::tempdir().unwrap();
        let mount = HostMount {
            host: folder.path().to_owned(),
            guest: "/data".into(),
            read_only: false,
            size_bytes: Some(8 << 20),
        };
        let log: LogSink = Arc::new(|_, _| {});
        let quota = Quota::of(&mount, &log).unwrap();

        let first = quota.clone().take(7 << 20).await.unwrap();
        assert!(quota.clone().take(7 << 20).await.is_err());
        drop(first);
        assert!(quota.take(7 << 20).await.is_ok());
    }
}
