//! Creates `docs/benchmarks.md` from `page.md` and the samples.
use std::path::{Path, PathBuf};
use std::process::Command;

use super::row::{Peer, Samples};
use super::{ROUNDS, WASMTIME_OPTIONS};
use crate::figure::median;
use crate::machine::Machine;
use crate::paths;
use crate::report::{git, round};
use crate::wrk::{RUN_SECONDS, Run};

const TEMPLATE: &str = include_str!("page.md");
const NAME: &str = "benchmarks.md";

/// Writes the page into the folder of the release build.
pub fn write(measured: &[Samples], wasmtime: &Path, wrk: &Path) -> anyhow::Result<()> {
    // The comparisons with an old version guard against regressions, and are not for users.
    let is_shown = |samples: &&Samples| !matches!(samples.row.peer, Peer::Old);
    let lines = |line: fn(&Samples) -> String| -> String {
        measured.iter().filter(is_shown).map(line).collect()
    };
    let commit = git(&["rev-parse", "--short=9", "HEAD"]).unwrap_or_default();

    let mut page = TEMPLATE.to_owned();
    for (name, text) in [
        ("speeds", lines(speed_line)),
        ("costs", lines(cost_line)),
        ("slower", lines(slower_line)),
        (
            "date",
            jiff::Timestamp::now().strftime("%Y-%m-%d").to_string(),
        ),
        ("machine", machine()?),
        (
            "minicloud",
            format!("{} at commit {commit}", version(&paths::program())?),
        ),
        ("build", build_command().to_owned()),
        ("wasmtime", version(wasmtime)?),
        ("wrk", version(wrk)?),
        ("rustc", version(Path::new("rustc"))?),
        ("options", WASMTIME_OPTIONS.join(" ")),
        ("rounds", ROUNDS.to_string()),
        ("seconds", RUN_SECONDS.to_string()),
    ] {
        page = page.replace(&format!("{{{name}}}"), text.trim_end());
    }
    Ok(std::fs::write(paths::release(NAME), page)?)
}

/// Copies the page of the last run to the documentation, and returns its path.
pub fn save_page() -> anyhow::Result<PathBuf> {
    let path = paths::root().join("docs").join(NAME);
    std::fs::copy(paths::release(NAME), &path)?;
    Ok(path)
}

fn speed_line(samples: &Samples) -> String {
    let (row, speed) = (samples.row, samples.speed());
    let aim = match row.aim {
        Some(aim) if speed.measured < aim => format!("{aim} (missed)"),
        Some(aim) => aim.to_string(),
        None => String::new(),
    };

    let [own, peer, hyper] = medians(samples, |run| run.per_second);
    format!(
        "| {} | {} | {own} | {peer} ({}) | **{:.2}** | {:.2} to {:.2} | {aim} | {hyper} |\n",
        row.case,
        row.connections,
        row.peer.name(),
        speed.measured,
        speed.least,
        speed.most
    )
}

fn cost_line(samples: &Samples) -> String {
    let row = samples.row;
    let aim = match row.cpu_aim_us {
        Some(aim) if samples.cpu().measured > aim => format!("{aim} (missed)"),
        Some(aim) => aim.to_string(),
        None => String::new(),
    };

    let p99 = medians(samples, |run| run.p99_ms).join(" / ");
    let cpu = medians(samples, |run| run.cpu_us).join(" / ");
    format!(
        "| {} | {} | {} | {p99} | {cpu} | {aim} |\n",
        row.case,
        row.connections,
        row.peer.name()
    )
}

/// Empty if minicloud is at least as fast as its peer.
fn slower_line(samples: &Samples) -> String {
    let (row, speed, p99) = (
        samples.row,
        samples.speed().measured,
        samples.p99().measured,
    );
    if speed >= 1.0 && p99 <= 1.0 {
        return String::new();
    }

    format!(
        "- Case \"{}\", {} at a time: {speed:.2} times the speed of {}, and {p99:.2} times its p99.\n",
        row.case,
        row.connections,
        row.peer.name()
    )
}

/// Returns the medians of minicloud, the peer and hyper.
fn medians(samples: &Samples, value: fn(&Run) -> f64) -> [String; 3] {
    [&samples.minicloud, &samples.peer, &samples.hyper].map(|runs| {
        let values: Vec<f64> = runs.iter().map(value).collect();
        round(median(&values))
    })
}

fn build_command() -> &'static str {
    if paths::is_plain() {
        "cargo build --release"
    } else {
        "cargo xtask release"
    }
}

fn machine() -> anyhow::Result<String> {
    let machine = Machine::measure()?;
    let cpus = std::fs::read_to_string("/proc/cpuinfo")?;
    let model = cpus
        .lines()
        .find_map(|line| line.strip_prefix("model name"));
    let model = model.map_or("an unknown processor", |model| {
        model.trim_start_matches([':', ' ', '\t'])
    });

    let linux = machine.kernel.split('-').next().unwrap_or_default();
    Ok(format!(
        "{} cores of {model}, {} GiB, Linux {linux}",
        machine.cores,
        machine.memory_mib.div_ceil(1024)
    ))
}

/// Returns the version that a program reports after its name.
fn version(program: &Path) -> anyhow::Result<String> {
    let output = Command::new(program).arg("--version").output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text
        .split_whitespace()
        .nth(1)
        .unwrap_or("unknown")
        .to_owned())
}
