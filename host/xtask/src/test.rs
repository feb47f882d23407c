//! `cargo xtask test`: checks formatting and lints, and runs all tests, from unit tests to browser
//! tests.
use std::num::NonZero;
use std::thread::available_parallelism;

use anyhow::bail;

use crate::old_version::old_versions;
use crate::{run, setup};

/// Tests on clusters mostly wait, so a small machine runs more of them than it has cores.
const TEST_THREADS_MIN: usize = 4;

/// Which tests to run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    Ordinary,
    /// Includes the tests that take minutes and need an idle machine.
    Full,
}

pub fn test(args: &[String]) -> anyhow::Result<()> {
    let extent = match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => Extent::Ordinary,
        ["--full"] => Extent::Full,
        _ => bail!("usage: cargo xtask test [--full]"),
    };

    if !run::target_dir().join("debug/minicloud").exists() {
        run::announce("The first build and all tests take about 40 minutes on 2 cores.");
    }
    setup::guests()?;
    setup::shop_job()?;
    setup::clients()?;

    web()?;
    scripts()?;
    guests()?;
    host()?;
    if extent == Extent::Full {
        dependencies()?;
        slow_tests()?;
    }
    Ok(())
}

/// Checks the licenses and sources of all dependencies, and that none is banned.
fn dependencies() -> anyhow::Result<()> {
    let program = setup::cargo_deny()?;
    let quiet = ["--allow", "duplicate", "--allow", "license-not-encountered"];
    let check = [&["check"], &quiet[..], &["bans", "licenses", "sources"]].concat();
    for workspace in [".", "guests"] {
        run::program(workspace, &program, &check)?;
    }
    Ok(())
}

fn web() -> anyhow::Result<()> {
    run::program("web", "npm", &["test"])
}

/// Lints the scripts in Python and for the shell.
fn scripts() -> anyhow::Result<()> {
    match setup::ruff() {
        Ok(ruff) => run::program(".", &ruff, &["check", "--no-cache"])?,
        Err(error) => eprintln!("note: Python is not linted: {error:#}"),
    }

    if !run::exists("shellcheck") {
        eprintln!("note: shell scripts are not linted, because shellcheck is not installed");
        return Ok(());
    }
    run::program(".", "sh", &["-c", "shellcheck tests/released/*/*.sh"])
}

fn guests() -> anyhow::Result<()> {
    run::program("guests", "cargo", &["fmt", "--all", "--check"])?;
    run::program(
        "guests",
        "cargo",
        &[
            "clippy",
            "--workspace",
            "--all-targets",
            "--target-dir",
            "target",
            "--",
            "-D",
            "warnings",
        ],
    )?;
    run::program(
        "guests",
        "cargo",
        &["test", "--workspace", "--target-dir", "target"],
    )
}

fn host() -> anyhow::Result<()> {
    run::announce("Checking format and lints");
    run::cargo(&["fmt", "--all", "--check"])?;
    run::cargo(&[
        "clippy",
        "--workspace",
        "--all-targets",
        "--",
        "-D",
        "warnings",
    ])?;

    run::announce("Running the tests of the host; those on real clusters take some minutes");
    let cores = available_parallelism().map_or(1, NonZero::get);
    let threads = cores.max(TEST_THREADS_MIN).to_string();
    run::cargo(&["test", "--workspace", "--", "--test-threads", &threads])
}

/// Runs the tests that are ignored otherwise. They run one after the other, because some measure
/// time. `cargo xtask nemesis` runs those that are left out here.
fn slow_tests() -> anyhow::Result<()> {
    setup::build_tools();
    old_versions()?;
    end_to_end(&["--ignored", "--skip", "nemesis::"])
}

/// Runs end-to-end tests one after the other, and shows their output.
pub fn end_to_end(options: &[&str]) -> anyhow::Result<()> {
    let command = ["test", "--workspace", "--test", "e2e", "--"];
    let one_by_one = ["--nocapture", "--test-threads", "1"];
    run::cargo(&[&command[..], &one_by_one, options].concat())
}
