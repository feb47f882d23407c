//! Limits repeated warnings and errors in the log of a node.
//!
//! Strangers can cause warnings, for example with wrong tokens. Without a limit, these would push all
//! other lines out of the log. Two lines count as the same if the same statement writes them.
use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::{Format, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The maximum number of lines that one statement writes in a period.
const LINES_MAX: u64 = 20;
const PERIOD: Duration = Duration::from_secs(10);

/// Formats lines as usual, but omits those above the limit.
#[derive(Default)]
pub struct LimitRepeats {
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
        if !matches!(*statement.level(), Level::WARN | Level::ERROR) {
            return Action::Write;
        }

        let now = Instant::now();
        let mut periods = self.periods.lock();
        let period = periods.entry(statement.callsite());
        period.or_insert(Period::new(now)).count(now)
    }
}

impl Period {
    fn new(start: Instant) -> Period {
        Period { start, lines: 0 }
    }

    fn count(&mut self, now: Instant) -> Action {
        let mut omitted = 0;
        if now >= self.start + PERIOD {
            omitted = self.lines.saturating_sub(LINES_MAX);
            *self = Period::new(now);
        }

        self.lines += 1;
        match self.lines {
            _ if omitted > 0 => Action::Resume(omitted),
            ..LINES_MAX => Action::Write,
            LINES_MAX => Action::WriteLast,
            _ => Action::Omit,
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
        for _ in 1..LINES_MAX {
            assert_eq!(period.count(start), Action::Write);
        }
        assert_eq!(period.count(start), Action::WriteLast);
        assert_eq!(period.count(start), Action::Omit);
        assert_eq!(period.count(start + PERIOD / 2), Action::Omit);

        assert_eq!(period.count(start + PERIOD), Action::Resume(2));
        assert_eq!(period.count(start + PERIOD), Action::Write);
    }
}
