//! The load of the last 24 hours, for the graphs of the dashboard. Each manager keeps its own.
//!
//! Each series has a fine ring for one hour and a coarse one for the day. A point is the average of the
//! samples in its step.
use std::collections::{BTreeMap, HashSet, VecDeque};
use std::time::Duration;

use minicloud_client::types::History;
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Service};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{HISTORY_COARSE_STEP, HISTORY_POINTS, HISTORY_SERIES_MAX, POLL_INTERVAL};
use crate::load::{Load, Rates};

const STEPS: [Duration; 2] = [POLL_INTERVAL, HISTORY_COARSE_STEP];

/// A service is found by its name, so that its graphs continue if it is created again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Subject {
    Cluster,
    Node(NodeId),
    Service(String),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Archive(BTreeMap<Subject, [VecDeque<Point>; 2]>);

/// The file stores the fields by position. New ones go to the end, with a default.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Point {
    /// The number of steps since 1970.
    step: u32,
    samples: u32,
    requests: f32,
    errors: f32,
    open: f32,
    /// The 95th percentile in seconds, multiplied by `requests`. The average then weights it.
    weighted_p95: f32,
    cores: f32,
    memory_bytes: f32,
    tasks: f32,
}

impl Archive {
    pub fn decode(bytes: &[u8]) -> Option<Archive> {
        rmp_serde::from_slice(bytes).ok()
    }

    pub fn encode(&self) -> Vec<u8> {
        rmp_serde::to_vec(self).expect("numbers and texts can be encoded")
    }

    pub fn add(&mut self, state: &ClusterState, load: &Load, now: Timestamp) {
        let (mut served, mut total) = (Rates::default(), [0.0; 3]);
        let mut points = Vec::new();
        for (id, node) in &load.nodes {
            let tasks = node
                .report
                .services
                .values()
                .map(|service| service.tasks as f64);
            let memory_bytes = node.report.usage.memory_bytes.unwrap_or(0);
            let usage = [node.cores, memory_bytes as f64, tasks.sum()];
            points.push((Subject::Node(*id), Point::new(&node.served, usage)));

            served.add(&node.served);
            total = std::array::from_fn(|at| total[at] + usage[at]);
        }
        points.insert(0, (Subject::Cluster, Point::new(&served, total)));

        for service in self.candidates(state) {
            let load = load.of_service(service.id);
            let usage = [load.cores, load.memory_bytes as f64, load.tasks as f64];
            points.push((
                Subject::Service(service.spec.name.clone()),
                Point::new(&load.served, usage),
            ));
        }

        self.make_room(&points, now);
        for (subject, point) in points {
            self.insert(subject, point, now);
        }
    }

    pub fn history(&self, subject: &Subject, period: Duration, now: Timestamp) -> History {
        let level = usize::from(period > STEPS[0] * HISTORY_POINTS as u32);
        let (step_ms, last) = (STEPS[level].as_millis() as u64, step_of(now, STEPS[level]));
        let steps = period
            .as_secs()
            .div_ceil(STEPS[level].as_secs())
            .clamp(1, HISTORY_POINTS as u64);

        let ring = self.0.get(subject).map(|rings| &rings[level]);
        let mut history = History::default();
        for step in last.saturating_sub(steps as u32 - 1)..=last {
            let point = ring.and_then(|ring| {
                ring.get(ring.binary_search_by_key(&step, |point| point.step).ok()?)
            });
            let busy = point.filter(|point| point.requests > 0.0);

            history.at_ms.push(Timestamp(u64::from(step) * step_ms));
            history
                .requests_per_second
                .push(point.map(|point| point.requests));
            history
                .errors_per_second
                .push(point.map(|point| point.errors));
            history
                .latency_ms
                .push(busy.map(|point| point.open / point.requests * 1e3));
            history
                .latency_p95_ms
                .push(busy.map(|point| point.weighted_p95 / point.requests * 1e3));
            history.cores_used.push(point.map(|point| point.cores));
            history
                .memory_bytes
                .push(point.map(|point| point.memory_bytes));
            history.tasks.push(point.map(|point| point.tasks));
        }
        history
    }

    /// Returns the services that have a series, and as many others as could get one.
    fn candidates<'a>(&self, state: &'a ClusterState) -> Vec<&'a Service> {
        let known = HashSet::<&str>::from_iter(self.0.keys().filter_map(|subject| match subject {
            Subject::Service(name) => Some(name.as_str()),
            _ => None,
        }));

        let mut candidates = Vec::new();
        for service in state.services.values().filter(|service| !service.removing) {
            if candidates.len() < HISTORY_SERIES_MAX || known.contains(service.spec.name.as_str()) {
                candidates.push(&**service);
            }
        }
        candidates
    }

    /// Forgets series that ended a day ago. At the limit, it forgets all that have ended.
    fn make_room(&mut self, current: &[(Subject, Point)], now: Timestamp) {
        let is_full = self.0.len() >= HISTORY_SERIES_MAX;
        let current =
            std::collections::BTreeSet::from_iter(current.iter().map(|(subject, _)| subject));
        let oldest = step_of(now, STEPS[1]).saturating_sub(HISTORY_POINTS as u32);
        self.0.retain(|subject, [_, coarse]| {
            let is_recent = coarse.back().is_some_and(|point| point.step > oldest);
            current.contains(subject) || (is_recent && !is_full)
        });
    }

    fn insert(&mut self, subject: Subject, point: Point, now: Timestamp) {
        if self.0.len() >= HISTORY_SERIES_MAX && !self.0.contains_key(&subject) {
            return;
        }

        for (ring, length) in self.0.entry(subject).or_default().iter_mut().zip(STEPS) {
            // The clock can have gone back.
            let step = step_of(now, length);
            ring.truncate(ring.partition_point(|point| point.step <= step));

            if let Some(last) = ring.back_mut().filter(|last| last.step == step) {
                last.merge(point);
                continue;
            }
            if ring.len() >= HISTORY_POINTS {
                ring.pop_front();
            }
            ring.push_back(Point { step, ..point });
        }
    }
}

impl Point {
    fn new(served: &Rates, [cores, memory_bytes, tasks]: [f64; 3]) -> Point {
        Point {
            step: 0,
            samples: 1,
            requests: served.requests as f32,
            errors: served.errors as f32,
            open: served.open as f32,
            weighted_p95: (served.quantile(0.95).unwrap_or(0.0) * served.requests) as f32,
            cores: cores as f32,
            memory_bytes: memory_bytes as f32,
            tasks: tasks as f32,
        }
    }

    fn merge(&mut self, new: Point) {
        self.samples = self.samples.saturating_add(1);
        for (mean, value) in [
            (&mut self.requests, new.requests),
            (&mut self.errors, new.errors),
            (&mut self.open, new.open),
            (&mut self.weighted_p95, new.weighted_p95),
            (&mut self.cores, new.cores),
            (&mut self.memory_bytes, new.memory_bytes),
            (&mut self.tasks, new.tasks),
        ] {
            *mean += (value - *mean) / self.samples as f32;
        }
    }
}

fn step_of(time: Timestamp, step: Duration) -> u32 {
    u32::try_from(u128::from(time.0) / step.as_millis()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::NodeLoad;

    const HOUR: Duration = Duration::from_secs(3600);

    fn add(archive: &mut Archive, node: u64, cores: f64, second: u64) {
        let mut load = Load::default();
        load.nodes.insert(
            NodeId(node),
            NodeLoad {
                cores,
                ..NodeLoad::default()
            },
        );
        archive.add(&ClusterState::default(), &load, Timestamp(second * 1_000));
    }

    #[test]
    fn two_days_leave_the_last_one_with_its_gaps() {
        let (mut archive, end) = (Archive::default(), 48 * 3600 - 10);
        for second in (0..=end).step_by(10).filter(|second| second / 3600 != 30) {
            add(
                &mut archive,
                1 + second / 3600 / 12,
                (second % 20) as f64,
                second,
            );
        }
        let archive = Archive::decode(&archive.encode()).unwrap();
        let cores = |period| {
            archive
                .history(&Subject::Cluster, period, Timestamp(end * 1_000))
                .cores_used
        };

        assert_eq!(cores(HOUR), [Some(0.0), Some(10.0)].repeat(180));
        let day = cores(24 * HOUR);
        assert_eq!((day.len(), day.iter().flatten().count()), (360, 345));
        assert!(day.iter().flatten().all(|mean| (mean - 5.0).abs() < 0.001));
        assert_eq!(day[90..105], [None; 15]);
        assert!(!archive.0.contains_key(&Subject::Node(NodeId(1))));
    }

    #[test]
    fn a_clock_that_goes_back_replaces_the_later_points() {
        let mut archive = Archive::default();
        for (cores, second) in [(1.0, 1_000), (2.0, 9_000), (3.0, 1_010)] {
            add(&mut archive, 1, cores, second);
        }
        let history = archive.history(&Subject::Cluster, 2 * POLL_INTERVAL, Timestamp(1_010_000));
        assert_eq!(history.cores_used, [Some(1.0), Some(3.0)]);
        assert_eq!(Archive::decode(b"damaged"), None);
    }
}
