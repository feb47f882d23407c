//! `cargo xtask test --part NAME` and `--full`: the slow tests.
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};

use super::parts::{PARTS, Part, unused_prefix};
use super::{COMPUTING, END_TO_END, PROGRAM_VARIABLE, beside, end_to_end, installed};
use crate::old_version::old_versions;
use crate::report::Report;
use crate::setup::{self, MissingPackages};
use crate::test_programs::{self, Shown};
use crate::{docs, lints, optimised_compiler, platforms, run, sim};

/// So many tests run at a time in the parts that mostly wait for timeouts and restarts.
const WAITING_THREADS: &str = "--test-threads=3";

pub(super) fn full() -> anyhow::Result<()> {
    let packages = MissingPackages::find()?;
    Report::of(|report| {
        super::ordinary(report, packages)?;
        for (name, part) in PARTS {
            report.step(&format!("the part '{name}'"), || {
                run_part(report, part, &[])
            })?;
        }
        Ok(())
    })
}

/// With filters, only the tests on clusters whose names contain one of them run.
pub(super) fn one_part(name: &str, filters: &[&str]) -> anyhow::Result<()> {
    let Some((_, part)) = PARTS.into_iter().find(|(known, _)| *known == name) else {
        let names = PARTS.map(|(name, _)| name).join(", ");
        bail!("no such part: {name}; use one of {names}");
    };

    let packages = MissingPackages::find()?;
    Report::of(|report| {
        setup::build_requirements()?;
        if part != Part::Models && part != Part::Checks {
            super::install(report, packages)?;
        }
        run_part(report, part, filters)
    })
}

fn run_part(report: &Report, part: Part, filters: &[&str]) -> anyhow::Result<()> {
    let program = match part {
        Part::Models => return models(report),
        Part::Checks => {
            report.step("licenses", lints::dependencies)?;
            return report.step("build the manual", docs::docs);
        }
        Part::Install | Part::Load => report.step("install with Cargo", installed::install)?,
        _ => report.step("build with an optimised compiler", with_optimised_compiler)?,
    };
    prepare(report, part)?;

    // This comes last, because the other builds replace the development binary.
    let build = || test_programs::build(".", &["--test", END_TO_END]);
    let programs = report.step("build the tests", build)?;
    report.step("build the test guests", setup::all_guests)?;
    let mut clusters = end_to_end(&programs)?.clone();
    clusters.set_variable(PROGRAM_VARIABLE, program);

    if let Some(prefix) = unused_prefix(&clusters.list(&["--ignored"])?) {
        bail!("no ignored test begins with '{prefix}': change it in PREFIXES");
    }
    let mut tests = clusters.list(&[&["--ignored"], filters].concat())?;
    tests.retain(|test| Part::of(test) == Some(part));
    ensure!(!tests.is_empty(), "no test of this part matches the filter");

    let names = Vec::from_iter(tests.iter().map(String::as_str));
    report.step("slow tests on clusters", || {
        if matches!(part, Part::Upgrade | Part::Faults) {
            let options = [&["--ignored", "--exact", WAITING_THREADS], &names[..]].concat();
            report.add(clusters.run(&options, Shown::Progress)?);
            return Ok(());
        }
        for name in names {
            report.add(clusters.run(&["--ignored", "--exact", name], Shown::Everything)?);
        }
        Ok(())
    })
}

fn prepare(report: &Report, part: Part) -> anyhow::Result<()> {
    match part {
        Part::Python | Part::Templates => report.step("install servers", setup::servers),
        Part::Languages => {
            report.step("install build tools", setup::build_tools);
            report.step("install servers", setup::servers);
            report.step("build SQLite", setup::sqlite)?;
        }
        Part::Upgrade => report.step("build the old versions", old_versions)?,
        Part::Install | Part::Load => report.step("install Debian", || {
            setup::debian_server().unwrap_or_else(|error| eprintln!("warning: {error:#}"))
        }),
        Part::Platforms => {
            report.step("check for macOS", platforms::macos)?;
            report.step("build for arm64", platforms::arm64)?;
        }
        Part::Faults | Part::Models | Part::Checks => {}
    }
    Ok(())
}

/// Builds the development binary with an optimised compiler, and returns its path.
fn with_optimised_compiler() -> anyhow::Result<PathBuf> {
    let mut cargo = test_programs::with_lints(".", &["build", "--workspace", "--bin=minicloud"]);
    cargo.args(optimised_compiler::options());
    ensure!(
        cargo.status()?.success(),
        "the code does not compile, or breaks a lint"
    );

    let folder = run::target_dir().join("optimised-compiler");
    let program = folder.join("minicloud");
    fs::create_dir_all(&folder)?;
    // Nodes of another run may be using the old file.
    let _ = fs::remove_file(&program);
    fs::copy(run::target_dir().join("debug/minicloud"), &program)
        .with_context(|| format!("cannot create {}", program.display()))?;
    Ok(program)
}

fn models(report: &Report) -> anyhow::Result<()> {
    let ordinary = report.step("build the tests", super::host_programs)?;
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
    let (model, mut volumes) = (find("model")?, find("minicloud_node_volumes")?);

    let with_optimisation = || {
        let check = || model.run_in_background(&["--test-threads=1"]);
        report.add(report.step("check the model", check)?);

        let (_, test, seeds) = sim::VOLUMES;
        volumes.set_variable(sim::SEEDS_VARIABLE, seeds.to_string());
        let step = format!("simulate volumes with {seeds} seeds");
        report.add(report.step(&step, || volumes.run_in_background(&["--exact", test]))?);
        Ok(())
    };
    beside(with_optimisation, || {
        super::compute(report, &ordinary, &["--ignored"])
    })?;

    for program in &ordinary {
        if program.name() != END_TO_END && !COMPUTING.contains(&program.name()) {
            report.add(program.run(
                &["--ignored", "--skip", "write_the_files"],
                Shown::Everything,
            )?);
        }
    }
    Ok(())
}
