//! Formats the statistics of tasks as a table and as JSON.
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::TaskUsage;
use minicloud_core::units::format_size;
use serde::Serialize;

use super::rates::Rates;
use super::sampler::Sample;
use crate::format::render;

const COLUMNS: &[&str] = &[
    "NAME",
    "NODE",
    "CPU %",
    "MEM USAGE / LIMIT",
    "MEM %",
    "REQ/S",
    "REQUESTS",
    "ACT/QUEUED",
    "CONNS",
    "NET IN / OUT",
    "EGRESS IN / OUT",
];
/// Columns to leave out if the screen is too narrow, the least important first.
const REMOVABLE: [&str; 9] = [
    "MEM %",
    "REQUESTS",
    "EGRESS IN / OUT",
    "CONNS",
    "NET IN / OUT",
    "ACT/QUEUED",
    "NODE",
    "REQ/S",
    "MEM USAGE / LIMIT",
];
/// Shown in place of an unknown value.
pub(super) const UNKNOWN: &str = "--";

/// The statistics of one task. The JSON keys are stable.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Row {
    pub id: TaskId,
    pub name: String,
    pub node: String,
    pub node_id: NodeId,
    pub memory_limit_bytes: u64,
    /// `None` if the node of the task has not answered.
    #[serde(flatten)]
    pub usage: Option<TaskUsage>,
    #[serde(flatten)]
    pub rates: Option<Rates>,
}

impl Row {
    pub(super) fn memory_percent(&self) -> Option<f64> {
        let used = self.usage?.memory_bytes as f64;
        (self.memory_limit_bytes > 0).then(|| used * 100.0 / self.memory_limit_bytes as f64)
    }

    fn cells(&self) -> Vec<String> {
        let usage = |show: fn(&TaskUsage) -> String| {
            self.usage.as_ref().map_or_else(|| UNKNOWN.to_owned(), show)
        };
        let rate = |rate: fn(&Rates) -> String| {
            self.rates.as_ref().map_or_else(|| UNKNOWN.to_owned(), rate)
        };

        vec![
            self.name.clone(),
            self.node.clone(),
            rate(|rates| percent(rates.cpu_percent)),
            format!(
                "{} / {}",
                usage(|usage| format_size(usage.memory_bytes)),
                format_size(self.memory_limit_bytes)
            ),
            self.memory_percent()
                .map_or_else(|| UNKNOWN.to_owned(), percent),
            rate(|rates| format!("{:.1}", rates.requests_per_second)),
            usage(|usage| usage.requests.to_string()),
            usage(|usage| format!("{}/{}", usage.active, usage.queued)),
            usage(|usage| usage.connections.to_string()),
            usage(|usage| in_and_out(usage.received_bytes, usage.sent_bytes)),
            usage(|usage| in_and_out(usage.egress_received_bytes, usage.egress_sent_bytes)),
        ]
    }
}

fn in_and_out(received_bytes: u64, sent_bytes: u64) -> String {
    format!(
        "{} / {}",
        format_size(received_bytes),
        format_size(sent_bytes)
    )
}

pub(super) fn rows(sample: &Sample) -> Vec<Row> {
    let row = |task: &minicloud_client::types::TaskUsageLine| Row {
        id: task.id,
        name: task.name.clone(),
        node: task.node.clone(),
        node_id: task.node_id,
        memory_limit_bytes: task.memory_limit_bytes,
        usage: task.usage,
        rates: sample.rates(task),
    };
    sample.now.tasks.iter().map(row).collect()
}

/// A table with lines of at most `width` characters. If it is too wide, the column `important` is
/// left out last.
pub(super) fn table(rows: &[Row], important: &str, width: usize) -> String {
    let mut removable = REMOVABLE;
    // The sort is stable, so the other columns keep their order.
    removable.sort_by_key(|name| *name == important);

    let cells = rows.iter().map(Row::cells).collect();
    render::fitted(COLUMNS, cells, removable, width)
}

pub(super) fn percent(value: f64) -> String {
    format!("{value:.1}%")
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::{Stats, TaskUsageLine};

    use super::*;

    fn line(usage: Option<TaskUsage>) -> TaskUsageLine {
        let (name, node) = ("rng.1".to_owned(), "node1".to_owned());
        TaskUsageLine {
            id: TaskId(7),
            name,
            node,
            node_id: NodeId(1),
            memory_limit_bytes: 256 << 20,
            usage,
        }
    }

    fn stats(usage: Option<TaskUsage>) -> Stats {
        Stats {
            tasks: vec![line(usage)],
            ..Stats::default()
        }
    }

    fn counted(seconds: u64) -> TaskUsage {
        TaskUsage {
            memory_bytes: 64 << 20,
            cpu_us: seconds * 100_000,
            requests: seconds * 30,
            active: 1,
            queued: 7,
            concurrency: 1,
            uptime_us: seconds * 1_000_000,
            connections: 8,
            received_bytes: 1_536,
            sent_bytes: 3 << 20,
            egress_received_bytes: 1_024,
            egress_sent_bytes: 2_048,
            ..TaskUsage::default()
        }
    }

    #[test]
    fn rates_need_two_samples() {
        let first = Sample {
            now: stats(Some(counted(1))),
            before: None,
        };
        let cells = rows(&first)[0].cells();
        assert_eq!(
            cells,
            [
                "rng.1",
                "node1",
                "--",
                "64 MiB / 256 MiB",
                "25.0%",
                "--",
                "30",
                "1/7",
                "8",
                "1.5 KiB / 3 MiB",
                "1 KiB / 2 KiB"
            ]
        );

        let second = Sample {
            now: stats(Some(counted(2))),
            before: Some(first.now),
        };
        let cells = rows(&second)[0].cells();
        assert_eq!((cells[2].as_str(), cells[5].as_str()), ("10.0%", "30.0"));
    }

    #[test]
    fn columns_are_left_out_on_a_narrow_screen() {
        let sample = Sample {
            now: stats(Some(counted(2))),
            before: Some(stats(Some(counted(1)))),
        };
        for (width, heading) in [
            (
                200,
                "NAME    NODE    CPU %   MEM USAGE / LIMIT   MEM %   REQ/S   REQUESTS   ACT/QUEUED   CONNS   NET IN / OUT      EGRESS IN / OUT",
            ),
            (
                80,
                "NAME    NODE    CPU %   MEM USAGE / LIMIT   REQ/S   ACT/QUEUED   NET IN / OUT",
            ),
            (60, "NAME    NODE    CPU %   MEM USAGE / LIMIT   REQ/S"),
            (20, "NAME    CPU %"),
        ] {
            let text = table(&rows(&sample), "CPU %", width);
            assert_eq!(text.lines().next(), Some(heading), "{width}");
            assert!(
                text.lines().all(|line| line.chars().count() <= width),
                "{width}: {text}"
            );
        }
        assert!(
            table(&rows(&sample), "NET IN / OUT", 60).contains("NET IN / OUT"),
            "the important column is left out last"
        );
    }

    #[test]
    fn a_task_has_no_statistics_if_its_node_does_not_answer() {
        let sample = Sample {
            now: stats(None),
            before: Some(stats(None)),
        };
        let rows = rows(&sample);
        assert_eq!(
            rows[0].cells(),
            [
                "rng.1",
                "node1",
                "--",
                "-- / 256 MiB",
                "--",
                "--",
                "--",
                "--",
                "--",
                "--",
                "--"
            ]
        );
        let json = serde_json::to_value(&rows[0]).unwrap();
        assert_eq!(
            json,
            serde_json::json!({
                "id": "000000000007", "name": "rng.1", "node": "node1", "node_id": "n1", "memory_limit_bytes": 256 << 20
            })
        );
    }

    #[test]
    fn json_contains_counters_and_rates() {
        let sample = Sample {
            now: stats(Some(counted(2))),
            before: Some(stats(Some(counted(1)))),
        };
        let json = serde_json::to_value(&rows(&sample)[0]).unwrap();
        for (key, value) in [
            ("requests", 60.0),
            ("requests_per_second", 30.0),
            ("queued", 7.0),
            ("cpu_percent", 10.0),
        ] {
            assert_eq!(json[key].as_f64(), Some(value), "{key}");
        }
    }
}
