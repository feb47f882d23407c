//! `cargo xtask test --full`: all tests, with the optimised binary on the clusters. Decision 14 says why.
use anyhow::{Context, bail};

use super::lanes::{Lane, unused_prefix};
use super::{COMPUTING, END_TO_END, PROGRAM_VARIABLE, beside, end_to_end, installed};
use crate::old_version::old_versions;
use crate::report::Report;
use crate::setup::{self, MissingPackages};
use crate::test_programs::{self, Shown, TestProgram};
use crate::{docs, lints, platforms, sim};

/// The tests with bad input, which need the assertions and overflow checks of the development build.
const WITH_ASSERTIONS: [&str; 2] = ["operate::invalid_input::", "run::hostile::"];
const IGNORED: [&str; 3] = ["--ignored", "--skip", "write_the_files"];

struct Programs {
    ordinary: Vec<TestProgram>,
    model: TestProgram,
    /// The unit tests of the volumes, with optimisation.
    volumes: TestProgram,
}

pub(super) fn test(report: &Report, packages: MissingPackages) -> anyhow::Result<()> {
    let ordinary = super::prepare(report, packages)?;
    let slow = end_to_end(&ordinary)?.list(&["--ignored"])?;
    if let Some(prefix) = unused_prefix(&slow) {
        bail!("no ignored test begins with '{prefix}': change it in PREFIXES");
    }
    report.step("licenses", lints::dependencies)?;
    report.step("build the manual", docs::docs)?;

    let mut clusters = end_to_end(&ordinary)?.clone();
    let programs = std::thread::scope(|scope| {
        let installing = scope.spawn(|| report.step("install with Cargo", installed::install));
        let programs = prepare(report, ordinary)?;

        // The simulations do not wait for the installation, whose last packages leave cores idle.
        let in_foreground = || {
            let program = installing.join().expect("a step does not panic")?;
            clusters.set_variable(PROGRAM_VARIABLE, program);

            super::in_one_process(report, &programs.ordinary)?;
            on_clusters(report, &clusters, end_to_end(&programs.ordinary)?)?;
            run_parallel_lanes(report, &clusters, &slow)
        };
        beside(in_foreground, || simulate(report, &programs))?;
        anyhow::Ok(programs)
    })?;

    for program in &programs.ordinary {
        if program.name() != END_TO_END && !COMPUTING.contains(&program.name()) {
            report.add(program.run(&IGNORED, Shown::Everything)?);
        }
    }
    run_lane(report, &clusters, &slow, Lane::Alone)
}

fn prepare(report: &Report, ordinary: Vec<TestProgram>) -> anyhow::Result<Programs> {
    report.step("install build tools", setup::build_tools);
    report.step("install servers", setup::servers);
    report.step("install Debian", || {
        setup::debian_server().unwrap_or_else(|error| eprintln!("warning: {error:#}"))
    });
    report.step("build SQLite", setup::sqlite)?;
    report.step("check for macOS", platforms::macos)?;
    report.step("build for arm64", platforms::arm64)?;
    report.step("build the old versions", old_versions)?;
    // This restores the current binary, which that of an old version has replaced.
    super::host_programs()?;

    let selection = [
        "--profile=sim",
        "--package=minicloud-model",
        "--package=minicloud-node-volumes",
        "--features=minicloud-model/stateright",
        "--test=model",
        "--lib",
    ];
    let build = || test_programs::build_selected(".", &selection);
    let optimised = report.step("build the simulations", build)?;
    let find = |name: &str| {
        let program = optimised.iter().find(|program| program.name() == name);
        program
            .cloned()
            .with_context(|| format!("Cargo has not built '{name}'"))
    };
    Ok(Programs {
        ordinary,
        model: find("model")?,
        volumes: find("minicloud_node_volumes")?,
    })
}

/// Runs the tests that only compute, with the CPU time that the others leave.
fn simulate(report: &Report, programs: &Programs) -> anyhow::Result<()> {
    let model = || programs.model.run_in_background(&["--test-threads=1"]);
    report.add(report.step("check the model, in the background", model)?);

    let (_, test, seeds) = sim::VOLUMES;
    let mut volumes = programs.volumes.clone();
    volumes.set_variable(sim::SEEDS_VARIABLE, seeds.to_string());
    let volumes = || volumes.run_in_background(&["--exact", test]);
    let step = format!("simulate volumes with {seeds} seeds, in the background");
    report.add(report.step(&step, volumes)?);

    super::compute(report, &programs.ordinary, &["--include-ignored"])
}

fn on_clusters(
    report: &Report,
    optimised: &TestProgram,
    development: &TestProgram,
) -> anyhow::Result<()> {
    super::on_clusters(report, optimised, &WITH_ASSERTIONS)?;

    let threads = super::threads_option();
    let options = [&[threads.as_str()][..], &WITH_ASSERTIONS].concat();
    let run = || development.run(&options, Shown::Progress);
    report.add(report.step("tests on clusters, with assertions", run)?);
    Ok(())
}

fn run_parallel_lanes(
    report: &Report,
    clusters: &TestProgram,
    tests: &[String],
) -> anyhow::Result<()> {
    let lane = |lane| run_lane(report, clusters, tests, lane);
    beside(
        || lane(Lane::Builds),
        || beside(|| lane(Lane::Faults), || lane(Lane::Waits)),
    )
}

fn run_lane(
    report: &Report,
    clusters: &TestProgram,
    tests: &[String],
    lane: Lane,
) -> anyhow::Result<()> {
    report.step(&format!("slow tests: {lane:?}"), || {
        for test in tests.iter().filter(|test| Lane::of(test) == lane) {
            report.add(clusters.run(&["--ignored", "--exact", test], Shown::Everything)?);
        }
        Ok(())
    })
}
