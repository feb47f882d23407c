//! The metrics that each node has: of itself, its tasks and their requests.
use std::collections::BTreeMap;

use minicloud_core::id::ServiceId;
use minicloud_core::task::TaskUsage;
use minicloud_core::view::Routes;
use minicloud_net::monitor::{Counts, Flow};

use super::{Labels, Metrics, SERVICE, Value, label};
use crate::limits::METRIC_TASKS_MAX;
use crate::report::{Report, ServiceReport};

/// The target of calls that leave the cluster. No service can have this name.
const OUTSIDE: &str = "(outside)";

/// For what a node refuses before it knows the service.
const NO_SERVICE: &str = "(none)";

/// The name, the description and the value of a metric of services.
type OfService = (&'static str, &'static str, fn(&ServiceReport) -> f64);

const OF_SERVICES: [OfService; 6] = [
    (
        "service_tasks",
        "Tasks of the service that run on this node.",
        |of| of.tasks as f64,
    ),
    (
        "service_cpu_seconds_total",
        "CPU time of the tasks on this node.",
        |of| of.cpu_us as f64 / 1e6,
    ),
    (
        "service_memory_bytes",
        "Memory of the tasks on this node.",
        |of| of.memory_bytes as f64,
    ),
    (
        "service_queued_requests",
        "Requests that wait for a task on this node.",
        |of| of.queued as f64,
    ),
    (
        "service_received_bytes_total",
        "Data that the tasks on this node have received.",
        |of| of.received_bytes as f64,
    ),
    (
        "service_sent_bytes_total",
        "Data that the tasks on this node have sent.",
        |of| of.sent_bytes as f64,
    ),
];

impl Metrics {
    /// Each task has the name of its service, and its own.
    pub fn add_node(
        &mut self,
        hostname: &str,
        report: &Report,
        routes: &Routes,
        tasks: &[(String, String, TaskUsage)],
    ) {
        self.add_process(hostname, report);

        let name_of = |id: ServiceId| Some(routes.services.get(&id)?.name.clone());
        for (name, help, value) in OF_SERVICES {
            let services = report.services.iter();
            let points =
                services.filter_map(|(id, of)| Some((label(SERVICE, name_of(*id)?), value(of))));
            self.numbers(name, help, points);
        }
        self.add_tasks(tasks);

        let refusals = report.refusals.iter().filter_map(|refused| {
            let service = refused
                .service
                .map_or(Some(NO_SERVICE.to_owned()), name_of)?;
            let labels = [label(SERVICE, service), label("cause", refused.cause)].concat();
            Some((labels, refused.total as f64))
        });
        self.numbers(
            "refusals_total",
            "What this node has refused to tasks and to clients.",
            refusals,
        );
        self.add_flows(report, name_of);
    }

    fn add_process(&mut self, hostname: &str, report: &Report) {
        let info = [
            label("node", hostname),
            label("version", env!("CARGO_PKG_VERSION")),
        ]
        .concat();
        self.numbers(
            "node_info",
            "The hostname and the version of this node.",
            [(info, 1.0)],
        );

        let (usage, disk) = (report.usage, report.disk);
        self.number(
            "node_start_time_seconds",
            "When the node started, since 1970.",
            report.started_at.0 as f64 / 1e3,
        );
        self.number(
            "node_cpu_seconds_total",
            "CPU time of the node with its tasks.",
            usage.cpu_us as f64 / 1e6,
        );
        for (name, help, value) in [
            (
                "node_memory_bytes",
                "Resident memory of the node with its tasks.",
                usage.memory_bytes,
            ),
            (
                "node_open_files",
                "Open files and sockets.",
                usage.open_files,
            ),
            (
                "node_disk_free_bytes",
                "Free space on the disk of the data directory.",
                disk.map(|disk| disk.free_bytes),
            ),
            (
                "node_disk_size_bytes",
                "Size of the disk of the data directory.",
                disk.map(|disk| disk.total_bytes),
            ),
            (
                "node_dropped_records_total",
                "Spans and log lines that the collector or the access log has not got.",
                Some(report.dropped),
            ),
        ] {
            self.numbers(name, help, value.map(|value| (Labels::new(), value as f64)));
        }
    }

    /// A task is named by its slot, so a restart adds no series. During an update, two tasks can share one.
    fn add_tasks(&mut self, tasks: &[(String, String, TaskUsage)]) {
        let mut slots: BTreeMap<_, &TaskUsage> = BTreeMap::new();
        for (service, task, usage) in tasks {
            let shown = slots.entry((service, task)).or_insert(usage);
            if usage.uptime_us < shown.uptime_us {
                *shown = usage;
            }
        }
        self.omitted += 2 * slots.len().saturating_sub(METRIC_TASKS_MAX);

        let points = |value: fn(&TaskUsage) -> f64| {
            let slots = slots.iter().take(METRIC_TASKS_MAX);
            slots.map(move |((service, task), usage)| {
                (
                    [label(SERVICE, service), label("task", task)].concat(),
                    value(usage),
                )
            })
        };
        self.numbers(
            "task_cpu_seconds_total",
            "CPU time of the task.",
            points(|usage| usage.cpu_us as f64 / 1e6),
        );
        self.numbers(
            "task_memory_bytes",
            "Memory of the task.",
            points(|usage| usage.memory_bytes as f64),
        );
    }

    fn add_flows(&mut self, report: &Report, name_of: impl Fn(ServiceId) -> Option<String>) {
        let [mut served, mut calls, mut routed]: [BTreeMap<Labels, Counts>; 3] = Default::default();
        let service = |id| name_of(id).map(|name| label(SERVICE, name));
        for (flow, counts) in &report.flows {
            let (family, labels) = match *flow {
                Flow::Served(id) | Flow::Published(id) | Flow::Refused(id) => {
                    (&mut served, service(id))
                }
                Flow::Route(id) => (&mut routed, service(id)),
                Flow::Call { from, to } => {
                    let target = to.map_or(Some(OUTSIDE.to_owned()), &name_of);
                    let both = service(from).zip(target);
                    (
                        &mut calls,
                        both.map(|(from, to)| [from, label("target", to)].concat()),
                    )
                }
            };
            if let Some(labels) = labels {
                family.entry(labels).or_default().add(counts);
            }
        }

        let queued = served
            .iter()
            .map(|(labels, counts)| (labels.clone(), counts.queued_us as f64 / 1e6));
        self.numbers(
            "request_queue_seconds_total",
            "Time that requests have waited for a task.",
            queued,
        );
        self.add_requests(
            (
                "request_duration_seconds",
                "Requests that tasks on this node have answered.",
            ),
            (
                "request_errors_total",
                "Requests that tasks have answered with a status of 500 or more.",
            ),
            served,
        );
        self.add_requests(
            (
                "call_duration_seconds",
                "Requests that tasks on this node have sent.",
            ),
            (
                "call_errors_total",
                "Calls that got no response, or a status of 500 or more.",
            ),
            calls,
        );
        self.add_requests(
            (
                "route_duration_seconds",
                "Requests that this node has answered for routes.",
            ),
            (
                "route_errors_total",
                "Requests for routes that got a status of 500 or more.",
            ),
            routed,
        );
    }

    fn add_requests(
        &mut self,
        durations: (&'static str, &'static str),
        errors: (&'static str, &'static str),
        flows: BTreeMap<Labels, Counts>,
    ) {
        let failed = flows
            .iter()
            .map(|(labels, counts)| (labels.clone(), counts.errors as f64));
        self.numbers(errors.0, errors.1, failed);

        let points = flows
            .into_iter()
            .map(|(labels, counts)| (labels, Value::Durations(counts)));
        self.add(durations.0, durations.1, points.collect());
    }
}
