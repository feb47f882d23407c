//! `cargo xtask check`: checks the format and lints, and tests the packages that changed. It is for
//! daily work.
//!
//! Every Cargo command selects the whole workspace and then a few targets of it. With `--package`,
//! Cargo would select other features and compile the dependencies again.
use std::collections::BTreeSet;

use anyhow::{Context, bail};

use crate::report::Report;
use crate::{run, test, test_programs};

/// The targets that generate `docs/reference`.
const REFERENCE: &[&str] = &["--lib", "--test=api", "--test=reference"];

/// The prefix of a path, and Cargo's options that select the tests for the files below it.
const TESTS: &[(&str, &[&str])] = &[
    (
        "host/core/",
        &["--lib", "--test=apply", "--test=balance", "--test=plan"],
    ),
    ("host/core/", &["--test=properties", "--test=scenarios"]),
    ("tests/scenarios/", &["--test=scenarios"]),
    ("host/client/", &["--lib", "--test=api"]),
    ("host/compose/", &["--lib", "--test=cases"]),
    ("host/heap/", &["--lib", "--test=heap", "--test=trim"]),
    ("host/keys/", &["--lib"]),
    ("host/mount/", &["--lib", "--test=engine"]),
    ("host/main/", &["--bins"]),
    ("tests/bench/", &["--bins"]),
    ("host/net/", &["--lib", "--test=net"]),
    ("host/engine/", &["--lib", "--test=engine"]),
    // This prefix includes the packages `host/node-*`.
    ("host/node", &["--lib", "--test=control", "--test=golden"]),
    ("host/node-base/", &["--test=consensus"]),
    ("host/node-transport/", &["--test=consensus"]),
    ("host/node-consensus/", &["--test=consensus"]),
    ("host/node-network/", &["--test=api"]),
    ("host/node-volumes/", &["--test=api"]),
    ("host/node-registry/", &["--test=api"]),
    ("host/node/src/api", &["--test=api"]),
    ("host/node/src/manager", &["--test=api"]),
    ("host/node/src/node", &["--test=api"]),
    ("host/node/src/worker", &["--test=api"]),
    ("host/node/tests/api/", &["--test=api"]),
    ("host/node/src/manager", &["--test=consensus"]),
    ("host/node/src/node", &["--test=consensus"]),
    ("host/node/tests/consensus/", &["--test=consensus"]),
    ("host/node/tests/sim/", &["--test=sim"]),
    ("tests/sim/", &["--test=sim"]),
    ("host/node/tests/golden/", &["--test=frozen"]),
    ("tests/fuzz/", &["--test=corpus"]),
    ("host/backup/", &["--lib", "--test=golden"]),
    ("host/build/", &["--lib"]),
    ("host/bundled/", &["--lib"]),
    ("host/daemon/", &["--lib"]),
    ("host/cli/", &["--lib"]),
    ("host/xtask/", &["--bin=xtask"]),
    ("host/", &["--test=architecture", "--test=layers"]),
    ("host/", &["--test=reference"]),
    ("guests/", &["--test=reference"]),
    ("docs/reference/", REFERENCE),
    ("tests/reference/", REFERENCE),
    ("ARCHITECTURE.md", &["--test=architecture"]),
    ("CONTRIBUTING.md", &["--test=architecture"]),
];

pub(crate) fn check(args: &[String]) -> anyhow::Result<()> {
    if !args.is_empty() {
        bail!("usage: cargo xtask check");
    }

    let files = changed_files()?;
    if files.is_empty() {
        run::announce("Nothing changed since the last commit on the main branch");
        return Ok(());
    }

    Report::of(|report| check_files(report, &files))
}

fn check_files(report: &Report, files: &BTreeSet<String>) -> anyhow::Result<()> {
    report.step("format", || run::cargo(&["fmt", "--all", "--check"]))?;

    let targets = Vec::from_iter(tests_of(files));
    if targets.is_empty() {
        return Ok(());
    }

    let programs = report.step("build and lint", || test_programs::build(".", &targets))?;
    test::selected(report, &programs)
}

/// Files that differ from the main branch, including uncommitted and untracked ones.
fn changed_files() -> anyhow::Result<BTreeSet<String>> {
    let base = run::output("git", &["merge-base", "HEAD", "origin/main"])
        .or_else(|| run::output("git", &["rev-parse", "HEAD"]))
        .context("cannot run git; 'cargo xtask test' runs all tests")?;
    let tracked = run::output("git", &["diff", "--name-only", &base]).unwrap_or_default();
    let untracked = run::output("git", &["ls-files", "--others", "--exclude-standard"]);

    let mut files = BTreeSet::new();
    for list in [tracked, untracked.unwrap_or_default()] {
        files.extend(list.lines().map(str::to_owned));
    }
    Ok(files)
}

/// Cargo's options that select the tests for these files.
fn tests_of(files: &BTreeSet<String>) -> BTreeSet<&'static str> {
    let mut selection = BTreeSet::new();
    for (prefix, options) in TESTS {
        if files.iter().any(|file| file.starts_with(prefix)) {
            selection.extend(*options);
        }
    }
    selection
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_target_is_selected_once() {
        let files = [
            "host/net/src/tcp.rs",
            "host/net/src/udp.rs",
            "host/client/src/lib.rs",
        ];
        let files = files.map(str::to_owned).into();
        assert_eq!(
            tests_of(&files),
            [
                "--lib",
                "--test=api",
                "--test=architecture",
                "--test=layers",
                "--test=net",
                "--test=reference"
            ]
            .into()
        );
        assert!(tests_of(&["README.md".to_owned()].into()).is_empty());
    }

    #[test]
    fn every_path_exists() {
        for (prefix, _) in TESTS {
            assert!(run::root().join(prefix).exists(), "{prefix}");
        }
    }
}
