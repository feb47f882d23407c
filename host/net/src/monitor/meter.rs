//! A histogram of the durations of requests, which many threads fill without a lock.
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The upper bounds of the buckets, in microseconds. One more bucket has no bound. Nodes exchange their
/// counts by position, so this list cannot change.
#[rustfmt::skip]
pub const BUCKET_BOUNDS_US: [u64; 44] = [
    25, 50, 75,
    100, 125, 175, 250, 350, 500, 700, 850,
    1_000, 1_250, 1_750, 2_500, 3_500, 5_000, 7_000, 8_500,
    10_000, 12_500, 17_500, 25_000, 35_000, 50_000, 70_000, 85_000,
    100_000, 125_000, 175_000, 250_000, 350_000, 500_000, 700_000, 850_000,
    1_000_000, 1_250_000, 1_750_000, 2_500_000, 3_500_000, 5_000_000, 7_000_000, 8_500_000,
    10_000_000,
];

#[derive(Debug)]
pub struct Meter {
    duration_us: AtomicU64,
    queued_us: AtomicU64,
    errors: AtomicU64,
    buckets: [AtomicU64; BUCKET_BOUNDS_US.len() + 1],
}

/// The content of a [`Meter`] at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// The sum of the durations of all requests.
    pub duration_us: u64,
    /// The part of it that they have waited for their task.
    pub queued_us: u64,
    /// The requests that got no response, or a status of 500 or more.
    pub errors: u64,
    /// The number of requests in each bucket of [`BUCKET_BOUNDS_US`].
    pub buckets: Vec<u64>,
}

impl Meter {
    pub fn count(&self, duration: Duration) {
        let micros = micros(duration);
        let bucket = BUCKET_BOUNDS_US.partition_point(|bound| *bound < micros);
        self.buckets[bucket].fetch_add(1, Ordering::Relaxed);
        self.duration_us.fetch_add(micros, Ordering::Relaxed);
    }

    pub fn count_error(&self, duration: Duration) {
        self.count(duration);
        self.errors.fetch_add(1, Ordering::Relaxed);
    }

    pub fn count_queued(&self, duration: Duration) {
        self.queued_us
            .fetch_add(micros(duration), Ordering::Relaxed);
    }

    pub fn counts(&self) -> Counts {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Counts {
            duration_us: read(&self.duration_us),
            queued_us: read(&self.queued_us),
            errors: read(&self.errors),
            buckets: self.buckets.iter().map(read).collect(),
        }
    }
}

impl Default for Meter {
    fn default() -> Meter {
        Meter {
            duration_us: AtomicU64::default(),
            queued_us: AtomicU64::default(),
            errors: AtomicU64::default(),
            buckets: std::array::from_fn(|_| AtomicU64::default()),
        }
    }
}

impl Counts {
    pub fn requests(&self) -> u64 {
        self.buckets
            .iter()
            .fold(0, |sum, count| sum.saturating_add(*count))
    }

    pub fn add(&mut self, other: &Counts) {
        self.duration_us += other.duration_us;
        self.queued_us += other.queued_us;
        self.errors += other.errors;
        self.buckets.resize(BUCKET_BOUNDS_US.len() + 1, 0);
        for (own, other) in self.buckets.iter_mut().zip(&other.buckets) {
            *own += other;
        }
    }
}

pub(super) fn micros(duration: Duration) -> u64 {
    duration.as_secs() * 1_000_000 + u64::from(duration.subsec_micros())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_includes_its_bound() {
        assert!(BUCKET_BOUNDS_US.is_sorted());
        let meter = Meter::default();
        for micros in [0, 25, 26, 10_000_000] {
            meter.count(Duration::from_micros(micros));
        }
        meter.count_error(Duration::from_secs(11));

        let counts = meter.counts();
        assert_eq!(counts.buckets[..2], [2, 1]);
        assert_eq!(counts.buckets[43..], [1, 1]);
        assert_eq!((counts.requests(), counts.errors), (5, 1));
        assert_eq!(counts.duration_us, 21_000_051);
    }
}
