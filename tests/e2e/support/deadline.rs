//! Deadlines in the time that a process can compute, so that a busy machine fails no test.
//!
//! With a load of 8 on 2 cores, a process has a core for a quarter of the time. A deadline of one minute then passes
//! after four. On an idle machine, it passes in real time.
use std::num::NonZero;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

/// How often a wait reads the load.
const LOAD_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Deadline {
    remaining: Duration,
    counted_until: Instant,
}

impl Deadline {
    pub(crate) fn after(timeout: Duration) -> Deadline {
        Deadline {
            remaining: timeout,
            counted_until: Instant::now(),
        }
    }

    pub(crate) fn has_passed(&mut self) -> bool {
        let elapsed = std::mem::replace(&mut self.counted_until, Instant::now()).elapsed();
        self.remaining = self.remaining.saturating_sub(elapsed.div_f64(slowdown()));
        self.remaining.is_zero()
    }

    /// Like [`Receiver::recv_timeout`].
    pub(crate) fn receive<T>(&mut self, from: &Receiver<T>) -> Result<T, RecvTimeoutError> {
        loop {
            match from.recv_timeout(LOAD_INTERVAL) {
                Err(RecvTimeoutError::Timeout) if !self.has_passed() => {}
                result => return result,
            }
        }
    }
}

/// The number of threads that want each core, and at least 1.
fn slowdown() -> f64 {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap();
    let load: f64 = text.split(' ').next().unwrap().parse().unwrap();
    let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
    (load / cores as f64).max(1.0)
}
