//! The metrics of a node, in one model for Prometheus and for OTLP.
//!
//! A label is always the name of something that an operator has created, never a path, a host or an address of a
//! client. Each metric has a limit for its label sets.
mod cluster;
mod node;
mod text_format;

use minicloud_net::monitor::{BUCKET_BOUNDS_US, Counts};

use crate::limits::METRIC_LABEL_SETS_MAX;
pub use cluster::Raft;

/// The bounds of the buckets that other tools get. All are in [`BUCKET_BOUNDS_US`].
const BOUNDS_US: [u64; 16] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000, 10_000_000,
];
/// The label that OTLP turns into the name of a resource.
pub(crate) const SERVICE: &str = "service";

#[derive(Debug, Default)]
pub struct Metrics {
    pub(crate) families: Vec<Family>,
    /// The label sets beyond the limits.
    omitted: usize,
}

#[derive(Debug)]
pub(crate) struct Family {
    /// For Prometheus, without `minicloud_`. It ends with its unit, and for a counter with `_total`.
    pub name: &'static str,
    pub help: &'static str,
    pub points: Vec<(Labels, Value)>,
}

pub(crate) type Labels = Vec<(&'static str, String)>;

#[derive(Debug)]
pub(crate) enum Value {
    Number(f64),
    Durations(Counts),
}

impl Metrics {
    /// Call this after all others.
    pub fn finish(mut self) -> Metrics {
        let help = "Label sets that are left out, because their metrics have reached their limits.";
        self.number("omitted_label_sets", help, self.omitted as f64);
        self
    }

    fn number(&mut self, name: &'static str, help: &'static str, value: f64) {
        self.numbers(name, help, [(Labels::new(), value)]);
    }

    fn numbers(
        &mut self,
        name: &'static str,
        help: &'static str,
        points: impl IntoIterator<Item = (Labels, f64)>,
    ) {
        let points = points
            .into_iter()
            .map(|(labels, value)| (labels, Value::Number(value)));
        self.add(name, help, points.collect());
    }

    fn add(&mut self, name: &'static str, help: &'static str, mut points: Vec<(Labels, Value)>) {
        self.omitted += points.len().saturating_sub(METRIC_LABEL_SETS_MAX);
        points.truncate(METRIC_LABEL_SETS_MAX);
        if !points.is_empty() {
            self.families.push(Family { name, help, points });
        }
    }
}

impl Family {
    pub(crate) fn is_counter(&self) -> bool {
        self.name.ends_with("_total")
    }
}

/// Returns each bound in seconds, with the number of requests that took at most so long.
pub(crate) fn cumulative(counts: &Counts) -> impl Iterator<Item = (f64, u64)> {
    BOUNDS_US.into_iter().map(|bound| {
        let buckets = BUCKET_BOUNDS_US.partition_point(|fine| *fine <= bound);
        (
            bound as f64 / 1e6,
            counts.buckets.iter().take(buckets).sum(),
        )
    })
}

fn label(key: &'static str, value: impl ToString) -> Labels {
    vec![(key, value.to_string())]
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use minicloud_core::id::ServiceId;
    use minicloud_core::spec::EndpointMode;
    use minicloud_core::task::TaskUsage;
    use minicloud_core::view::{Routes, ServiceRoute};
    use minicloud_net::monitor::{Flow, Meter};

    use super::*;
    use crate::report::Report;

    /// Each service has one task, serves requests from a route, and calls two others.
    fn series(services: u64) -> usize {
        let (mut report, mut routes, mut tasks) =
            (Report::default(), Routes::default(), Vec::new());
        for id in (0..services).map(ServiceId) {
            let route = ServiceRoute {
                id,
                name: id.to_string(),
                endpoint_mode: EndpointMode::Vip,
                vips: Default::default(),
                aliases: Default::default(),
                ports: Vec::new(),
                backends: Vec::new(),
                expects_tasks: true,
                http_routes: Vec::new(),
            };
            routes.services.insert(id, Arc::new(route));
            report.services.entry(id).or_default();
            tasks.push((id.to_string(), format!("{id}.1"), TaskUsage::default()));

            let call = |to| Flow::Call { from: id, to };
            for flow in [
                Flow::Served(id),
                Flow::Route(id),
                call(None),
                call(Some(ServiceId(0))),
            ] {
                report.flows.insert(flow, Meter::default().counts());
            }
        }

        let mut metrics = Metrics::default();
        metrics.add_node("node1", &report, &routes, &tasks);
        metrics
            .finish()
            .text()
            .lines()
            .filter(|line| !line.starts_with('#'))
            .count()
    }

    #[test]
    fn ten_thousand_services_have_no_more_series_than_five_hundred() {
        assert!(
            BOUNDS_US
                .iter()
                .all(|bound| BUCKET_BOUNDS_US.contains(bound))
        );
        assert_eq!(series(10_000), series(500));
        assert!((30_000..35_000).contains(&series(500)));
    }
}
