//! Finds the service that slows down the others, from its queue of waiting requests.
use std::collections::BTreeMap;

use minicloud_client::types::ServiceUsage;
use minicloud_core::id::TaskId;
use minicloud_core::task::TaskUsage;

/// A service counts as the bottleneck if it works at its concurrency limit for at least this share
/// of the time.
const BUSY_PERCENT_MIN: u64 = 90;

/// A service that works at its concurrency limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Bottleneck {
    pub service: String,
    pub tasks: usize,
    /// Number of requests that one task handles at the same time.
    pub concurrency: u32,
    /// Share of the time at the concurrency limit, as an average over the tasks.
    pub busy_percent: u64,
    /// Number of requests in the queue.
    pub waiting: u32,
}

impl Bottleneck {
    /// Describes the bottleneck, and how to remove it.
    pub(super) fn sentence(&self) -> String {
        let tasks = if self.tasks == 1 {
            "1 task".to_owned()
        } else {
            format!("{} tasks", self.tasks)
        };
        let each = if self.tasks == 1 { "" } else { " each" };
        let at_once = match self.concurrency {
            1 => format!("one request at a time{each}"),
            many => format!("{many} requests at a time{each}"),
        };

        format!(
            "{}: {tasks}, {at_once}, {} % busy, {} waiting: add tasks or run it globally",
            self.service, self.busy_percent, self.waiting
        )
    }
}

/// The usage of tasks in an earlier update.
pub(super) type Earlier = BTreeMap<TaskId, TaskUsage>;

/// The usage of all tasks, to compare it with the next update.
pub(super) fn remember(services: &[ServiceUsage]) -> Earlier {
    services
        .iter()
        .flat_map(|service| &service.tasks)
        .filter_map(|task| Some((task.id, task.usage?)))
        .collect()
}

/// The busiest service that has worked at its limit since the earlier update, if any.
pub(super) fn find(earlier: &Earlier, services: &[ServiceUsage]) -> Option<Bottleneck> {
    let candidates = services
        .iter()
        .filter_map(|service| saturation(earlier, service));
    candidates
        .filter(|candidate| candidate.busy_percent >= BUSY_PERCENT_MIN)
        .max_by_key(|candidate| (candidate.waiting, candidate.busy_percent))
}

/// How busy a service was since the earlier update. `None` if its tasks have no concurrency limit.
fn saturation(earlier: &Earlier, service: &ServiceUsage) -> Option<Bottleneck> {
    let mut found = Bottleneck {
        service: service.service.clone(),
        tasks: 0,
        concurrency: 0,
        busy_percent: 0,
        waiting: 0,
    };
    let mut saturated_us = 0;
    let mut elapsed_us = 0;

    for task in &service.tasks {
        let Some(now) = task.usage.filter(|usage| usage.concurrency > 0) else {
            continue;
        };

        let before = earlier.get(&task.id).copied().unwrap_or_default();
        saturated_us += now.saturated_us.saturating_sub(before.saturated_us);
        elapsed_us += now.uptime_us.saturating_sub(before.uptime_us);
        found.tasks += 1;
        found.concurrency = now.concurrency;
        found.waiting += now.queued;
    }

    // The two counters are not read at exactly the same time, so the result can exceed 100.
    found.busy_percent = (saturated_us * 100).checked_div(elapsed_us)?.min(100);
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use minicloud_client::types::TaskUsageLine;

    fn usage(service: &str, tasks: &[(u32, u64, u32)]) -> ServiceUsage {
        let line = |(index, (concurrency, saturated_us, queued)): (usize, &(u32, u64, u32))| {
            TaskUsageLine {
                id: TaskId(index as u64),
                name: format!("{service}.{index}"),
                node: "node1".into(),
                usage: Some(TaskUsage {
                    concurrency: *concurrency,
                    saturated_us: *saturated_us,
                    queued: *queued,
                    uptime_us: 1_000_000,
                    ..TaskUsage::default()
                }),
                ..TaskUsageLine::default()
            }
        };
        ServiceUsage {
            service: service.into(),
            tasks: tasks.iter().enumerate().map(line).collect(),
            total: TaskUsage::default(),
        }
    }

    #[test]
    fn a_saturated_service_is_named_with_its_queue() {
        let found = find(
            &Earlier::new(),
            &[
                usage("hasher", &[(128, 0, 0)]),
                usage("rng", &[(1, 1_000_000, 7)]),
            ],
        )
        .unwrap();
        assert_eq!(
            found.sentence(),
            "rng: 1 task, one request at a time, 100 % busy, 7 waiting: add tasks or run it globally"
        );
    }

    #[test]
    fn only_the_time_since_the_earlier_update_counts() {
        let now = [usage("rng", &[(1, 1_000_000, 0)])];
        assert!(find(&Earlier::new(), &now).is_some());

        let mut earlier = remember(&now);
        earlier
            .values_mut()
            .for_each(|usage| usage.uptime_us -= 500_000);
        assert_eq!(find(&earlier, &now), None);
    }

    #[test]
    fn idle_and_unlimited_services_are_not_the_bottleneck() {
        assert_eq!(
            find(
                &Earlier::new(),
                &[usage("rng", &[(1, 600_000, 0)]), usage("web", &[(0, 0, 0)])]
            ),
            None
        );
    }
}
