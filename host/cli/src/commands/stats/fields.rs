//! The fields that templates see in `stats`, with the names and units of Docker.
use minicloud_core::task::TaskUsage;

use super::tasks::{self, UNKNOWN};
use crate::format::fields::values::{binary_size, decimal_size};
use crate::format::template::{Column, Field, Row};

impl Row for tasks::Row {
    const FIELDS: &'static [Column<Self>] = &[
        ("Container", "CONTAINER", |row| Field::text(&row.name)),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("ID", "CONTAINER ID", |row| Field::text(row.id)),
        ("Node", "NODE", |row| Field::text(&row.node)),
        ("CPUPerc", "CPU %", |row| {
            percent(row.rates.map(|rates| rates.cpu_percent))
        }),
        ("MemUsage", "MEM USAGE / LIMIT", |row| {
            memory(
                row.usage.map(|usage| usage.memory_bytes),
                row.memory_limit_bytes,
            )
        }),
        ("MemPerc", "MEM %", |row| percent(row.memory_percent())),
        ("NetIO", "NET I/O", |row| {
            or_unknown(row.usage.as_ref().map(traffic))
        }),
        // Nodes do not measure the disk traffic of tasks, and tasks have no processes.
        ("BlockIO", "BLOCK I/O", |_| UNKNOWN.into()),
        ("PIDs", "PIDS", |_| UNKNOWN.into()),
        ("Requests", "REQUESTS", |row| {
            or_unknown(row.usage.map(|usage| usage.requests))
        }),
        ("RequestRate", "REQ/S", |row| {
            or_unknown(
                row.rates
                    .map(|rates| format!("{:.1}", rates.requests_per_second)),
            )
        }),
        ("Connections", "CONNS", |row| {
            or_unknown(row.usage.map(|usage| usage.connections))
        }),
    ];
}

fn or_unknown(value: Option<impl ToString>) -> Field {
    value.map_or_else(|| UNKNOWN.into(), Field::text)
}

pub(super) fn percent(value: Option<f64>) -> Field {
    or_unknown(value.map(|value| format!("{value:.2}%")))
}

pub(super) fn memory(used_bytes: Option<u64>, limit_bytes: u64) -> Field {
    let used = used_bytes.map_or_else(|| UNKNOWN.to_owned(), binary_size);
    format!("{used} / {}", binary_size(limit_bytes)).into()
}

fn traffic(usage: &TaskUsage) -> String {
    let (received, sent) = (usage.received_bytes, usage.sent_bytes);
    format!("{} / {}", decimal_size(received), decimal_size(sent))
}
