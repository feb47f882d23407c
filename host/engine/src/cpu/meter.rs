//! The CPU time of a task: measured for `usage`, limited for `--limit-cpu`.
//!
//! `scheduler` reports the time of the guests, and `FileThreads` that of their file-system calls.
use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use minicloud_net::TaskNet;
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};

use crate::limits::CPU_BURST;

/// The CPU time of one task, summed over all its instances and its file-system calls.
pub struct CpuMeter {
    started: Instant,
    used_ns: AtomicU64,
    /// The time for network traffic that is already counted.
    traffic_ns: AtomicU64,
    /// `None` if the CPU time is not limited.
    limit: Option<CpuLimit>,
}

impl CpuMeter {
    /// `limit_millis` is in thousandths of a core. 0 means no limit.
    pub fn new(limit_millis: u32) -> CpuMeter {
        CpuMeter {
            started: Instant::now(),
            used_ns: AtomicU64::new(0),
            traffic_ns: AtomicU64::new(0),
            limit: (limit_millis > 0).then(|| CpuLimit::new(limit_millis)),
        }
    }

    pub fn used(&self) -> Duration {
        Duration::from_nanos(self.used_ns.load(Ordering::Relaxed))
    }

    /// Returns the time for the network traffic since the last call, and counts it if the task has a
    /// limit. This time is only an estimate, so it does not appear in the usage of other tasks.
    pub fn charge_traffic(&self, net: &TaskNet) -> Duration {
        let total_ns = net.cpu_time().as_nanos() as u64;
        let counted_ns = self.traffic_ns.fetch_max(total_ns, Ordering::Relaxed);
        let time = Duration::from_nanos(total_ns.saturating_sub(counted_ns));

        if self.limit.is_some() {
            self.charge(time);
        }
        time
    }

    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns how long the task has to wait before it uses more CPU time.
    pub fn wait(&self) -> Duration {
        self.charge(Duration::ZERO)
    }

    /// Counts CPU time that the task has just used. Returns how long it has to wait before it uses more.
    pub fn charge(&self, used: Duration) -> Duration {
        self.used_ns
            .fetch_add(used.as_nanos() as u64, Ordering::Relaxed);
        match &self.limit {
            Some(limit) => limit.charge(used, self.uptime()),
            None => Duration::ZERO,
        }
    }
}

/// A CPU limit, as a virtual clock.
///
/// Each turn advances the clock by the turn's length divided by the task's share of a core. While
/// the clock is ahead of real time, the task waits.
struct CpuLimit {
    limit_millis: u32,
    /// The virtual clock, as time since the start of the task.
    clock: Mutex<Duration>,
}

impl CpuLimit {
    fn new(limit_millis: u32) -> CpuLimit {
        CpuLimit {
            limit_millis,
            clock: Mutex::new(Duration::ZERO),
        }
    }

    /// Counts a turn that ended at `now`. Returns how long the task has to wait.
    fn charge(&self, turn: Duration, now: Duration) -> Duration {
        let mut clock = self.clock.lock();
        // The clock is at most `CPU_BURST` behind real time, so an idle task cannot save up more
        // than that.
        let start = (*clock).max(now.saturating_sub(CPU_BURST));
        *clock = start + turn * 1000 / self.limit_millis;
        clock.saturating_sub(now)
    }
}

/// Returns the CPU time that this thread has used. Waiting for a core or a disk uses none.
pub(crate) fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// Returns the CPU time that this thread has used since it last asked.
pub(crate) fn uncounted_thread_time() -> Duration {
    thread_local! {
        static COUNTED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    }

    let used = thread_time();
    used.saturating_sub(COUNTED.replace(used))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_a_limit_of_half_a_core_a_task_waits_as_long_as_it_ran() {
        let limit = CpuLimit::new(500);
        let mut now = Duration::from_secs(1);
        let mut ran = Duration::ZERO;
        while now < Duration::from_secs(2) {
            let turn = Duration::from_millis(1);
            ran += turn;
            now += turn;
            now += limit.charge(turn, now);
        }

        assert!(
            (490..=520).contains(&ran.as_millis()),
            "ran {ran:?} of one second"
        );
    }

    #[test]
    fn an_idle_task_saves_at_most_the_burst() {
        let limit = CpuLimit::new(1000);
        let now = Duration::from_secs(100);
        let turn = Duration::from_millis(5);
        assert_eq!(limit.charge(CPU_BURST, now), Duration::ZERO);
        assert_eq!(limit.charge(turn, now), turn);
    }
}
