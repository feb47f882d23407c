//! Delays a slow sync a little, so that more commits share it.
//!
//! The clients of one sync get their answers together, and send their next commits a moment after the following sync has
//! begun. Without a delay, they would form two groups that take turns, and each commit would wait for two syncs.
//!
//! A sync therefore waits for as many commits as the one before it has covered. Now and then, one waits for its whole
//! time, which shows whether there are more clients. A single client waits only then.

use std::cell::Cell;
use std::time::Duration;

use crate::limits::{GATHERING_MAX, GATHERING_PROBE_INTERVAL, SYNC_SLOW};

#[derive(Default)]
pub struct Gathering {
    /// The shorter of the last two syncs, so that one pause of the disk causes no delay.
    sync_time: Cell<Duration>,
    last_sync_time: Cell<Duration>,
    /// The commits that the last sync has covered.
    expected: Cell<u64>,
    slow_syncs: Cell<u32>,
    /// The latest time at which the next sync begins.
    due: Cell<Option<Duration>>,
}

impl Gathering {
    /// Returns how long a request waits before it syncs. `commits` is the number of those that are not synced.
    pub fn delay(&self, now: impl FnOnce() -> Duration, commits: u64) -> Duration {
        let is_probe = self
            .slow_syncs
            .get()
            .is_multiple_of(GATHERING_PROBE_INTERVAL);
        if self.sync_time.get() < SYNC_SLOW || (commits >= self.expected.get() && !is_probe) {
            return Duration::ZERO;
        }

        let (now, longest) = (now(), GATHERING_MAX.min(self.sync_time.get() / 2));
        let due = self.due.get().unwrap_or(now + longest);
        self.due.set(Some(due));
        due.saturating_sub(now)
    }

    /// Notes a sync of so many commits that has taken this time.
    pub fn synced(&self, time: Duration, commits: u64) {
        if self.sync_time.get() >= SYNC_SLOW {
            self.slow_syncs.update(|count| count.wrapping_add(1));
        }
        self.sync_time
            .set(time.min(self.last_sync_time.replace(time)));
        self.expected.set(commits);
        self.due.set(None);
    }
}
