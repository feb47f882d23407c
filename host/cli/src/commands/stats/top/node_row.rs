//! Formats the statistics of one node, as a row of the table and as JSON. `view` calls this.
use std::time::Duration;

use minicloud_client::types::NodeStats;
use minicloud_core::state::NodeStatus;
use minicloud_core::units::format_size;
use serde::Serialize;

use crate::commands::stats::fields;
use crate::commands::stats::rates::Rates;
use crate::commands::stats::sampler::Sample;
use crate::commands::stats::tasks::{Row, UNKNOWN, percent};
use crate::format::template::{self, Column, Field};

pub(super) const COLUMNS: &[&str] = &[
    "NODE", "STATUS", "CPU %", "MEMORY", "TASKS", "REQ/S", "CONNS", "IN/S", "OUT/S", "FILES", "UP",
];
/// Columns to leave out if the screen is too narrow, the least important first.
pub(super) const REMOVABLE: [&str; 8] = [
    "FILES", "UP", "CONNS", "OUT/S", "IN/S", "REQ/S", "STATUS", "TASKS",
];

/// The statistics of one node. The JSON keys are stable.
#[derive(Serialize)]
pub(super) struct NodeRow {
    #[serde(flatten)]
    node: NodeStats,
    leader: bool,
    /// CPU usage of the process of the node, in percent of one core.
    cpu_percent: Option<f64>,
    connections: u64,
    /// The sums of all tasks on the node.
    tasks_rates: Rates,
}

impl template::Row for NodeRow {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.node.id)),
        ("Hostname", "NODE", |row| Field::text(&row.node.hostname)),
        ("Leader", "LEADER", |row| row.leader.into()),
        ("Status", "STATUS", |row| status(&row.node).into()),
        ("CPUPerc", "CPU %", |row| fields::percent(row.cpu_percent)),
        ("MemUsage", "MEMORY", |row| {
            let used_bytes = row.node.usage.and_then(|usage| usage.memory_bytes);
            fields::memory(used_bytes, row.node.memory_total_bytes)
        }),
        ("Tasks", "TASKS", |row| row.node.tasks_running.into()),
        ("RequestRate", "REQ/S", |row| {
            format!("{:.1}", row.tasks_rates.requests_per_second).into()
        }),
        ("Connections", "CONNS", |row| row.connections.into()),
    ];
}

fn status(node: &NodeStats) -> String {
    match (node.status, node.usage) {
        (NodeStatus::Ready, None) => "no answer".to_owned(),
        (status, _) => status.to_string(),
    }
}

pub(super) fn node_row(sample: &Sample, node: &NodeStats, tasks: &[Row]) -> NodeRow {
    let own_tasks = || tasks.iter().filter(|task| task.node_id == node.id);
    NodeRow {
        node: node.clone(),
        leader: sample.now.leader == Some(node.id),
        cpu_percent: sample.cpu_percent(node.id),
        connections: own_tasks()
            .filter_map(|task| task.usage)
            .map(|usage| u64::from(usage.connections))
            .sum(),
        tasks_rates: own_tasks().filter_map(|task| task.rates).sum(),
    }
}

pub(super) fn cells(row: &NodeRow) -> Vec<String> {
    let node = &row.node;
    let name = if row.leader {
        format!("{} *", node.hostname)
    } else {
        node.hostname.clone()
    };
    let status = status(node);
    let Some(usage) = node.usage else {
        let unknown = std::iter::repeat_n(UNKNOWN.to_owned(), COLUMNS.len() - 2);
        return [name, status].into_iter().chain(unknown).collect();
    };

    let rate = |text: String| {
        if row.cpu_percent.is_some() {
            text
        } else {
            UNKNOWN.to_owned()
        }
    };

    vec![
        name,
        status,
        row.cpu_percent.map_or_else(|| UNKNOWN.to_owned(), percent),
        format!(
            "{} / {}",
            usage
                .memory_bytes
                .map_or_else(|| UNKNOWN.to_owned(), format_size),
            format_size(node.memory_total_bytes)
        ),
        node.tasks_running.to_string(),
        rate(format!("{:.1}", row.tasks_rates.requests_per_second)),
        row.connections.to_string(),
        rate(format_size(
            row.tasks_rates.received_bytes_per_second as u64,
        )),
        rate(format_size(row.tasks_rates.sent_bytes_per_second as u64)),
        usage
            .open_files
            .map_or_else(|| UNKNOWN.to_owned(), |files| files.to_string()),
        uptime(Duration::from_micros(usage.uptime_us)),
    ]
}

/// Formats a duration as `3d 4h`, `5h 7m`, `12m 3s` or `9s`.
fn uptime(time: Duration) -> String {
    let seconds = time.as_secs();
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3_600 => format!("{}m {}s", seconds / 60, seconds % 60),
        3_600..86_400 => format!("{}h {}m", seconds / 3_600, seconds % 3_600 / 60),
        _ => format!("{}d {}h", seconds / 86_400, seconds % 86_400 / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uptime_has_two_units() {
        for (seconds, text) in [
            (9, "9s"),
            (723, "12m 3s"),
            (18_420, "5h 7m"),
            (273_600, "3d 4h"),
        ] {
            assert_eq!(uptime(Duration::from_secs(seconds)), text);
        }
    }
}
