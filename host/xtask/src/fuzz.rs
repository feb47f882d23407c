//! `cargo xtask fuzz`: runs the fuzz targets in `tests/fuzz` under libFuzzer.
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};

use crate::{run, setup};

const USAGE: &str = "usage: cargo xtask fuzz [--seconds N] [TARGET...]";
const SECONDS_DEFAULT: u64 = 600;
const CORPUS: &str = "tests/fuzz/corpus";

/// Makes the compiler report to libFuzzer which code runs, and which values it compares.
const COVERAGE: &str = "-Cpasses=sancov-module \
    -Cllvm-args=-sanitizer-coverage-level=3 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares";

pub(crate) fn fuzz(args: &[String]) -> anyhow::Result<()> {
    let (seconds, names) = match args {
        [option, number, names @ ..] if option == "--seconds" => {
            let number = number.parse();
            (number.with_context(|| USAGE)?, names)
        }
        names => (SECONDS_DEFAULT, names),
    };

    let known = targets()?;
    if let Some(name) = names.iter().find(|name| !known.contains(name)) {
        bail!("no such target: {name}; use one of {}", known.join(", "));
    }

    setup::guests()?;
    let programs = build()?;
    for name in if names.is_empty() { &known } else { names } {
        run::announce(&format!("Fuzzing {name} for {seconds} s"));
        run_target(programs.join(format!("fuzz-{name}")), name, seconds)?;
    }
    Ok(())
}

/// Each target has a folder in the corpus.
fn targets() -> anyhow::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(run::root().join(CORPUS))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// Builds the targets, and returns their folder.
fn build() -> anyhow::Result<PathBuf> {
    // With `--target`, the flags do not apply to build scripts and macros.
    let host = run::output("rustc", &["--print", "host-tuple"]).context("cannot run rustc")?;
    let folder = run::target_dir().join(&host).join("fuzz");
    if !folder.exists() {
        run::announce("The first build of the fuzz targets takes 30 minutes on 2 cores.");
    }

    let package = ["--package", "minicloud-fuzz", "--features", "libfuzzer"];
    let build = ["build", "--profile", "fuzz", "--target", &host];
    let mut command = run::command(".", &run::cargo_program(), &[&build[..], &package].concat());
    let status = command.env("RUSTFLAGS", COVERAGE).status();
    ensure!(status?.success(), "cannot build the fuzz targets");
    Ok(folder)
}

fn run_target(program: PathBuf, name: &str, seconds: u64) -> anyhow::Result<()> {
    // libFuzzer adds new inputs to the first folder. The corpus in the repository stays small.
    let work = run::target_dir().join("fuzzing").join(name);
    let (inputs, temporary) = (work.join("inputs"), work.join("tmp"));
    fs::create_dir_all(&inputs)?;
    fs::create_dir_all(&temporary)?;

    let args = [
        &format!("-max_total_time={seconds}"),
        &format!("-artifact_prefix={}/", work.display()),
        "-max_len=8192",
        "-timeout=30",
        "-verbosity=0",
        "-print_funcs=0",
        "-print_final_stats=1",
        &inputs.display().to_string(),
        &format!("{CORPUS}/{name}"),
    ];
    let mut command = run::command(".", &program.display().to_string(), &args);
    let status = command.env("TMPDIR", &temporary).status();
    fs::remove_dir_all(&temporary)?;

    ensure!(
        status?.success(),
        "the target {name} has a finding in {}; copy its file to {CORPUS}/{name} to make it a test",
        work.display()
    );
    Ok(())
}
