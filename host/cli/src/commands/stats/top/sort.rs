//! The order of the tasks in `top`. The user chooses it with `--sort`, or with a key in the live
//! view.
use std::cmp::Ordering;

use clap::ValueEnum;

use crate::commands::stats::tasks::Row;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Sort {
    #[default]
    Cpu,
    Memory,
    Requests,
    Traffic,
    Name,
}

impl Sort {
    const ALL: [Sort; 5] = [
        Sort::Cpu,
        Sort::Memory,
        Sort::Requests,
        Sort::Traffic,
        Sort::Name,
    ];

    pub(super) fn next(self) -> Sort {
        let position = Sort::ALL.iter().position(|sort| *sort == self).unwrap_or(0);
        Sort::ALL[(position + 1) % Sort::ALL.len()]
    }

    pub(super) fn of_key(key: u8) -> Option<Sort> {
        match key {
            b'c' => Some(Sort::Cpu),
            b'm' => Some(Sort::Memory),
            b'r' => Some(Sort::Requests),
            b't' => Some(Sort::Traffic),
            b'n' => Some(Sort::Name),
            _ => None,
        }
    }

    /// The column of the task table that shows this value.
    pub(super) fn column(self) -> &'static str {
        match self {
            Sort::Cpu | Sort::Name => "CPU %",
            Sort::Memory => "MEM USAGE / LIMIT",
            Sort::Requests => "REQ/S",
            Sort::Traffic => "NET IN / OUT",
        }
    }

    /// Sorts the busiest tasks first, and equal ones by name.
    pub(super) fn compare(self, a: &Row, b: &Row) -> Ordering {
        let value = |row: &Row| {
            let (rates, usage) = (row.rates.unwrap_or_default(), row.usage.unwrap_or_default());
            match self {
                Sort::Cpu => rates.cpu_percent,
                Sort::Memory => usage.memory_bytes as f64,
                Sort::Requests => rates.requests_per_second,
                Sort::Traffic => rates.received_bytes_per_second + rates.sent_bytes_per_second,
                Sort::Name => 0.0,
            }
        };

        value(b)
            .total_cmp(&value(a))
            .then_with(|| a.name.cmp(&b.name))
    }
}
