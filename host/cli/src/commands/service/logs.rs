//! `service logs`: prints the output of tasks.
use std::io::IsTerminal;

use clap::Args;
use futures::FutureExt;
use minicloud_client::Client;
use minicloud_client::types::{LogLine, LogQuery};

use crate::flags::parse::{self, Since};
use crate::format::render::{iso_time, milliseconds_now};
use crate::terminal::output::{Escaping, log_lines, shown};

/// Size of the output buffer in bytes.
const BUFFER_BYTES: usize = 64 << 10;
/// Colours of task names on a terminal, as ANSI codes.
const COLOURS: [u8; 6] = [36, 33, 32, 35, 34, 31];

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud service logs -f worker
  minicloud service logs --tail 100 --since 10m -t worker
  minicloud service logs --since 2026-01-31T14:00:00Z --raw TASK")]
pub(crate) struct Logs {
    /// Follow the output
    #[arg(short, long)]
    follow: bool,
    /// Number of lines to show from the end of the output of each task, or 'all'
    #[arg(short = 'n', long, value_name = "N", value_parser = tail, default_value = "all")]
    tail: Tail,
    /// Show output since a time: 10m (ago) or 2026-01-31T14:00:00Z
    #[arg(long, value_name = "TIME", value_parser = parse::since)]
    since: Option<Since>,
    /// Show output before a time, in the same form
    #[arg(long, value_name = "TIME", value_parser = parse::since, conflicts_with_all = ["follow", "tail"])]
    until: Option<Since>,
    /// Show timestamps
    #[arg(short, long)]
    timestamps: bool,
    /// Show the output without the names of the tasks, and do not escape control characters
    #[arg(long)]
    raw: bool,
    /// Name or ID of a service, or ID of a task
    #[arg(value_name = "SERVICE|TASK")]
    service: String,
}

/// A number of lines, or `None` for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Tail(Option<u64>);

fn tail(text: &str) -> Result<Tail, String> {
    match text {
        "all" => Ok(Tail(None)),
        number => number
            .parse()
            .map(|lines| Tail(Some(lines)))
            .map_err(|_| format!("invalid number of lines '{text}': use for example 100, or all")),
    }
}

impl Logs {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let since_ms = self.since.map(|since| since.at_ms(milliseconds_now()));
        let until_ms = self
            .until
            .map_or(u64::MAX, |until| until.at_ms(milliseconds_now()));
        let query = LogQuery {
            follow: self.follow,
            tail: self.tail.0,
            since_ms,
            ..LogQuery::default()
        };
        let mut lines = client.service_logs(&self.service, &query).await?;

        let mut format = LineFormat {
            raw: self.raw,
            timestamps: self.timestamps,
            colours: colours_wanted(),
            source_width: 0,
        };
        if !self.raw {
            format.source_width = self.source_width(client).await;
        }

        let mut buffer = String::new();
        loop {
            // Write the buffer if it is full, or if the next line has not arrived yet.
            let available = lines.next().now_or_never();
            if buffer.len() >= BUFFER_BYTES || !matches!(available, Some(Some(Ok(_)))) {
                log_lines(&std::mem::take(&mut buffer), Escaping::unless(self.raw))?;
            }

            let line = match available {
                Some(line) => line,
                None => lines.next().await,
            };
            let Some(line) = line.transpose()? else {
                return Ok(());
            };
            // A line without a task reports missing lines, and has the current time.
            if line.at_ms < until_ms || line.task_id.0 == 0 {
                buffer.push_str(&format.line(&line));
                buffer.push('\n');
            }
        }
    }

    /// Length of the longest `task@node`, so that the lines of all tasks begin in the same column.
    async fn source_width(&self, client: &Client) -> usize {
        let tasks = client
            .service_tasks(&self.service)
            .await
            .unwrap_or_default();
        tasks
            .iter()
            .map(|task| task.name.len() + 1 + task.node.as_ref().map_or(0, String::len))
            .max()
            .unwrap_or(0)
    }
}

fn colours_wanted() -> bool {
    std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// How to format lines.
struct LineFormat {
    raw: bool,
    timestamps: bool,
    colours: bool,
    /// Length of the longest `task@node` so far, in characters.
    source_width: usize,
}

impl LineFormat {
    fn line(&mut self, line: &LogLine) -> String {
        let time = if self.timestamps {
            format!("{} ", iso_time(line.at_ms))
        } else {
            String::new()
        };
        if self.raw {
            return format!("{time}{}", line.text);
        }

        let source = format!("{}@{}", shown(&line.task), shown(&line.node));
        self.source_width = self.source_width.max(source.len());
        let source = format!("{source:width$}", width = self.source_width);
        let source = if self.colours {
            format!("\x1b[{}m{source}\x1b[0m", colour(&line.task))
        } else {
            source
        };
        format!("{time}{source}    | {}", line.text)
    }
}

/// The colour of a task. All tasks of a slot have the same one, and neighbouring slots differ.
fn colour(task: &str) -> u8 {
    let slot = task
        .rsplit_once('.')
        .and_then(|(_, slot)| slot.parse::<usize>().ok());
    let number = slot.unwrap_or_else(|| task.bytes().map(usize::from).sum());
    COLOURS[number % COLOURS.len()]
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::TaskId;
    use minicloud_core::task::LogStream;

    use super::*;

    fn line(task: &str, text: &str) -> LogLine {
        LogLine {
            task_id: TaskId(1),
            task: task.into(),
            node: "node2".into(),
            at_ms: 86_400_005,
            stream: LogStream::Stdout,
            text: text.into(),
        }
    }

    #[test]
    fn lines_have_the_name_of_their_task() {
        let mut format = LineFormat {
            raw: false,
            timestamps: false,
            colours: false,
            source_width: 15,
        };
        assert_eq!(
            format.line(&line("worker.3", "42 units")),
            "worker.3@node2     | 42 units"
        );
        assert_eq!(
            format.line(&line("worker.1000", "x")),
            "worker.1000@node2    | x"
        );
        assert_eq!(
            format.line(&line("worker.3", "")),
            "worker.3@node2       | "
        );

        format.timestamps = true;
        assert_eq!(
            format.line(&line("worker.1000", "x")),
            "1970-01-02T00:00:00.005Z worker.1000@node2    | x"
        );

        format.colours = true;
        assert!(
            format
                .line(&line("worker.1000", "x"))
                .contains("\x1b[34mworker.1000@node2\x1b[0m    | x")
        );
        assert_ne!(colour("worker.1"), colour("worker.2"));

        format.raw = true;
        format.timestamps = false;
        assert_eq!(format.line(&line("worker.3", "raw line")), "raw line");
    }

    #[test]
    fn tail_is_a_number_or_all() {
        assert_eq!(tail("all"), Ok(Tail(None)));
        assert_eq!(tail("100"), Ok(Tail(Some(100))));
        assert!(tail("-1").unwrap_err().contains("for example 100"));
    }
}
