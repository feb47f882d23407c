//! The content of `top`: a summary, the table of nodes, and the tasks in the chosen order. `top`
//! prints it once, or shows it live.
use clap::ValueEnum;
use minicloud_client::types::Stats;
use minicloud_core::id::NodeId;
use serde::Serialize;

use super::node_row::{COLUMNS, NodeRow, REMOVABLE, cells, node_row};
use super::sort::Sort;
use crate::commands::stats::live::View;
use crate::commands::stats::sampler::Sample;
use crate::commands::stats::tasks::{self, Row};
use crate::format::render::fitted;
use crate::terminal::screen::Screen;

/// Number of tasks that are shown even if the screen is too small.
const TASKS_SHOWN_MIN: usize = 3;

/// The settings of the view.
pub(super) struct Nodes {
    /// The nodes to show, or all if empty.
    pub(super) only: Vec<NodeId>,
    pub(super) sort: Sort,
}

/// The output of `--format json`.
#[derive(Serialize)]
pub(super) struct JsonOutput {
    pub(super) nodes: Vec<NodeRow>,
    tasks: Vec<Row>,
}

impl Nodes {
    /// The part of a sample that belongs to the chosen nodes.
    pub(super) fn filter(&self, sample: &Sample) -> Sample {
        let is_shown = |id: &NodeId| self.only.is_empty() || self.only.contains(id);
        let filter = |stats: &Stats| Stats {
            nodes: stats
                .nodes
                .iter()
                .filter(|node| is_shown(&node.id))
                .cloned()
                .collect(),
            tasks: stats
                .tasks
                .iter()
                .filter(|task| is_shown(&task.node_id))
                .cloned()
                .collect(),
            leader: stats.leader,
        };
        Sample {
            now: filter(&sample.now),
            before: sample.before.as_ref().map(filter),
        }
    }

    pub(super) fn json(&self, sample: &Sample) -> JsonOutput {
        let tasks = self.sorted(sample);
        JsonOutput {
            nodes: sample
                .now
                .nodes
                .iter()
                .map(|node| node_row(sample, node, &tasks))
                .collect(),
            tasks,
        }
    }

    /// The tasks, sorted by the chosen value.
    fn sorted(&self, sample: &Sample) -> Vec<Row> {
        let mut rows = tasks::rows(sample);
        rows.sort_by(|a, b| self.sort.compare(a, b));
        rows
    }

    /// The table of nodes, and below it at most `tasks_max` tasks. Lines have at most `width`
    /// characters.
    pub(super) fn text(&self, sample: &Sample, tasks_max: usize, width: usize) -> Vec<String> {
        let tasks = self.sorted(sample);
        let mut rows = Vec::new();
        for node in &sample.now.nodes {
            rows.push(cells(&node_row(sample, node, &tasks)));
        }
        let mut text = fitted(COLUMNS, rows, REMOVABLE, width);

        if !tasks.is_empty() {
            let shown = &tasks[..tasks.len().min(tasks_max)];
            text.push_str("\n\n");
            text.push_str(&tasks::table(shown, self.sort.column(), width));
        }
        if tasks.len() > tasks_max {
            let hidden = tasks.len() - tasks_max;
            let noun = if hidden == 1 { "task" } else { "tasks" };
            text.push_str(&format!("\n… {hidden} more {noun}; see 'minicloud stats'"));
        }
        text.lines().map(str::to_owned).collect()
    }
}

impl View for Nodes {
    fn lines(&self, sample: &Sample) -> Vec<String> {
        let sample = self.filter(sample);
        let (width, height) = Screen::size();
        // The summary and an empty line, the node table with its heading, an empty line and the
        // heading of the task table, and the line about hidden tasks.
        let other_lines = 2 + 1 + sample.now.nodes.len() + 2 + 1;
        let tasks_max = height.saturating_sub(other_lines).max(TASKS_SHOWN_MIN);

        let mut lines = vec![summary(&sample, self.sort, width), String::new()];
        lines.extend(self.text(&sample, tasks_max, width));
        lines
    }

    fn key(&mut self, key: u8) {
        if key == b's' {
            self.sort = self.sort.next();
        } else if let Some(sort) = Sort::of_key(key) {
            self.sort = sort;
        }
    }
}

/// The first line of the view. It explains the keys as far as there is space.
fn summary(sample: &Sample, sort: Sort, width: usize) -> String {
    let nodes = &sample.now.nodes;
    let available = nodes.iter().filter(|node| node.usage.is_some()).count();
    let leader = nodes.iter().find(|node| Some(node.id) == sample.now.leader);
    let leader = match leader {
        Some(node) if !node.hostname.is_empty() => format!(", leader {}", node.hostname),
        _ => String::new(),
    };
    let sort = sort
        .to_possible_value()
        .map(|value| value.get_name().to_owned())
        .unwrap_or_default();
    let text = format!(
        "{available} of {} nodes up{leader}; {} tasks, sorted by {sort}",
        nodes.len(),
        sample.now.tasks.len()
    );

    for hint in [" (c m r t n: sort, q: quit)", " (q: quit)"] {
        if text.chars().count() + hint.len() <= width {
            return text + hint;
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::{NodeUsage, TaskUsageLine};
    use minicloud_core::id::TaskId;
    use minicloud_core::task::TaskUsage;

    use super::*;
    use crate::commands::stats::sampler::node;

    fn used(seconds: u64) -> Option<NodeUsage> {
        let micros = seconds * 1_000_000;
        Some(NodeUsage {
            cpu_us: micros / 4,
            uptime_us: micros,
            memory_bytes: Some(64 << 20),
            open_files: Some(40),
        })
    }

    fn task(name: &str, on: u64, seconds: u64, cpu_us: u64, requests: u64) -> TaskUsageLine {
        let usage = TaskUsage {
            cpu_us: cpu_us * seconds,
            requests: requests * seconds,
            uptime_us: seconds * 1_000_000,
            connections: 2,
            ..TaskUsage::default()
        };
        TaskUsageLine {
            id: TaskId(name.len() as u64),
            name: name.to_owned(),
            node: format!("node{on}"),
            node_id: NodeId(on),
            memory_limit_bytes: 256 << 20,
            usage: Some(usage),
        }
    }

    fn stats(seconds: u64) -> Stats {
        Stats {
            nodes: vec![node(1, "node1", used(seconds)), node(2, "node2", None)],
            tasks: vec![
                task("rng.1", 1, seconds, 500_000, 30),
                task("worker.1", 1, seconds, 700_000, 0),
                task("web.10", 2, seconds, 0, 90),
            ],
            leader: Some(NodeId(1)),
        }
    }

    fn sample() -> Sample {
        Sample {
            now: stats(3),
            before: Some(stats(2)),
        }
    }

    fn view(sort: Sort, only: &[u64]) -> Nodes {
        Nodes {
            only: only.iter().map(|id| NodeId(*id)).collect(),
            sort,
        }
    }

    #[test]
    fn the_busiest_tasks_are_below_the_nodes() {
        let lines = view(Sort::Cpu, &[]).text(&sample(), 2, usize::MAX);
        assert!(lines[1].starts_with("node1 *   ready"), "{lines:#?}");
        for figure in ["25.0%", "64 MiB / 8 GiB", "30.0", "40", "3s"] {
            assert!(lines[1].contains(figure), "{figure}: {lines:#?}");
        }
        assert!(
            lines[2].starts_with("node2     no answer   --"),
            "{lines:#?}"
        );
        assert!(
            lines[5].starts_with("worker.1") && lines[6].starts_with("rng.1"),
            "{lines:#?}"
        );
        assert_eq!(lines[7], "… 1 more task; see 'minicloud stats'");
    }

    #[test]
    fn columns_are_left_out_on_a_narrow_screen() {
        for (width, heading) in [
            (
                80,
                "NODE      STATUS      CPU %   MEMORY           TASKS   REQ/S   IN/S   OUT/S",
            ),
            (
                60,
                "NODE      STATUS      CPU %   MEMORY           TASKS   REQ/S",
            ),
            (45, "NODE      CPU %   MEMORY           TASKS"),
        ] {
            let lines = view(Sort::Cpu, &[]).text(&sample(), 2, width);
            assert_eq!(lines[0], heading, "{width}");
            assert!(
                lines[1].contains("64 MiB / 8 GiB")
                    && lines.iter().all(|line| line.chars().count() <= width),
                "{lines:#?}"
            );
        }

        let summary = |width| summary(&sample(), Sort::Cpu, width);
        assert_eq!(
            summary(80),
            "1 of 2 nodes up, leader node1; 3 tasks, sorted by cpu (c m r t n: sort, q: quit)"
        );
        assert_eq!(
            summary(79),
            "1 of 2 nodes up, leader node1; 3 tasks, sorted by cpu (q: quit)"
        );
        assert_eq!(
            summary(55),
            "1 of 2 nodes up, leader node1; 3 tasks, sorted by cpu"
        );
    }

    #[test]
    fn keys_change_the_sort_order() {
        let mut view = view(Sort::Cpu, &[]);
        let first = |view: &Nodes| view.sorted(&sample())[0].name.clone();
        for (key, expected) in [
            (b'r', "web.10"),
            (b'n', "rng.1"),
            (b's', "worker.1"),
            (b'x', "worker.1"),
        ] {
            view.key(key);
            assert_eq!(first(&view), expected, "{}", char::from(key));
        }
    }

    #[test]
    fn a_single_node_can_be_shown() {
        let view = view(Sort::Name, &[2]);
        let sample = view.filter(&sample());
        assert_eq!((sample.now.nodes.len(), sample.now.tasks.len()), (1, 1));
        let json = serde_json::to_value(view.json(&sample)).unwrap();
        assert_eq!(
            (
                json["nodes"][0]["hostname"].as_str(),
                json["tasks"][0]["name"].as_str()
            ),
            (Some("node2"), Some("web.10"))
        );
        assert!(json["nodes"][0]["usage"].is_null());
    }
}
