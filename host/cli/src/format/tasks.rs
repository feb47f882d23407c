//! The table of tasks for `service ps` and `node ps`. In each slot, the newest task is first, and
//! the older ones are indented below it.
use std::cmp::Reverse;

use clap::Args;
use minicloud_client::types::TaskSummary;
use minicloud_core::task::{Health, TaskState};

use super::choice::{FORMAT_HELP, Format};
use super::list::{Filter, check, filter, passes};
use super::render::{ago, capitalised, milliseconds_now, ports, print_json, shortened, table};
use super::template::{Column, Field, Row};
use crate::terminal::output::say;

/// Maximum length of an error without `--no-trunc`, in characters.
const ERROR_CHARS_MAX: usize = 100;
/// The same for the explanation of a refused connection.
const REFUSAL_CHARS_MAX: usize = 500;
const COLUMNS: &[&str] = &[
    "ID",
    "NAME",
    "IMAGE",
    "NODE",
    "DESIRED STATE",
    "CURRENT STATE",
    "ERROR",
    "PORTS",
];
const NAME_COLUMN: usize = 1;
const FILTERS: &[&str] = &["id", "name", "node", "desired-state"];

#[derive(Args, Debug)]
pub(crate) struct TaskListing {
    /// Print only IDs
    #[arg(short, long)]
    quiet: bool,
    /// Show only matching tasks, for example desired-state=running or node=node2
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = filter)]
    filter: Vec<Filter>,
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
    /// Show full errors, with the backtraces of traps
    #[arg(long)]
    no_trunc: bool,
}

/// The cells of a task, in the order of [`COLUMNS`].
struct Cells(Vec<String>);

impl Row for Cells {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", COLUMNS[0], |row| Field::text(&row.0[0])),
        ("Name", COLUMNS[1], |row| Field::text(&row.0[1])),
        ("Image", COLUMNS[2], |row| Field::text(&row.0[2])),
        ("Node", COLUMNS[3], |row| Field::text(&row.0[3])),
        ("DesiredState", COLUMNS[4], |row| Field::text(&row.0[4])),
        ("CurrentState", COLUMNS[5], |row| Field::text(&row.0[5])),
        ("Error", COLUMNS[6], |row| Field::text(&row.0[6])),
        ("Ports", COLUMNS[7], |row| Field::text(&row.0[7])),
    ];
}

impl TaskListing {
    /// Checks the filters before any request to the node.
    pub(crate) fn check(&self) -> anyhow::Result<()> {
        check(&self.filter, FILTERS)
    }

    /// Whether the output is for people, and not narrowed by a filter.
    pub(crate) fn is_overview(&self) -> bool {
        !self.quiet && self.filter.is_empty() && matches!(self.format, Format::Table)
    }

    pub(crate) fn print(&self, mut tasks: Vec<TaskSummary>) -> anyhow::Result<()> {
        tasks.retain(|task| passes(&self.filter, |key, value| fits(task, key, value)));
        sort(&mut tasks);

        match &self.format {
            Format::Template(template) => {
                let rows = self.rows(&tasks, milliseconds_now());
                let mut rows: Vec<Cells> = rows.into_iter().map(Cells).collect();
                // As in Docker, only a table indents the names of older tasks.
                if !template.is_table() {
                    for (row, task) in rows.iter_mut().zip(&tasks) {
                        row.0[NAME_COLUMN].clone_from(&task.name);
                    }
                }
                template.print_rows(&rows)?;
            }
            _ if self.quiet => {
                for task in &tasks {
                    say!("{}", task.id);
                }
            }
            Format::Json => print_json(&tasks)?,
            Format::Table => say!("{}", self.text(&tasks, milliseconds_now())),
        }
        Ok(())
    }

    fn rows(&self, tasks: &[TaskSummary], now_ms: u64) -> Vec<Vec<String>> {
        let mut rows = Vec::with_capacity(tasks.len());
        for (position, task) in tasks.iter().enumerate() {
            let is_older = position > 0 && same_slot(&tasks[position - 1], task);
            rows.push(self.cells(task, is_older, now_ms));
        }
        rows
    }

    fn text(&self, tasks: &[TaskSummary], now_ms: u64) -> String {
        let mut text = table(COLUMNS, self.rows(tasks, now_ms));
        if self.no_trunc {
            for task in tasks.iter().filter(|task| !task.backtrace.is_empty()) {
                text.push_str(&format!(
                    "\n\n{} ({}): {}\n{}",
                    task.name,
                    task.id,
                    task.error,
                    task.backtrace.trim_end()
                ));
            }
        }
        text
    }

    fn cells(&self, task: &TaskSummary, is_older: bool, now_ms: u64) -> Vec<String> {
        let name = if is_older {
            format!(" \\_ {}", task.name)
        } else {
            task.name.clone()
        };
        let error = if self.no_trunc {
            task.error.clone()
        } else {
            short_error(&task.error)
        };

        vec![
            task.id.to_string(),
            name,
            task.image.clone(),
            task.node.clone().unwrap_or_default(),
            capitalised(&task.desired_state.to_string()),
            current(task, now_ms),
            error,
            ports(&task.ports),
        ]
    }
}

/// Keeps the explanation of a refused connection at the end of an error, because it names the flags to use.
fn short_error(error: &str) -> String {
    let start = error
        .rfind("connection to ")
        .max(error.rfind("look-up of "));
    let start = start.filter(|start| error[*start..].contains(" --egress"));
    let (failure, refusal) = error.split_at(start.unwrap_or(error.len()));

    let failure = shortened(failure.trim_end(), ERROR_CHARS_MAX);
    let refusal = shortened(refusal, REFUSAL_CHARS_MAX);
    format!("{failure} {refusal}").trim().to_owned()
}

/// The current state of a task, such as `Running 3 seconds ago (healthy)`.
pub(crate) fn current(task: &TaskSummary, now_ms: u64) -> String {
    if task.is_sleeping {
        return format!("Sleeping (started {})", ago(task.since_ms, now_ms));
    }
    if let Some(node) = &task.destination {
        return format!("Moving to {node}");
    }

    let health = match task.health {
        None => String::new(),
        Some(Health::Starting) => " (health: starting)".to_owned(),
        Some(health) => format!(" ({health})"),
    };
    format!(
        "{} {}{health}",
        capitalised(&task.current_state.to_string()),
        ago(task.since_ms, now_ms)
    )
}

/// Sorts by service and slot. In a slot, the task that should run is first, followed by the others
/// from newest to oldest.
fn sort(tasks: &mut [TaskSummary]) {
    tasks.sort_by(|a, b| {
        let position = |task: &TaskSummary| {
            (
                task.desired_state >= TaskState::Shutdown,
                Reverse(task.since_ms),
            )
        };
        (&a.service, a.slot, &a.name)
            .cmp(&(&b.service, b.slot, &b.name))
            .then_with(|| position(a).cmp(&position(b)))
    });
}

fn same_slot(a: &TaskSummary, b: &TaskSummary) -> bool {
    (&a.service, a.slot, &a.name) == (&b.service, b.slot, &b.name)
}

fn fits(task: &TaskSummary, key: &str, value: &str) -> bool {
    match key {
        "id" => task.id.to_string().starts_with(value),
        "name" => task.name.contains(value),
        "node" => {
            task.node.as_deref() == Some(value)
                || task.node_id.is_some_and(|id| id.to_string() == value)
        }
        _ => task.desired_state.to_string() == value,
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::TaskId;
    use minicloud_core::time::Timestamp;

    use super::*;

    const NOW_MS: u64 = 100_000;

    fn task(id: u64, slot: u32, state: TaskState, seconds_ago: u64) -> TaskSummary {
        TaskSummary {
            id: TaskId(id),
            name: format!("worker.{slot}"),
            slot: Some(slot),
            image: "worker".into(),
            node: (state > TaskState::Pending).then(|| "node2".to_owned()),
            desired_state: if state > TaskState::Running {
                TaskState::Shutdown
            } else {
                TaskState::Running
            },
            current_state: state,
            error: String::new(),
            addresses: Vec::new(),
            networks: Default::default(),
            node_id: None,
            ports: Vec::new(),
            service: "worker".into(),
            since_ms: Timestamp(NOW_MS - seconds_ago * 1_000),
            exit_code: None,
            health: None,
            backtrace: String::new(),
            is_sleeping: false,
            destination: None,
        }
    }

    fn listing(no_trunc: bool) -> TaskListing {
        TaskListing {
            quiet: false,
            filter: Vec::new(),
            format: Format::Table,
            no_trunc,
        }
    }

    #[test]
    fn the_table_shows_older_tasks_below_the_newest() {
        let failed = TaskSummary {
            error: "wasm trap: unreachable".into(),
            backtrace: "0: worker!main\n1: worker!start\n".into(),
            is_sleeping: false,
            destination: None,
            ..task(1, 1, TaskState::Failed, 30)
        };
        let waiting = TaskSummary {
            error: "no suitable node (2 drained, 1 short of memory)".into(),
            ..task(3, 10, TaskState::Pending, 90)
        };
        let mut tasks = vec![
            waiting,
            failed,
            task(4, 2, TaskState::Running, 0),
            task(2, 1, TaskState::Running, 3),
        ];
        sort(&mut tasks);

        let expected = r"ID             NAME           IMAGE    NODE    DESIRED STATE   CURRENT STATE                    ERROR                                             PORTS
000000000002   worker.1       worker   node2   Running         Running 3 seconds ago
000000000001    \_ worker.1   worker   node2   Shutdown        Failed 30 seconds ago            wasm trap: unreachable
000000000004   worker.2       worker   node2   Running         Running less than a second ago
000000000003   worker.10      worker           Running         Pending about a minute ago       no suitable node (2 drained, 1 short of memory)";
        let shown = listing(false).text(&tasks, NOW_MS);
        assert_eq!(shown, expected);

        let full = listing(true).text(&tasks, NOW_MS);
        assert!(full.ends_with("\n\nworker.1 (000000000001): wasm trap: unreachable\n0: worker!main\n1: worker!start"), "{full}");
    }

    #[test]
    fn the_state_includes_the_health() {
        let with = |state, health| {
            current(
                &TaskSummary {
                    health,
                    ..task(1, 1, state, 3)
                },
                NOW_MS,
            )
        };
        assert_eq!(
            with(TaskState::Running, Some(Health::Healthy)),
            "Running 3 seconds ago (healthy)"
        );
        assert_eq!(
            with(TaskState::Starting, Some(Health::Starting)),
            "Starting 3 seconds ago (health: starting)"
        );
    }

    #[test]
    fn errors_are_shortened_without_no_trunc() {
        let long = TaskSummary {
            error: "x".repeat(ERROR_CHARS_MAX + 1),
            ..task(1, 1, TaskState::Failed, 1)
        };
        assert!(
            listing(false)
                .text(std::slice::from_ref(&long), NOW_MS)
                .contains("x…")
        );
        assert!(
            listing(true)
                .text(std::slice::from_ref(&long), NOW_MS)
                .contains(&long.error)
        );
    }

    #[test]
    fn tasks_are_filtered() {
        let running = task(36, 1, TaskState::Running, 1);
        for (key, value, expected) in [
            ("desired-state", "running", true),
            ("desired-state", "shutdown", false),
            ("name", "worker", true),
            ("node", "node2", true),
            ("node", "node", false),
            ("id", "00000000001", true),
        ] {
            assert_eq!(fits(&running, key, value), expected, "{key}={value}");
        }
    }
}
