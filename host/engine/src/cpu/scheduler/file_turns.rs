//! Lets a guest that makes file-system calls take its turns on a thread that may wait for a disk.
//!
//! Its calls then run at once. Otherwise each one changes threads twice, which takes several times as long
//! as a write to the page cache. Only one guest of a task does this at a time.
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::Pool;
use crate::cpu::meter::uncounted_thread_time;

thread_local! {
    /// How long the current turn has waited for `fsync`. `None` if it must not block.
    static SYNCED_FOR: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// What the CPU scheduler and the file-system calls of one task share.
pub struct FileTurns {
    pub(super) normal: Arc<Pool>,
    /// The threads for the turns and the calls of busy tasks.
    pub background: Arc<Pool>,
    /// Whether the task has made a call since the scheduler has last looked.
    has_called: AtomicBool,
    is_taken: AtomicBool,
    is_forbidden: AtomicBool,
}

/// The right to take turns on such a thread, until it is dropped.
pub(super) struct FileTurn(Arc<FileTurns>);

impl FileTurns {
    pub fn new(normal: &Arc<Pool>, background: &Arc<Pool>) -> Arc<FileTurns> {
        Arc::new(FileTurns {
            normal: normal.clone(),
            background: background.clone(),
            has_called: AtomicBool::new(false),
            is_taken: AtomicBool::new(false),
            is_forbidden: AtomicBool::new(false),
        })
    }

    /// Notes a call. Returns whether it may block this thread.
    pub fn note_call(&self) -> bool {
        if self.is_forbidden.load(Ordering::Relaxed) {
            return false;
        }
        self.has_called.store(true, Ordering::Relaxed);
        synced_for().is_some()
    }

    /// For a task whose instances do other work while a call runs.
    pub fn forbid(&self) {
        self.is_forbidden.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_wanted(&self) -> bool {
        self.has_called.load(Ordering::Relaxed) && !self.is_taken.load(Ordering::Relaxed)
    }

    pub(super) fn take(self: &Arc<Self>) -> Option<FileTurn> {
        let is_ours = self.is_wanted() && !self.is_taken.swap(true, Ordering::Acquire);
        is_ours.then(|| FileTurn(self.clone()))
    }
}

impl FileTurn {
    /// Runs a turn, which must not panic. Also returns whether the task has made a call in it.
    pub(super) fn run<T>(&self, turn: impl FnOnce() -> T) -> (T, bool) {
        self.0.has_called.store(false, Ordering::Relaxed);
        SYNCED_FOR.set(Some(Duration::ZERO));
        let result = turn();
        SYNCED_FOR.set(None);

        // The turn has counted its time. The next call on this thread must not count it again.
        uncounted_thread_time();
        (result, self.0.has_called.load(Ordering::Relaxed))
    }
}

impl Drop for FileTurn {
    fn drop(&mut self) {
        self.0.is_taken.store(false, Ordering::Release);
    }
}

/// Returns `None` unless the current turn may block.
///
/// This is never inlined, because a guest can continue on another thread in the middle of a function.
#[inline(never)]
pub(super) fn synced_for() -> Option<Duration> {
    SYNCED_FOR.get()
}

/// Runs an `fsync`. Its duration counts as a pause of the guest, as it does on another thread.
#[inline(never)]
pub(crate) fn while_syncing<T>(sync: impl FnOnce() -> T) -> T {
    let (began, result) = (Instant::now(), sync());
    SYNCED_FOR.set(SYNCED_FOR.get().map(|earlier| earlier + began.elapsed()));
    result
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cpu::meter::thread_time;
    use crate::cpu::scheduler::Priority;

    #[tokio::test]
    async fn the_next_call_on_a_thread_does_not_pay_for_a_turn() {
        let runtime = tokio::runtime::Handle::current();
        let pool = Pool::new("test", 1, Priority::NORMAL, &runtime);
        let turns = FileTurns::new(&pool, &pool);
        turns.note_call();

        let work = Duration::from_millis(50);
        let end = thread_time() + work;
        turns.take().unwrap().run(|| while thread_time() < end {});
        assert!(uncounted_thread_time() < work);
    }
}
