//! Limits repeated lines in the log of a node.
//!
//! Strangers can cause warnings, for example with wrong tokens, and each task causes a few lines.
//! Without a limit, these would push all other lines out of the log. Two lines count as the same if
//! the same statement writes them. A filter that enables debug lines leaves only warnings and errors
//! limited.
use std::cmp::Ordering;
use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::{Format, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The maximum number of warnings or errors that one statement writes in a period.
const WARNINGS_MAX: u64 = 20;
/// The same for the level `info`.
const INFO_LINES_MAX: u64 = 200;
const PERIOD: Duration = Duration::from_secs(10);

/// Formats lines as usual, but omits those above the limit.
#[derive(Default)]
pub(crate) struct LimitRepeats {
    format: Format,
    periods: Mutex<HashMap<Identifier, Period>>,
}

/// The lines of one statement since `start`.
struct Period {
    start: Instant,
    lines: u64,
}

#[derive(Debug, PartialEq, Eq)]
enum Action {
    Write,
    /// Write the line, and announce that the next ones are omitted.
    WriteLast,
    /// Write the line, and report how many were omitted before it.
    Resume(u64),
    Omit,
}

impl<S, N> FormatEvent<S, N> for LimitRepeats
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let action = self.action(event);
        if action != Action::Omit {
            self.format.format_event(context, writer.by_ref(), event)?;
        }

        match action {
            Action::Write | Action::Omit => Ok(()),
            Action::WriteLast => {
                writeln!(writer, "  (similar lines are omitted for up to {PERIOD:?})")
            }
            Action::Resume(omitted) => writeln!(writer, "  (similar lines omitted: {omitted})"),
        }
    }
}

impl LimitRepeats {
    fn action(&self, event: &Event<'_>) -> Action {
        let statement = event.metadata();
        let lines_max = match *statement.level() {
            Level::WARN | Level::ERROR => WARNINGS_MAX,
            Level::INFO if LevelFilter::current() < LevelFilter::DEBUG => INFO_LINES_MAX,
            _ => return Action::Write,
        };

        let now = Instant::now();
        let mut periods = self.periods.lock();
        let period = periods.entry(statement.callsite());
        period.or_insert(Period::new(now)).count(now, lines_max)
    }
}

impl Period {
    fn new(start: Instant) -> Period {
        Period { start, lines: 0 }
    }

    fn count(&mut self, now: Instant, lines_max: u64) -> Action {
        let mut omitted = 0;
        if now >= self.start + PERIOD {
            omitted = self.lines.saturating_sub(lines_max);
            *self = Period::new(now);
        }

        self.lines += 1;
        match self.lines.cmp(&lines_max) {
            _ if omitted > 0 => Action::Resume(omitted),
            Ordering::Less => Action::Write,
            Ordering::Equal => Action::WriteLast,
            Ordering::Greater => Action::Omit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_period_reports_how_many_lines_were_omitted() {
        let start = Instant::now();
        let mut period = Period::new(start);
        let mut count = |now| period.count(now, WARNINGS_MAX);

        for _ in 1..WARNINGS_MAX {
            assert_eq!(count(start), Action::Write);
        }
        assert_eq!(count(start), Action::WriteLast);
        assert_eq!(count(start), Action::Omit);
        assert_eq!(count(start + PERIOD / 2), Action::Omit);

        assert_eq!(count(start + PERIOD), Action::Resume(2));
        assert_eq!(count(start + PERIOD), Action::Write);
    }
}
