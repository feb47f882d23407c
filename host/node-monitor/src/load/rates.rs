//! The requests of a flow in one second, with their latency.
use minicloud_client::types::Traffic;
use minicloud_net::monitor::{BUCKET_BOUNDS_US, Counts};

#[derive(Clone, Debug, Default)]
pub struct Rates {
    pub requests: f64,
    pub errors: f64,
    /// The sum of the durations in one second. It equals the mean number of open requests.
    pub open: f64,
    /// The part of `open` that waits for a task.
    pub queued: f64,
    /// Empty without requests.
    buckets: Vec<f64>,
}

impl Rates {
    pub(crate) fn between(old: Option<&Counts>, new: &Counts, seconds: f64) -> Rates {
        let none = Counts::default();
        let old = old.unwrap_or(&none);
        let rate = |new: u64, old: u64| new.saturating_sub(old) as f64 / seconds;
        if new.requests() <= old.requests() {
            return Rates::default();
        }

        let earlier = old.buckets.iter().chain(std::iter::repeat(&0));
        Rates {
            requests: rate(new.requests(), old.requests()),
            errors: rate(new.errors, old.errors),
            open: rate(new.duration_us, old.duration_us) / 1e6,
            queued: rate(new.queued_us, old.queued_us) / 1e6,
            buckets: new
                .buckets
                .iter()
                .zip(earlier)
                .map(|(new, old)| rate(*new, *old))
                .collect(),
        }
    }

    pub fn add(&mut self, other: &Rates) {
        self.requests += other.requests;
        self.errors += other.errors;
        self.open += other.open;
        self.queued += other.queued;

        self.buckets
            .resize(self.buckets.len().max(other.buckets.len()), 0.0);
        for (own, other) in self.buckets.iter_mut().zip(&other.buckets) {
            *own += other;
        }
    }

    /// The mean duration of a request, in seconds.
    pub fn mean(&self) -> Option<f64> {
        (self.requests > 0.0).then(|| self.open / self.requests)
    }

    /// Estimates the duration in seconds that this share of the requests does not exceed.
    pub fn quantile(&self, share: f64) -> Option<f64> {
        let mean = self.mean()?;
        let (mut remaining, mut lower) = (self.requests * share, 0.0);
        for (requests, bound) in self.buckets.iter().zip(BUCKET_BOUNDS_US) {
            let upper = bound as f64 / 1e6;
            if *requests >= remaining {
                return Some(lower + (upper - lower) * remaining / requests);
            }
            (remaining, lower) = (remaining - requests, upper);
        }
        Some(lower.max(mean))
    }

    pub fn traffic(&self) -> Traffic {
        Traffic {
            requests_per_second: self.requests,
            errors_per_second: self.errors,
            latency_ms: self.mean().map(|seconds| seconds * 1e3),
            latency_p95_ms: self.quantile(0.95).map(|seconds| seconds * 1e3),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use minicloud_net::monitor::Meter;

    use super::*;

    #[test]
    fn quantiles_are_close_to_the_real_ones() {
        let meter = Meter::default();
        (1..=1_000).for_each(|millis| meter.count(Duration::from_millis(millis)));
        let traffic = Rates::between(None, &meter.counts(), 2.0).traffic();

        assert_eq!(traffic.requests_per_second, 500.0);
        assert!((traffic.latency_ms.unwrap() - 500.5).abs() < 0.001);
        assert!((traffic.latency_p95_ms.unwrap() - 950.0).abs() < 1.0);
        assert_eq!(Rates::default().traffic(), Traffic::default());
    }
}
