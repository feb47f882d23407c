//! The figures of one run and the machine on which they were measured, as a table and as JSON.
use std::path::PathBuf;
use std::process::Command;

use comfy_table::{Table, presets};
use serde::Serialize;

use crate::figure::Figure;
use crate::machine::Machine;
use crate::paths::{is_plain, root};

/// The files that can change the binary, as patterns of git.
const SOURCES: [&str; 6] = [
    ".",
    ":!docs",
    ":!tests",
    ":!host/xtask",
    ":!*.md",
    ":!deny.toml",
];

#[derive(Serialize)]
pub(crate) struct Report {
    date: String,
    /// The last commit that has changed the sources of the binary.
    commit: String,
    /// Whether those sources had changes that are not in the commit.
    changed: bool,
    machine: Machine,
    figures: Vec<Figure>,
    skipped: Vec<Skipped>,
}

/// A benchmark that did not run because a program is not installed.
#[derive(Serialize)]
pub(crate) struct Skipped {
    pub name: &'static str,
    pub reason: String,
}

impl Report {
    pub(crate) fn new(figures: Vec<Figure>, skipped: Vec<Skipped>) -> anyhow::Result<Report> {
        let of_sources = |args: &[&str]| git(&[args, &["--"], &SOURCES].concat());
        let commit = of_sources(&["log", "-1", "--abbrev=9", "--format=%h"]);
        let changes = of_sources(&["status", "--porcelain"]);
        Ok(Report {
            date: jiff::Timestamp::now().strftime("%Y-%m-%d").to_string(),
            commit: commit.unwrap_or_else(|| "unknown".to_owned()),
            changed: changes.is_none_or(|changes| !changes.is_empty()),
            machine: Machine::measure()?,
            figures,
            skipped,
        })
    }

    pub(crate) fn table(&self) -> String {
        let mut table = Table::new();
        table
            .load_style(presets::NOTHING)
            .set_header(["FIGURE", "AIM", "MEASURED", "RATIO", ""]);
        for figure in &self.figures {
            let measured = format!("{} {}", round(figure.measured), figure.unit.text());
            let ratio = figure.ratio.map(|ratio| format!("{ratio:.2}"));
            let result = match figure.pass {
                Some(true) => "pass",
                Some(false) => "MISSED",
                None => "",
            };
            table.add_row([
                figure.description,
                &figure.aim_text(),
                &measured,
                &ratio.unwrap_or_default(),
                result,
            ]);
        }
        for Skipped { name, reason } in &self.skipped {
            table.add_row([name, "", reason, "", "SKIPPED"]);
        }

        let machine = &self.machine;
        format!(
            "{table}\n\n{} cores, {} MiB, fdatasync p50 {:.2} ms, load average {:.1}",
            machine.cores, machine.memory_mib, machine.fdatasync_ms, machine.load
        )
    }

    pub(crate) fn json(&self) -> anyhow::Result<String> {
        Ok(serde_json::to_string_pretty(self)?)
    }

    /// Replaces the last results of a benchmark with this kind of binary, and returns their path.
    pub(crate) fn save(&self, benchmark: &str) -> anyhow::Result<PathBuf> {
        let binary = if is_plain() { "plain" } else { "package" };
        let folder = root().join("tests/bench/results");
        std::fs::create_dir_all(&folder)?;
        let file = folder.join(format!("{benchmark}-{binary}.json"));
        std::fs::write(&file, self.json()? + "\n")?;
        Ok(file)
    }
}

/// Formats a value with about three significant digits.
pub(crate) fn round(value: f64) -> String {
    let size = value.abs();
    if size >= 100.0 {
        format!("{value:.0}")
    } else if size >= 10.0 {
        format!("{value:.1}")
    } else {
        format!("{value:.2}")
    }
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .args(args)
        .current_dir(root())
        .output()
        .ok()?;
    if !output.status.success() {
        return None;
    }
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
