//! Computes rates per second from two samples. The time between them comes from the clock of the
//! node.
use minicloud_client::types::NodeUsage;
use minicloud_core::task::TaskUsage;
use serde::Serialize;

/// Rates of a task, or the sums for several tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Rates {
    /// In percent of one core.
    pub cpu_percent: f64,
    pub requests_per_second: f64,
    pub received_bytes_per_second: f64,
    pub sent_bytes_per_second: f64,
}

impl Rates {
    /// The rates since the previous sample, or since the start of the task if there is none.
    pub(super) fn of_task(before: Option<&TaskUsage>, now: &TaskUsage) -> Rates {
        // If the uptime has decreased, the task was restarted and its counters began at zero.
        let before = before
            .filter(|before| before.uptime_us <= now.uptime_us)
            .copied()
            .unwrap_or_default();

        let seconds = seconds(before.uptime_us, now.uptime_us);
        let per_second = |before: u64, now: u64| rate(now.saturating_sub(before) as f64, seconds);
        Rates {
            cpu_percent: per_second(before.cpu_us, now.cpu_us) / 1e4,
            requests_per_second: per_second(before.requests, now.requests),
            received_bytes_per_second: per_second(before.received_bytes, now.received_bytes),
            sent_bytes_per_second: per_second(before.sent_bytes, now.sent_bytes),
        }
    }
}

impl std::iter::Sum for Rates {
    fn sum<I: Iterator<Item = Rates>>(rates: I) -> Rates {
        rates.fold(Rates::default(), |sum, rates| Rates {
            cpu_percent: sum.cpu_percent + rates.cpu_percent,
            requests_per_second: sum.requests_per_second + rates.requests_per_second,
            received_bytes_per_second: sum.received_bytes_per_second
                + rates.received_bytes_per_second,
            sent_bytes_per_second: sum.sent_bytes_per_second + rates.sent_bytes_per_second,
        })
    }
}

/// CPU usage of the process of a node, in percent of one core.
pub(super) fn cpu_percent_of_node(before: Option<&NodeUsage>, now: &NodeUsage) -> f64 {
    let before = before
        .filter(|before| before.uptime_us <= now.uptime_us)
        .copied()
        .unwrap_or_default();
    rate(
        now.cpu_us.saturating_sub(before.cpu_us) as f64,
        seconds(before.uptime_us, now.uptime_us),
    ) / 1e4
}

fn seconds(before_us: u64, now_us: u64) -> f64 {
    (now_us - before_us) as f64 / 1e6
}

fn rate(count: f64, seconds: f64) -> f64 {
    if seconds > 0.0 { count / seconds } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usage(uptime_us: u64, cpu_us: u64, requests: u64, received_bytes: u64) -> TaskUsage {
        TaskUsage {
            uptime_us,
            cpu_us,
            requests,
            received_bytes,
            ..TaskUsage::default()
        }
    }

    #[test]
    fn rates_use_the_clock_of_the_node() {
        let before = usage(1_000_000, 500_000, 10, 1_000);
        let now = usage(3_000_000, 1_500_000, 70, 1_000);
        let rates = Rates::of_task(Some(&before), &now);
        assert_eq!(
            (
                rates.cpu_percent,
                rates.requests_per_second,
                rates.received_bytes_per_second
            ),
            (50.0, 30.0, 0.0)
        );
    }

    #[test]
    fn without_a_previous_sample_rates_are_the_average_since_the_start() {
        assert_eq!(
            Rates::of_task(None, &usage(2_000_000, 0, 10, 0)).requests_per_second,
            5.0
        );
        assert_eq!(Rates::of_task(None, &usage(0, 0, 0, 0)), Rates::default());
    }

    #[test]
    fn equal_samples_and_restarted_counters_are_handled() {
        let now = usage(1_000_000, 10, 10, 10);
        assert_eq!(Rates::of_task(Some(&now), &now), Rates::default());
        let restarted = usage(500_000, 0, 5, 0);
        assert_eq!(
            Rates::of_task(Some(&now), &restarted).requests_per_second,
            10.0
        );
    }

    #[test]
    fn a_node_that_uses_two_cores_has_200_percent() {
        let before = NodeUsage {
            uptime_us: 0,
            cpu_us: 100,
            ..NodeUsage::default()
        };
        let now = NodeUsage {
            uptime_us: 500_000,
            cpu_us: 1_000_100,
            ..NodeUsage::default()
        };
        assert_eq!(cpu_percent_of_node(Some(&before), &now), 200.0);
    }
}
