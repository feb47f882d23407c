//! Prints the output of several services, as it arrives or in the order of time. `compose logs` and
//! `compose up` use it.
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::io::IsTerminal;

use futures::StreamExt;
use futures::stream::SelectAll;
use minicloud_client::types::{LogLine, LogQuery, ServiceSummary};
use minicloud_client::{Client, Lines};
use minicloud_core::id::TaskId;

use super::printed::Printed;
use super::writer::{LineFormat, Writer};
use crate::commands::compose::labels;

/// Maximum difference between the clocks of two nodes, in milliseconds. With a larger difference,
/// lines can be missing between the end of the past output and the new output.
const CLOCK_DIFFERENCE_MS: u64 = 5000;

/// Prints the output of several services.
pub(crate) struct Follow {
    lines: SelectAll<Lines<LogLine>>,
    query: LogQuery,
    /// The lines that are already printed, by task.
    printed: BTreeMap<TaskId, Printed>,
    pub(super) writer: Writer,
}

impl Follow {
    /// Prints the output since `since_ms` of services that are added later. `width` is the length
    /// of their longest task name, in characters.
    pub(crate) fn since(since_ms: u64, format: LineFormat, width: usize) -> Follow {
        let query = LogQuery {
            follow: true,
            since_ms: Some(since_ms),
            ..LogQuery::default()
        };
        let mut follow = Follow::new(query, format);
        follow.writer.width = width;
        follow
    }

    pub(super) fn new(query: LogQuery, format: LineFormat) -> Follow {
        let colours = std::io::stdout().is_terminal()
            && !format.no_colour
            && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
        Follow {
            lines: SelectAll::new(),
            query,
            printed: BTreeMap::new(),
            writer: Writer::new(format, colours),
        }
    }

    /// Adds services of the project.
    pub(crate) async fn add(
        &mut self,
        client: &Client,
        project: &str,
        keys: &[String],
    ) -> anyhow::Result<()> {
        if keys.is_empty() {
            return Ok(());
        }
        let services = labels::chosen(client, project, keys).await?;
        self.add_services(client, services).await
    }

    pub(super) async fn add_services(
        &mut self,
        client: &Client,
        services: Vec<ServiceSummary>,
    ) -> anyhow::Result<()> {
        for service in services {
            let lines = client.service_logs(&service.name, &self.query).await?;
            self.lines.push(lines);

            let tasks = client.service_tasks(&service.name).await;
            for task in tasks.unwrap_or_default() {
                let name = labels::task_name(&service, &task.name);
                self.writer.width = self.writer.width.max(name.len());
            }
            self.writer.services.push(service);
        }
        Ok(())
    }

    /// Whether there is no output to follow.
    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Prints lines while `work` runs, and returns its result.
    pub(crate) async fn while_waiting<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> anyhow::Result<T> {
        let mut work = std::pin::pin!(work);
        tokio::select! {
            result = &mut work => return Ok(result),
            ended = self.run() => ended?,
        }
        Ok(work.await)
    }

    /// Prints lines as they arrive, until the output of all services has ended.
    pub(crate) async fn run(&mut self) -> anyhow::Result<()> {
        while let Some(line) = self.lines.next().await {
            self.write(&line?)?;
        }
        Ok(())
    }

    fn write(&mut self, line: &LogLine) -> anyhow::Result<()> {
        let printed = self.printed.get_mut(&line.task_id);
        if printed.is_some_and(|printed| printed.contains(line.at_ms)) {
            return Ok(());
        }
        self.writer.print(line)
    }

    /// Prints the rest of the output after all services have ended.
    pub(crate) async fn drain(&mut self) -> anyhow::Result<()> {
        const LINE_TIMEOUT: std::time::Duration = std::time::Duration::from_millis(200);
        while let Ok(Some(line)) = tokio::time::timeout(LINE_TIMEOUT, self.lines.next()).await {
            self.write(&line?)?;
        }
        Ok(())
    }

    /// Prints the existing output of all services in the order of time. The output of each service
    /// is already sorted, so this merges them.
    pub(super) async fn write_sorted(self) -> anyhow::Result<()> {
        let Follow {
            lines, mut writer, ..
        } = self;
        let mut streams: Vec<Lines<LogLine>> = lines.into_iter().collect();
        // The next line of each stream, and a heap of their times.
        let mut next_lines: Vec<Option<LogLine>> = Vec::new();
        let mut times = BinaryHeap::new();

        for (index, stream) in streams.iter_mut().enumerate() {
            let line = stream.next().await.transpose()?;
            if let Some(line) = &line {
                times.push(Reverse((line.at_ms, index)));
            }
            next_lines.push(line);
        }

        while let Some(Reverse((_, index))) = times.pop() {
            if let Some(line) = next_lines[index].take() {
                writer.print(&line)?;
            }
            let line = streams[index].next().await.transpose()?;
            if let Some(line) = &line {
                times.push(Reverse((line.at_ms, index)));
            }
            next_lines[index] = line;
        }
        Ok(())
    }

    /// The existing output of all services, in the order of time.
    pub(super) async fn collect(&mut self) -> anyhow::Result<Vec<LogLine>> {
        let mut lines: Vec<LogLine> = Vec::new();
        while let Some(line) = self.lines.next().await {
            lines.push(line?);
        }
        lines.sort_by_key(|line| line.at_ms);
        Ok(lines)
    }

    /// Follows the output after `lines`, which `writer` has printed.
    pub(super) fn continue_after(&mut self, writer: Writer, lines: &[LogLine]) {
        self.writer = writer;
        self.writer.services.clear();

        let last_ms = lines.iter().map(|line| line.at_ms).max();
        let from_ms = last_ms.map(|last| last.saturating_sub(CLOCK_DIFFERENCE_MS));
        self.query = LogQuery {
            tail: None,
            since_ms: from_ms.max(self.query.since_ms),
            ..self.query
        };

        for line in lines {
            self.printed
                .entry(line.task_id)
                .or_default()
                .add(line.at_ms);
        }
    }

    /// Prints the last lines of each replica.
    pub(super) fn write_last_lines(&mut self, lines: &[LogLine], tail: u64) -> anyhow::Result<()> {
        for line in last_of_each(lines, tail) {
            self.writer.print(line)?;
        }
        Ok(())
    }
}

/// The last `tail` lines of each replica. The tasks of a replica count together, because they all
/// have the name of its slot.
fn last_of_each(lines: &[LogLine], tail: u64) -> Vec<&LogLine> {
    let mut remaining: BTreeMap<&str, u64> = BTreeMap::new();
    let mut chosen = Vec::new();

    for line in lines.iter().rev() {
        let remaining = remaining.entry(&line.task).or_insert(tail);
        if *remaining > 0 {
            *remaining -= 1;
            chosen.push(line);
        }
    }

    chosen.reverse();
    chosen
}

#[cfg(test)]
mod tests {
    use minicloud_core::task::LogStream;

    use super::*;

    #[test]
    fn the_last_lines_are_counted_by_replica_not_by_task() {
        let at = |task: &str, id: u64, at_ms| LogLine {
            task_id: TaskId(id),
            task: task.into(),
            node: "n1".into(),
            at_ms,
            stream: LogStream::Stdout,
            text: "x".into(),
        };
        let lines = [
            at("web.1", 1, 10),
            at("web.1", 2, 20),
            at("web.2", 3, 25),
            at("web.1", 4, 30),
            at("web.1", 4, 40),
        ];
        let times = |tail| {
            last_of_each(&lines, tail)
                .iter()
                .map(|line| line.at_ms)
                .collect::<Vec<_>>()
        };
        assert_eq!(times(2), [25, 30, 40]);
        assert_eq!(times(3), [20, 25, 30, 40]);
        assert_eq!(times(9).len(), 5);
        assert!(times(0).is_empty());
    }
}
