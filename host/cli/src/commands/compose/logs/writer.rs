//! Prints lines of output: each begins with the name of its task, in the colour of that task.
//! `follow` chooses the lines.
use std::collections::BTreeMap;

use minicloud_client::types::{LogLine, ServiceSummary};

use crate::commands::compose::labels;
use crate::format::render::iso_time;
use crate::terminal::output::{Escaping, log_lines, shown};

/// Colours of task names on a terminal, as ANSI codes.
const COLOURS: [u8; 12] = [36, 33, 32, 35, 34, 31, 96, 93, 92, 95, 94, 91];

/// How to format lines.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LineFormat {
    pub timestamps: bool,
    /// Omits the names of the tasks.
    pub no_prefix: bool,
    pub no_colour: bool,
    pub escaping: Escaping,
}

/// Formats lines.
pub(super) struct Writer {
    pub(super) services: Vec<ServiceSummary>,
    format: LineFormat,
    colours: bool,
    /// Length of the longest name so far, in characters.
    pub(super) width: usize,
    /// The colour of each name.
    name_colours: BTreeMap<String, u8>,
}

impl Writer {
    pub(super) fn new(format: LineFormat, colours: bool) -> Writer {
        Writer {
            services: Vec::new(),
            format,
            colours,
            width: 0,
            name_colours: BTreeMap::new(),
        }
    }

    pub(super) fn print(&mut self, line: &LogLine) -> anyhow::Result<()> {
        log_lines(&self.text(line), self.format.escaping)
    }

    /// A line of output, such as `worker-3  | 4 units of work done`.
    fn text(&mut self, line: &LogLine) -> String {
        let time = if self.format.timestamps {
            format!("{} ", iso_time(line.at_ms))
        } else {
            String::new()
        };
        if self.format.no_prefix {
            return format!("{time}{}\n", line.text);
        }

        let name = shown(&self.task_name(line)).into_owned();
        self.width = self.width.max(name.len());
        let prefix = format!("{name:width$}  |", width = self.width);
        if !self.colours {
            return format!("{prefix} {time}{}\n", line.text);
        }

        let next = COLOURS[self.name_colours.len() % COLOURS.len()];
        let colour = *self.name_colours.entry(name).or_insert(next);
        format!("\x1b[{colour}m{prefix}\x1b[0m {time}{}\n", line.text)
    }

    fn task_name(&self, line: &LogLine) -> String {
        for service in &self.services {
            let rest = line.task.strip_prefix(service.name.as_str());
            if rest.is_some_and(|rest| rest.starts_with('.')) {
                return labels::task_name(service, &line.task);
            }
        }
        line.task.clone()
    }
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
            node: "n1".into(),
            at_ms: 0,
            stream: LogStream::Stdout,
            text: text.into(),
        }
    }

    #[test]
    fn names_are_aligned_and_each_keeps_its_colour() {
        let mut writer = Writer::new(LineFormat::default(), true);
        assert_eq!(
            writer.text(&line("worker-3", "done")),
            "\x1b[36mworker-3  |\x1b[0m done\n"
        );
        assert_eq!(
            writer.text(&line("rng-1", "GET /")),
            "\x1b[33mrng-1     |\x1b[0m GET /\n"
        );
        assert_eq!(
            writer.text(&line("worker-3", "again")),
            "\x1b[36mworker-3  |\x1b[0m again\n"
        );
    }

    #[test]
    fn lines_may_have_a_timestamp_and_no_prefix() {
        assert_eq!(
            Writer::new(LineFormat::default(), false).text(&line("rng-1", "x")),
            "rng-1  | x\n"
        );
        let format = LineFormat {
            timestamps: true,
            no_prefix: true,
            ..LineFormat::default()
        };
        assert_eq!(
            Writer::new(format, false).text(&line("rng-1", "x")),
            "1970-01-01T00:00:00.000Z x\n"
        );
    }
}
