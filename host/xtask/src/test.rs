//! `cargo xtask test`: checks formatting and lints, and runs all tests, from unit tests to browser
//! tests.
use std::num::NonZero;
use std::thread::available_parallelism;

use anyhow::{Context, bail, ensure};

use crate::old_version::old_versions;
use crate::report::{Report, Tally};
use crate::setup::{self, MissingPackages};
use crate::test_programs::{self, Shown, TestProgram};
use crate::{lints, projects, run, sim};

/// Tests on clusters mostly wait, so a small machine runs more of them than it has cores.
const TEST_THREADS_MIN: usize = 6;
/// The program with the tests on real clusters.
const END_TO_END: &str = "e2e";
/// The program that measures the CPU time of tasks, and so runs alone.
const MEASURING: &str = "engine";
/// The programs that mostly wait for timers. They run beside the others.
const WAITING: [&str; 4] = ["api", "consensus", "control", "net"];
/// The programs that only compute, and do not depend on real time. They run in the background, with
/// the CPU time that the other tests leave.
const COMPUTING: [&str; 3] = ["sim", "properties", "minicloud_node_volumes"];
/// The tests on clusters that only `--full` runs, so that the others take less than 25 minutes with their build.
/// Unlike ignored tests, they need no idle machine. Most of them wait for faults or fill limits.
const EXTENDED: [&str; 35] = [
    "addresses::",
    "backups::",
    "book::outgoing",
    "book::shop",
    "certificates::",
    "clients::",
    "clocks::",
    "clones::",
    "copies::events::",
    "damage::",
    "egress::",
    "faults::",
    "full_disk::",
    "hostile::",
    "instances::a_pool",
    "kept_connections::",
    "lost_quorum::",
    "membership::",
    "memory::the_memory_of_ended",
    "other_registries::",
    "redis_library::",
    "registry::",
    "removed_nodes::",
    "routes::limits::",
    "routes::streams::",
    "run::no_line_is_dropped",
    "shop::",
    "small_machines::",
    "stuck_requests::",
    "updates::",
    "volume_data::",
    "watching::browser::",
    "watching::forecast::",
    "watching::notify::",
    "watching::why::",
];
/// The only long scenario with faults that `--full` runs.
const BANK: &str = "nemesis::slow::a_bank_survives_200_faults";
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
        report.step("lint the templates", || projects::lint(report))?;
        ordinary_tests(report, &programs, extent)?;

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
        projects::npm_project("tests/e2e/sql/clients")?;
        setup::shop_job()
    })
}

fn build(report: &Report) -> anyhow::Result<Vec<TestProgram>> {
    setup::build_requirements()?;
    let mut programs = report.step("build and lint", host_programs)?;
    programs.extend(report.step("build the test guests", || {
        setup::all_guests()?;
        guest_programs()
    })?);
    Ok(programs)
}

/// The build script of `host/daemon` also builds the web page and the bundled guests.
fn host_programs() -> anyhow::Result<Vec<TestProgram>> {
    test_programs::build(".", &["--all-targets"])
}

fn guest_programs() -> anyhow::Result<Vec<TestProgram>> {
    let sqlite = ["--all-targets", "--target-dir", "../target"];
    let sqlite = test_programs::build(setup::SQLITE_WORKSPACE, &sqlite)?;
    Ok([test_programs::build("guests", &GUESTS)?, sqlite].concat())
}

fn ordinary_tests(report: &Report, programs: &[TestProgram], extent: Extent) -> anyhow::Result<()> {
    let cores = available_parallelism().map_or(1, NonZero::get);
    let threads = cores.max(TEST_THREADS_MIN).to_string();
    let options = ["--test-threads", &threads];

    beside_computing(report, programs, &options, |programs| {
        report.step("tests in one process", || {
            in_one_process(report, &programs, &options)?;
            run::program("web", "npm", &["test"])
        })?;

        let mut options = options.to_vec();
        for name in EXTENDED {
            let exists = end_to_end(&programs)?.has_test(name)?;
            ensure!(exists, "no test matches '{name}': remove it from EXTENDED");
            if extent == Extent::Ordinary {
                options.extend(["--skip", name]);
            }
        }
        let on_clusters = || end_to_end(&programs)?.run(&options, Shown::Progress);
        report.add(report.step("tests on clusters", on_clusters)?);
        Ok(())
    })
}

fn in_one_process(
    report: &Report,
    programs: &[TestProgram],
    options: &[&str],
) -> anyhow::Result<()> {
    let run_those = |is_chosen: fn(&str) -> bool| {
        for program in programs.iter().filter(|program| is_chosen(program.name())) {
            report.add(program.run(options, Shown::Nothing)?);
        }
        Ok(())
    };

    run_those(|name| name == MEASURING)?;
    beside(
        || run_those(|name| WAITING.contains(&name)),
        || run_those(|name| !WAITING.contains(&name) && ![MEASURING, END_TO_END].contains(&name)),
    )
}

/// Runs the programs of [`COMPUTING`] with `options`, and meanwhile passes the others to `work`.
fn beside_computing(
    report: &Report,
    programs: &[TestProgram],
    options: &[&str],
    work: impl FnOnce(Vec<TestProgram>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let (computing, others): (Vec<TestProgram>, _) = programs
        .iter()
        .cloned()
        .partition(|program| COMPUTING.contains(&program.name()));

    let in_background = || {
        for program in &computing {
            report.add(program.run_in_background(options)?);
        }
        Ok(())
    };
    beside(
        || work(others),
        || report.step("simulations, in the background", in_background),
    )
}

/// Runs the tests that are ignored otherwise. They run one after the other, because some measure
/// time. CONTRIBUTING.md has the commands for those that are left out here.
fn slow_tests(report: &Report) -> anyhow::Result<()> {
    report.step("licenses", lints::dependencies)?;
    report.step("install build tools", setup::build_tools);
    report.step("install servers", setup::servers);
    report.step("install Debian", || {
        setup::debian_server().unwrap_or_else(|error| eprintln!("warning: {error:#}"))
    });
    report.step("build SQLite", setup::sqlite)?;
    report.step("build the old versions", old_versions)?;
    report.step("check the model", || check_model(report))?;
    report.step("simulate volumes", || sim::sim(&["volumes".to_owned()]))?;

    let ignored = [
        "--ignored",
        "--skip",
        "nemesis::slow::",
        "--skip",
        "write_the_files",
    ];

    // This restores the current binary, which that of an old version has replaced.
    let programs = [host_programs()?, guest_programs()?].concat();
    beside_computing(report, &programs, &ignored, |programs| {
        report.step("slow tests", || {
            for program in &programs {
                report.add(program.run(&ignored, Shown::Everything)?);
            }
            report.add(end_to_end(&programs)?.run(&["--ignored", BANK], Shown::Everything)?);
            Ok(())
        })
    })
}

fn check_model(report: &Report) -> anyhow::Result<()> {
    let model = [
        "--profile=sim",
        "--package=minicloud-model",
        "--features=stateright",
    ];
    for program in test_programs::build_selected(".", &model)? {
        report.add(program.run(&[], Shown::Everything)?);
    }
    Ok(())
}

pub fn end_to_end(programs: &[TestProgram]) -> anyhow::Result<&TestProgram> {
    let program = programs.iter().find(|program| program.name() == END_TO_END);
    program.context("Cargo has not built the end-to-end tests")
}
