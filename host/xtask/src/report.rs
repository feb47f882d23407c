//! What a run of checks and tests prints at its end: the time of each step, the tests that were
//! skipped or have failed, and the totals.
use std::fmt::Write;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::bail;

use crate::run;

/// Several threads can add to it.
pub(crate) struct Report {
    started: Instant,
    content: Mutex<Content>,
}

#[derive(Default)]
struct Content {
    steps: Vec<(String, Duration)>,
    tally: Tally,
}

/// The results of some tests.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Tally {
    pub passed: usize,
    pub failed: Vec<String>,
    /// Each name with its reason.
    pub skipped: Vec<(String, String)>,
}

impl Report {
    /// Runs the work, and prints its report. Fails if the work or a test has failed.
    pub(crate) fn of(work: impl FnOnce(&Report) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let report = Report {
            started: Instant::now(),
            content: Mutex::default(),
        };
        if let Err(error) = work(&report) {
            eprintln!("error: {error:#}");
            report.content().tally.failed.push(error.to_string());
        }

        let content = report.content();
        eprint!("{}", content.text(report.started.elapsed()));
        if !content.tally.failed.is_empty() {
            bail!(Reported);
        }
        Ok(())
    }

    /// Runs a step, and records its time.
    pub(crate) fn step<T>(&self, name: &str, work: impl FnOnce() -> T) -> T {
        run::announce(&format!("== {name}"));
        let started = Instant::now();
        let result = work();
        self.content().steps.push((name.into(), started.elapsed()));
        result
    }

    pub(crate) fn add(&self, tally: Tally) {
        let total = &mut self.content().tally;
        total.passed += tally.passed;
        total.failed.extend(tally.failed);
        total.skipped.extend(tally.skipped);
    }

    /// Records a check that cannot run on this machine. In CI, it counts as failed.
    pub(crate) fn skip(&self, name: &str, reason: &str) {
        let tally = &mut self.content().tally;
        if run::is_ci() {
            tally.failed.push(format!("{name}: {reason}"));
        } else {
            tally.skipped.push((name.into(), reason.into()));
        }
    }

    fn content(&self) -> MutexGuard<'_, Content> {
        self.content.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Content {
    fn text(&self, total: Duration) -> String {
        let mut text = String::from("\n");
        let total = ("total; some steps overlap".to_owned(), total);
        for (name, time) in self.steps.iter().chain([&total]) {
            let seconds = time.as_secs();
            let _ = writeln!(text, "{:>3}:{:02}  {name}", seconds / 60, seconds % 60);
        }
        text.push('\n');

        let Tally {
            passed,
            failed,
            skipped,
        } = &self.tally;
        for (name, reason) in skipped {
            let _ = writeln!(text, "skipped: {name}: {reason}");
        }
        for name in failed {
            let _ = writeln!(text, "failed: {name}");
        }

        let (failed, skipped) = (failed.len(), skipped.len());
        text + &format!("{passed} passed, {failed} failed, {skipped} skipped\n")
    }
}

/// The error of a run whose report already says what has failed.
#[derive(Debug)]
pub(crate) struct Reported;

impl std::fmt::Display for Reported {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a check or a test has failed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_names_times_and_reasons_and_ends_with_the_totals() {
        let content = Content {
            steps: vec![("build".into(), Duration::from_secs(65))],
            tally: Tally {
                passed: 7,
                failed: vec!["a::b".into()],
                skipped: vec![("c".into(), "needs root".into())],
            },
        };
        assert_eq!(
            content.text(Duration::from_secs(600)),
            "\n  1:05  build\n 10:00  total; some steps overlap\n\nskipped: c: needs root\nfailed: a::b\n7 passed, 1 failed, 1 skipped\n"
        );
    }

    #[test]
    fn a_failed_test_or_step_fails_the_run() {
        let with = |tally| {
            Report::of(|report| {
                report.add(tally);
                Ok(())
            })
        };
        let failed = Tally {
            failed: vec!["a".into()],
            ..Tally::default()
        };

        assert!(with(Tally::default()).is_ok());
        assert!(with(failed).is_err());
        assert!(Report::of(|_| bail!("no compiler")).is_err());
    }
}
