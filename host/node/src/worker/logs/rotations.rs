//! Counts the rotations of a task's log file. From their number, a reader knows which files it has
//! open, and whether it missed one.
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

/// Twice the number of rotations since the process started, plus one during a rotation.
#[derive(Default)]
pub(super) struct Rotations(AtomicU64);

impl Rotations {
    /// Runs a rotation, and counts it if it succeeds.
    pub(super) fn rotate<T>(&self, rotate: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        self.0.fetch_add(1, Ordering::SeqCst);
        let done = rotate();
        match done {
            Ok(_) => self.0.fetch_add(1, Ordering::SeqCst),
            Err(_) => self.0.fetch_sub(1, Ordering::SeqCst),
        };
        done
    }

    /// Returns the number of rotations, or `None` during a rotation.
    pub(super) fn count(&self) -> Option<u64> {
        let count = self.0.load(Ordering::SeqCst);
        count.is_multiple_of(2).then_some(count / 2)
    }
}
