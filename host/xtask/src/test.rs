//! `cargo xtask test`: checks formatting and lints, and runs all tests, from unit tests to browser
//! tests.
mod installed;
mod parts;
mod slow;

use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;

use anyhow::{Context, bail, ensure};

use crate::report::{Report, Tally};
use crate::setup::{self, MissingPackages};
use crate::test_programs::{self, Shown, TestProgram};
use crate::{lints, platforms, projects, run};

/// Tests on clusters also wait, so a small machine runs more of them than it has cores. With more, each of their nodes
/// would get so little CPU time that it misses its heartbeats.
const TEST_THREADS_MIN: usize = 6;
/// The program with the tests on real clusters.
const END_TO_END: &str = "e2e";
/// The tests on clusters that depend on how long a request takes, which tests that compile beside them would distort.
/// They run last, when the components are compiled, and one for each core.
const TIMED: [&str; 3] = [
    "run::automation::autoscale::",
    "watch::browser::",
    "watch::why::",
];
/// Names the binary for the tests on clusters.
const PROGRAM_VARIABLE: &str = "MINICLOUD_TEST_PROGRAM";
/// The program that measures the CPU time of tasks, and so runs alone.
const MEASURING: &str = "engine";
/// The programs that mostly wait for timers. They run beside the others.
const WAITING: [&str; 4] = ["api", "consensus", "control", "net"];
/// The programs that only compute, and do not depend on real time. They run in the background, one test
/// at a time, with the CPU time that the other tests leave.
const COMPUTING: [&str; 3] = ["sim", "properties", "minicloud_node_volumes"];
/// The guests always use their own target directory, whatever `CARGO_TARGET_DIR` says.
const GUESTS: [&str; 3] = ["--all-targets", "--target-dir", "target"];

pub(crate) fn test(args: &[String]) -> anyhow::Result<()> {
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => {
            let packages = MissingPackages::find()?;
            Report::of(|report| ordinary(report, packages))
        }
        ["--full"] => slow::full(),
        ["--part", name, ref filters @ ..] => slow::one_part(name, filters),
        ["--program", program] => with_program(&std::path::absolute(program)?),
        [target, ref options @ ..] if !target.starts_with('-') => some(target, options),
        _ => bail!(
            "usage: cargo xtask test [--full | --part NAME [FILTER...] | --program FILE | TARGET [FILTER...]]"
        ),
    }
}

fn ordinary(report: &Report, packages: MissingPackages) -> anyhow::Result<()> {
    let programs = prepare(report, packages)?;
    let in_foreground = || {
        in_one_process(report, &programs)?;
        on_clusters(report, end_to_end(&programs)?)
    };
    beside(in_foreground, || compute(report, &programs, &[]))
}

/// Runs the tests on clusters with this binary.
pub(crate) fn with_program(program: &Path) -> anyhow::Result<()> {
    let packages = MissingPackages::find()?;
    Report::of(|report| {
        let programs = beside(|| build(report), || install(report, packages))?;
        let mut clusters = end_to_end(&programs)?.clone();
        clusters.set_variable(PROGRAM_VARIABLE, program);
        on_clusters(report, &clusters)
    })
}

/// Checks formatting and lints, and returns the programs of all tests.
fn prepare(report: &Report, packages: MissingPackages) -> anyhow::Result<Vec<TestProgram>> {
    report.step("format", lints::format)?;
    let programs = beside(|| build(report), || install(report, packages))?;
    report.step("lint the scripts", || lints::scripts(report))?;
    report.step("lint the templates", || projects::lint(report))?;
    Ok(programs)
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
        if let Err(error) = setup::go() {
            eprintln!("note: tests that need Go are skipped: {error:#}");
        }
        projects::npm_project("tests/e2e/sql/clients")?;
        setup::shop_job()
    })
}

fn build(report: &Report) -> anyhow::Result<Vec<TestProgram>> {
    setup::build_requirements()?;
    report.step("build and lint without the node", platforms::without_node)?;
    let mut programs = report.step("build and lint", host_programs)?;
    programs.extend(report.step("build the test guests", || {
        setup::all_guests()?;
        setup::lint_node()?;
        guest_programs()
    })?);
    Ok(programs)
}

/// The build script of `host/bundled` also builds the web page and the bundled guests.
fn host_programs() -> anyhow::Result<Vec<TestProgram>> {
    test_programs::build(".", &["--all-targets"])
}

fn guest_programs() -> anyhow::Result<Vec<TestProgram>> {
    let sqlite = ["--all-targets", "--target-dir", "../target"];
    let sqlite = test_programs::build(setup::SQLITE_WORKSPACE, &sqlite)?;
    Ok([test_programs::build("guests", &GUESTS)?, sqlite].concat())
}

fn cores() -> usize {
    available_parallelism().map_or(1, NonZero::get)
}

fn threads_option() -> String {
    format!("--test-threads={}", cores().max(TEST_THREADS_MIN))
}

/// Runs programs that need no cluster in the same order as the whole suite. All at once, they would miss
/// their deadlines on a small machine.
pub(crate) fn selected(report: &Report, programs: &[TestProgram]) -> anyhow::Result<()> {
    beside(
        || report.step("tests", || in_real_time(report, programs)),
        || compute(report, programs, &[]),
    )
}

fn in_one_process(report: &Report, programs: &[TestProgram]) -> anyhow::Result<()> {
    report.step("tests in one process", || {
        in_real_time(report, programs)?;
        run::program("web", "npm", &["test"])
    })
}

fn in_real_time(report: &Report, programs: &[TestProgram]) -> anyhow::Result<()> {
    let run_those = |is_chosen: fn(&str) -> bool| {
        for program in programs.iter().filter(|program| is_chosen(program.name())) {
            report.add(program.run(&[&threads_option()], Shown::Nothing)?);
        }
        Ok(())
    };
    let is_other = |name: &str| {
        ![&WAITING[..], &COMPUTING, &[MEASURING, END_TO_END]]
            .concat()
            .contains(&name)
    };

    run_those(|name| name == MEASURING)?;
    beside(
        || run_those(|name| WAITING.contains(&name)),
        || run_those(is_other),
    )
}

fn on_clusters(report: &Report, program: &TestProgram) -> anyhow::Result<()> {
    let threads = threads_option();
    let mut options = vec![threads.as_str()];
    for name in TIMED {
        let exists = !program.list(&[name])?.is_empty();
        ensure!(
            exists,
            "no test matches '{name}': remove it from its list in host/xtask"
        );
        options.extend(["--skip", name]);
    }

    let run = || program.run(&options, Shown::Progress);
    report.add(report.step("tests on clusters", run)?);

    let few = format!("--test-threads={}", cores());
    let timed = || program.run(&[&[few.as_str()][..], &TIMED].concat(), Shown::Progress);
    report.add(report.step("timed tests on clusters", timed)?);
    Ok(())
}

/// Runs the programs of [`COMPUTING`] with a low priority.
fn compute(report: &Report, programs: &[TestProgram], options: &[&str]) -> anyhow::Result<()> {
    let options = &[options, &["--test-threads=1"]].concat();
    report.step("simulations, in the background", || {
        for program in programs {
            if COMPUTING.contains(&program.name()) {
                report.add(program.run_in_background(options)?);
            }
        }
        Ok(())
    })
}

pub(crate) fn end_to_end(programs: &[TestProgram]) -> anyhow::Result<&TestProgram> {
    let program = programs.iter().find(|program| program.name() == END_TO_END);
    program.context("Cargo has not built the end-to-end tests")
}
