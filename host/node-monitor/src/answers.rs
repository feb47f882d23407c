//! Judges an update by the answers of its tasks.
//!
//! The new tasks fail if they exceed a limit of the service, and are also worse than the old tasks in the same time.
//! A database that is down is thus not blamed on the update. Both limits become a share of bad answers, and a share
//! counts only if chance does not explain it.
use std::collections::BTreeMap;
use std::time::Duration;

use minicloud_core::id::{Index, TaskId};
use minicloud_core::spec::Automation;
use minicloud_core::state::{ClusterState, Service};
use minicloud_net::monitor::{BUCKET_BOUNDS_US, Counts};

use crate::limits::{UPDATE_ANSWERS_ENOUGH, UPDATE_ANSWERS_WAIT};
use crate::load::Rates;
use crate::text::{number, seconds};

/// The share of requests that may be slower than the limit for the latency.
const SLOW_SHARE: f64 = 0.05;
/// If the old tasks are near that limit or above it, the new ones may take this many times as long.
const SLOWER_THAN_OLD: f64 = 1.5;
/// The number of bad answers must exceed the expected one by this many standard deviations.
const DEVIATIONS: f64 = 3.0;
/// Until the wait is over, fewer bad answers prove nothing.
const BAD_ANSWERS_MIN: u64 = 3;

/// What the leader has learned about one update. It keeps the answers of tasks that have ended.
#[derive(Debug, Default)]
pub struct Trial {
    template_version: Index,
    answers: BTreeMap<TaskId, (Index, Counts)>,
    /// When a new task first reported, on any monotonic clock.
    began: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Approve,
    /// The text has the figures.
    Fail(String),
}

impl Trial {
    /// `reported` has the counts of any tasks since their update began. Returns `None` while nothing is to be done.
    pub fn judge(
        &mut self,
        now: Duration,
        state: &ClusterState,
        service: &Service,
        reported: &BTreeMap<TaskId, Counts>,
    ) -> Option<Verdict> {
        if self.template_version != service.template_version {
            *self = Trial {
                template_version: service.template_version,
                ..Trial::default()
            };
        }
        for task in state.tasks_of_service(service.id) {
            let Some(counts) = reported.get(&task.id) else {
                continue;
            };
            self.answers
                .insert(task.id, (task.template_version, counts.clone()));
            if task.template_version == self.template_version && task.is_running() {
                self.began.get_or_insert(now);
            }
        }

        let (mut new, mut old) = (Counts::default(), Counts::default());
        for (version, counts) in self.answers.values() {
            let sum = if *version == self.template_version {
                &mut new
            } else {
                &mut old
            };
            sum.add(counts);
        }

        let (watched, monitor) = (
            now.saturating_sub(self.began?),
            service.spec.update.monitor(),
        );
        let is_late = watched >= UPDATE_ANSWERS_WAIT.max(monitor);
        let bad_min = if is_late { 1 } else { BAD_ANSWERS_MIN };
        if let Some(failure) = failure(&service.spec.automation, &new, &old, bad_min) {
            return Some(Verdict::Fail(failure));
        }

        let is_enough = watched >= monitor && new.requests() >= UPDATE_ANSWERS_ENOUGH;
        (service.awaits_approval() && (is_enough || is_late)).then_some(Verdict::Approve)
    }
}

fn failure(limits: &Automation, new: &Counts, old: &Counts, bad_min: u64) -> Option<String> {
    let (requests, old_requests) = (new.requests(), old.requests());
    let exceeds = |bad: u64, old_bad: u64, allowed: f64| {
        let share = allowed.max(old_bad as f64 / old_requests.max(1) as f64);
        // The share of the old tasks is only an estimate too.
        let uncertainty = if share > allowed {
            1.0 + requests as f64 / old_requests as f64
        } else {
            1.0
        };
        let deviation = (requests as f64 * share * (1.0 - share) * uncertainty).sqrt();
        bad >= bad_min && bad as f64 > requests as f64 * share + DEVIATIONS * deviation
    };

    if let Some(limit) = limits.update_max_error_ppm.map(|ppm| f64::from(ppm) / 1e6)
        && exceeds(new.errors, old.errors, limit)
    {
        let (errors, old_errors, percent) = (
            new.errors,
            old.errors,
            number(100.0 * new.errors as f64 / requests as f64),
        );
        return Some(format!(
            "{errors} of {requests} requests to new tasks failed ({percent} %), and {old_errors} of {old_requests} to \
             old ones; the limit is {} %",
            (limit * 1e6).round() / 1e4
        ));
    }

    let limit = limits.update_max_latency_ms? as f64 / 1e3;
    let p95 = |counts: &Counts| Rates::between(None, counts, 1.0).quantile(1.0 - SLOW_SHARE);
    let bound = limit.max(SLOWER_THAN_OLD * p95(old).unwrap_or(0.0));
    exceeds(slower_than(new, bound), slower_than(old, bound), SLOW_SHARE).then(|| {
        format!(
            "new tasks need up to {} for 95 % of {requests} requests, and old ones {}; the limit is {}",
            p95(new).map(seconds).unwrap_or_default(),
            p95(old).map_or("had none".to_owned(), seconds),
            seconds(limit)
        )
    })
}

/// Counts the requests that have certainly taken longer than this many seconds.
fn slower_than(counts: &Counts, bound: f64) -> u64 {
    let bound_us = ((bound * 1e6) as u64).min(BUCKET_BOUNDS_US[BUCKET_BOUNDS_US.len() - 1]);
    let first = BUCKET_BOUNDS_US.partition_point(|upper| *upper < bound_us) + 1;
    counts.buckets.iter().skip(first).sum()
}

#[cfg(test)]
mod tests {
    use minicloud_net::monitor::Meter;

    use super::*;

    fn answers(good: u32, failed: u32, millis: u64) -> Counts {
        let (meter, duration) = (Meter::default(), Duration::from_millis(millis));
        (0..good).for_each(|_| meter.count(duration));
        (0..failed).for_each(|_| meter.count_error(duration));
        meter.counts()
    }

    fn judged(new: &Counts, old: &Counts) -> String {
        let limits = Automation {
            update_max_error_ppm: Some(10_000),
            update_max_latency_ms: Some(100),
            ..Automation::default()
        };
        failure(&limits, new, old, BAD_ANSWERS_MIN).unwrap_or_default()
    }

    #[test]
    fn errors_count_if_they_are_above_the_limit_and_new() {
        let healthy = answers(500, 0, 5);
        assert_eq!(
            judged(&answers(0, 3, 5), &healthy),
            "3 of 3 requests to new tasks failed (100 %), and 0 of 500 to old ones; the limit is 1 %"
        );
        assert_ne!(judged(&answers(95, 5, 5), &healthy), "");
        assert_ne!(judged(&answers(0, 50, 5), &Counts::default()), "");
        assert_ne!(judged(&answers(10, 90, 5), &answers(70, 30, 5)), "");

        assert_eq!(judged(&answers(0, 2, 5), &healthy), "", "too few");
        assert_eq!(judged(&answers(990, 10, 5), &healthy), "", "at the limit");
        assert_eq!(
            judged(&answers(65, 35, 5), &answers(70, 30, 5)),
            "",
            "as before"
        );
        assert_eq!(
            judged(&answers(0, 50, 5), &answers(0, 50, 5)),
            "",
            "all fail"
        );
    }

    #[test]
    fn the_latency_counts_if_it_is_above_the_limit_and_new() {
        assert_eq!(
            judged(&answers(20, 0, 200), &answers(20, 0, 5)),
            "new tasks need up to 246 ms for 95 % of 20 requests, and old ones 4.9 ms; the limit is 100 ms"
        );
        assert_ne!(judged(&answers(20, 0, 60_000), &answers(20, 0, 200)), "");

        assert_eq!(judged(&answers(20, 0, 90), &answers(20, 0, 5)), "");
        assert_eq!(judged(&answers(20, 0, 240), &answers(20, 0, 200)), "");
    }
}
