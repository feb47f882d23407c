//! Reads what a test program prints. `skip` in `tests/e2e/support/programs.rs` writes the lines about
//! skipped tests.
use std::collections::BTreeMap;

use crate::report::Tally;

/// Counts the results in the standard output and the standard error of a program.
pub(super) fn tally(out: &str, err: &str) -> Tally {
    // A test can print the output of another test program, so only the last summary counts.
    let (before, summary) = out.rsplit_once("\ntest result: ").unwrap_or_default();
    let count = |word: &str| {
        let (start, _) = summary.split_once(word)?;
        start.rsplit(' ').next()?.parse::<usize>().ok()
    };

    let list = before.rsplit_once("\nfailures:\n");
    let names = list
        .into_iter()
        .flat_map(|(_, list)| list.split_whitespace());
    let failed: Vec<String> = names
        .take(count(" failed;").unwrap_or(0))
        .map(str::to_owned)
        .collect();

    let mut skipped = BTreeMap::new();
    for (name, reason) in err.lines().filter_map(skipped_test) {
        if !failed.iter().any(|failed| failed == name) {
            skipped.insert(name.to_owned(), reason.to_owned());
        }
    }

    Tally {
        passed: count(" passed;").unwrap_or(0).saturating_sub(skipped.len()),
        failed,
        skipped: skipped.into_iter().collect(),
    }
}

/// Returns the name of the test and the reason. Another program may have begun the line.
fn skipped_test(line: &str) -> Option<(&str, &str)> {
    let (before, reason) = line.split_once(" skipped: ")?;
    let (_, name) = before.rsplit_once("test ")?;
    (!name.contains(' ')).then_some((name, reason))
}

pub(super) fn is_success(line: &str) -> bool {
    line.starts_with("test ") && line.ends_with(" ... ok")
}

/// Whether a line is about a test that has failed, or may hang.
pub(super) fn is_alarming(line: &str) -> bool {
    let has_failed = line.ends_with(" ... FAILED");
    line.starts_with("test ") && (has_failed || line.contains(" has been running for over "))
}

pub(super) fn without_successes(out: &str) -> String {
    let is_news = |line: &&str| !is_success(line) && !line.contains(" ... ignored");
    out.lines().filter(is_news).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUT: &str = "
running 4 tests
test a ... ok
test b ... ok
test c::d ... FAILED
test e ... ignored, slow

failures:

---- c::d stdout ----
failures:
    inner

test result: FAILED. 0 passed; 1 failed; 0 ignored

failures:
    c::d

test result: FAILED. 2 passed; 1 failed; 1 ignored; 0 measured; 0 filtered out; finished in 1s
";

    #[test]
    fn a_skipped_test_does_not_count_as_passed() {
        let err =
            "noise test b skipped: needs root\ntest b skipped: needs root\ntest c::d skipped: x\n";
        let expected = Tally {
            passed: 1,
            failed: vec!["c::d".into()],
            skipped: vec![("b".into(), "needs root".into())],
        };
        assert_eq!(tally(OUT, err), expected);
    }

    #[test]
    fn a_program_that_crashes_has_no_results() {
        assert_eq!(
            tally("running 2 tests\ntest a ... ok\n", ""),
            Tally::default()
        );
    }
}
