//! `cargo xtask test`: checks formatting and lints, and runs all tests, from unit tests to browser
//! tests.
use std::num::NonZero;
use std::thread::available_parallelism;

use anyhow::{Context, bail, ensure};

use crate::old_version::old_versions;
use crate::report::{Report, Tally};
use crate::setup::{self, MissingPackages};
use crate::test_programs::{self, Shown, TestProgram};
use crate::{lints, run};

/// Tests on clusters mostly wait, so a small machine runs more of them than it has cores.
const TEST_THREADS_MIN: usize = 4;
/// The program with the tests on real clusters.
const END_TO_END: &str = "e2e";
/// The guests always use their own target directory, whatever `CARGO_TARGET_DIR` says.
const GUESTS: [&str; 3] = ["--all-targets", "--target-dir", "target"];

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
        [target, ref options @ ..] if !target.starts_with('-') => return some(target, options),
        _ => bail!("usage: cargo xtask test [--full | TARGET [FILTER...]]"),
    };
    let packages = MissingPackages::find()?;

    Report::of(|report| {
        report.step("format", lints::format)?;
        let programs = beside(|| build(report), || install(report, packages))?;
        report.step("lint the scripts", || lints::scripts(report))?;
        ordinary_tests(report, &programs)?;

        if extent == Extent::Full {
            slow_tests(report)?;
        }
        Ok(())
    })
}

/// Runs one test target, or all unit tests for `lib`. `options` are those of a test program.
fn some(target: &str, options: &[&str]) -> anyhow::Result<()> {
    let target = match target {
        "lib" => "--lib".to_owned(),
        name => format!("--test={name}"),
    };

    Report::of(|report| {
        let build = || test_programs::build(".", &[&target]);
        let programs = report.step("build and lint", build)?;
        report.step("tests", || {
            let mut has_tests = false;
            for program in programs {
                let tally = program.run(options, Shown::Progress)?;
                has_tests |= tally != Tally::default();
                report.add(tally);
            }

            ensure!(
                has_tests,
                "no test ran: check the filter, or add --ignored for a slow test"
            );
            Ok(())
        })
    })
}

/// Runs `other` on a second thread.
fn beside<T>(
    work: impl FnOnce() -> anyhow::Result<T>,
    other: impl FnOnce() -> anyhow::Result<()> + Send,
) -> anyhow::Result<T> {
    std::thread::scope(|scope| {
        let other = scope.spawn(other);
        let result = work();
        other.join().expect("a step does not panic").and(result)
    })
}

fn install(report: &Report, packages: MissingPackages) -> anyhow::Result<()> {
    report.step("install clients", || {
        packages.install()?;
        setup::python_clients();
        setup::shop_job()
    })
}

fn build(report: &Report) -> anyhow::Result<Vec<TestProgram>> {
    report.step("build the guests", setup::guests)?;
    report.step("build and lint", all_programs)
}

fn all_programs() -> anyhow::Result<Vec<TestProgram>> {
    let mut programs = test_programs::build(".", &["--all-targets"])?;
    programs.extend(test_programs::build("guests", &GUESTS)?);
    Ok(programs)
}

fn ordinary_tests(report: &Report, programs: &[TestProgram]) -> anyhow::Result<()> {
    let cores = available_parallelism().map_or(1, NonZero::get);
    let threads = cores.max(TEST_THREADS_MIN).to_string();
    let options = ["--test-threads", &threads];

    report.step("tests in one process", || {
        for program in programs {
            if program.name() != END_TO_END {
                report.add(program.run(&options, Shown::Nothing)?);
            }
        }
        run::program("web", "npm", &["test"])
    })?;

    let on_clusters = || end_to_end(programs)?.run(&options, Shown::Progress);
    report.add(report.step("tests on clusters", on_clusters)?);
    Ok(())
}

/// Runs the tests that are ignored otherwise. They run one after the other, because some measure
/// time. `cargo xtask nemesis` runs those that are left out here.
fn slow_tests(report: &Report) -> anyhow::Result<()> {
    report.step("licenses", lints::dependencies)?;
    report.step("install build tools", setup::build_tools);
    report.step("build the old versions", old_versions)?;

    report.step("slow tests", || {
        let ignored = [
            "--ignored",
            "--skip",
            "nemesis::slow::",
            "--skip",
            "write_the_files",
        ];

        // This restores the current binary, which that of an old version has replaced.
        for program in all_programs()? {
            report.add(program.run(&ignored, Shown::Everything)?);
        }
        Ok(())
    })
}

pub fn end_to_end(programs: &[TestProgram]) -> anyhow::Result<&TestProgram> {
    let program = programs.iter().find(|program| program.name() == END_TO_END);
    program.context("Cargo has not built the end-to-end tests")
}
