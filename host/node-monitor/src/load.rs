//! The load of the cluster: the differences between the reports of each node, as rates.
//!
//! Each node measures its own time, so neither its clock nor the delay of its answer matters.
mod rates;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::{NodeId, ServiceId};
use minicloud_core::state::Volume;
use minicloud_net::monitor::{Cause, Flow, RefusedCase};

use crate::limits::POLL_INTERVAL;
use crate::report::Report;
pub use rates::Rates;

/// Enough for one [`POLL_INTERVAL`], unless a node reports a time that stands still.
const REPORTS_MAX: usize = 16;

/// The recent reports of each node, the newest one first.
#[derive(Default)]
pub struct Reports(BTreeMap<NodeId, VecDeque<Arc<Report>>>);

#[derive(Debug, Default)]
pub struct Load {
    /// The nodes that have answered.
    pub nodes: BTreeMap<NodeId, NodeLoad>,
    pub services: BTreeMap<ServiceId, ServiceLoad>,
    /// By caller and target. `None` is outside the cluster.
    pub calls: BTreeMap<(Option<ServiceId>, Option<ServiceId>), Rates>,
    /// What the nodes have refused. `None` has what concerns no service.
    pub refusals: BTreeMap<Option<ServiceId>, Vec<(NodeId, Cause, RefusedCase)>>,
}

#[derive(Debug, Default)]
pub struct NodeLoad {
    pub report: Arc<Report>,
    pub cores: f64,
    pub served: Rates,
}

#[derive(Clone, Debug, Default)]
pub struct ServiceLoad {
    pub served: Rates,
    /// The requests as their senders see them, including those that reach no task.
    pub incoming: Rates,
    pub cores: f64,
    pub tasks: u64,
    pub sleeping: u64,
    /// 0 unless the component is a WASI 0.3 service.
    pub instances: u64,
    pub memory_bytes: u64,
    pub task_memory_bytes_max: u64,
    pub queued: u64,
}

impl Reports {
    /// Adds the answers to one poll, and forgets the nodes that have not answered.
    pub fn add(&mut self, answers: BTreeMap<NodeId, Report>) {
        let mut earlier = std::mem::take(&mut self.0);
        for (node, report) in answers {
            let mut reports = earlier.remove(&node).unwrap_or_default();
            reports.retain(|old| old.started_at == report.started_at);
            reports.push_front(Arc::new(report));

            reports.truncate(REPORTS_MAX.min(position_before(&reports, POLL_INTERVAL) + 1));
            self.0.insert(node, reports);
        }
    }

    /// Returns the averages over at least `window`, as far as the reports go back.
    pub fn load(&self, window: Duration) -> Load {
        let (mut load, at_start) = (Load::default(), Report::default());
        for (node, reports) in &self.0 {
            let (Some(new), position) = (reports.front(), position_before(reports, window)) else {
                continue;
            };

            // The average since a distant start says nothing about the present.
            let is_young = uptime(new) < 2 * POLL_INTERVAL;
            let old = if position == 0 && is_young {
                &at_start
            } else {
                &reports[position]
            };
            load.add(*node, new, old);
        }
        load
    }
}

impl Load {
    pub fn of_service(&self, id: ServiceId) -> ServiceLoad {
        self.services.get(&id).cloned().unwrap_or_default()
    }

    /// Returns the space that a volume uses, if its node has measured that.
    pub fn used_bytes(&self, volume: &Volume) -> Option<u64> {
        let report = &self.nodes.get(&volume.node?)?.report;
        report.volume_bytes.get(&volume.id).copied()
    }

    /// Returns the targets that a service calls.
    pub fn calls_of(&self, id: ServiceId) -> impl Iterator<Item = (Option<ServiceId>, &Rates)> {
        let calls = self.calls.range((Some(id), None)..);
        let calls = calls.take_while(move |((from, _), _)| *from == Some(id));
        calls.map(|((_, to), rates)| (*to, rates))
    }

    fn add(&mut self, id: NodeId, new: &Arc<Report>, old: &Report) {
        let seconds = uptime(new)
            .saturating_sub(uptime(old))
            .as_secs_f64()
            .max(0.001);
        let cores = |new_us: u64, old_us: u64| new_us.saturating_sub(old_us) as f64 / 1e6 / seconds;
        let mut node = NodeLoad {
            report: new.clone(),
            cores: cores(new.usage.cpu_us, old.usage.cpu_us),
            served: Rates::default(),
        };

        for (flow, counts) in new.flows.iter().filter(|(_, counts)| counts.requests() > 0) {
            let rates = Rates::between(old.flows.get(flow), counts, seconds);
            if let Flow::Served(id) | Flow::Published(id) = flow {
                self.services.entry(*id).or_default().served.add(&rates);
                node.served.add(&rates);
            }
            let pair = match *flow {
                Flow::Call { from, to } => (Some(from), to),
                Flow::Published(id) | Flow::Route(id) | Flow::Refused(id) => (None, Some(id)),
                _ => continue,
            };
            self.calls.entry(pair).or_default().add(&rates);
            if let (_, Some(to)) = pair {
                self.services.entry(to).or_default().incoming.add(&rates);
            }
        }

        for (id, report) in &new.services {
            let service = self.services.entry(*id).or_default();
            service.cores += cores(
                report.cpu_us,
                old.services.get(id).map_or(0, |old| old.cpu_us),
            );
            service.tasks = service.tasks.saturating_add(report.tasks);
            service.sleeping = service.sleeping.saturating_add(report.sleeping);
            service.instances = service.instances.saturating_add(report.instances);
            service.memory_bytes = service.memory_bytes.saturating_add(report.memory_bytes);
            service.task_memory_bytes_max = service
                .task_memory_bytes_max
                .max(report.task_memory_bytes_max);
            service.queued = service.queued.saturating_add(report.queued);
        }

        for refused in new
            .refusals
            .iter()
            .filter(|refused| !refused.cases.is_empty())
        {
            let cases = refused
                .cases
                .iter()
                .map(|case| (id, refused.cause, case.clone()));
            self.refusals
                .entry(refused.service)
                .or_default()
                .extend(cases);
        }
        self.nodes.insert(id, node);
    }
}

/// Returns the newest report that is at least `age` older than the first, or else the oldest one.
fn position_before(reports: &VecDeque<Arc<Report>>, age: Duration) -> usize {
    let now = reports
        .front()
        .map(|newest| uptime(newest))
        .unwrap_or_default();
    let position = reports
        .iter()
        .position(|report| now.saturating_sub(uptime(report)) >= age);
    position.unwrap_or(reports.len().saturating_sub(1))
}

fn uptime(report: &Report) -> Duration {
    Duration::from_micros(report.usage.uptime_us)
}

#[cfg(test)]
mod tests {
    use minicloud_core::time::Timestamp;
    use minicloud_net::monitor::Meter;

    use super::*;

    const WEB: ServiceId = ServiceId(1);

    fn rate_after(reports: &mut Reports, started_at: u64, uptime_s: u64, requests: u32) -> f64 {
        let meter = Meter::default();
        (0..requests).for_each(|_| meter.count(Duration::from_millis(1)));
        let mut report = Report::default();
        (report.started_at, report.usage.uptime_us) = (Timestamp(started_at), uptime_s * 1_000_000);
        report.flows.insert(Flow::Published(WEB), meter.counts());

        reports.add([(NodeId(1), report)].into());
        let load = reports.load(Duration::from_secs(3));
        assert_eq!(
            load.calls[&(None, Some(WEB))].requests,
            load.of_service(WEB).served.requests
        );
        load.of_service(WEB).served.requests
    }

    #[test]
    fn rates_cover_the_window_and_survive_a_restart() {
        let mut reports = Reports::default();
        assert_eq!(rate_after(&mut reports, 1, 100, 5_000), 0.0);
        assert_eq!(rate_after(&mut reports, 1, 102, 5_020), 10.0);
        assert_eq!(rate_after(&mut reports, 1, 104, 5_020), 5.0);
        assert_eq!(rate_after(&mut reports, 1, 106, 5_020), 0.0);
        assert_eq!(rate_after(&mut reports, 2, 4, 8), 2.0);

        for second in 5..100 {
            rate_after(&mut reports, 2, second, 8);
        }
        assert_eq!(reports.0[&NodeId(1)].len(), 11);
    }
}
