//! Puts load on a server with wrk, and measures its speed and its CPU time.
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, ensure};
use rustix::process::Pid;

use crate::process::cpu_seconds;

pub(crate) const RUN_SECONDS: u32 = 2;

pub(crate) struct Wrk(pub PathBuf);

pub(crate) struct Target {
    pub url: String,
    pub connections: u32,
    /// A script in Lua that describes the request.
    pub script: Option<PathBuf>,
    /// The processes of the server.
    pub processes: Vec<Pid>,
}

#[derive(Clone, Copy)]
pub(crate) struct Run {
    pub per_second: f64,
    pub p99_ms: f64,
    pub cpu_us: f64,
}

impl Wrk {
    pub(crate) fn warm_up(&self, target: &Target) -> anyhow::Result<()> {
        self.report(target, 1).map(drop)
    }

    pub(crate) fn run(&self, target: &Target) -> anyhow::Result<Run> {
        self.run_for(target, RUN_SECONDS)
    }

    pub(crate) fn run_for(&self, target: &Target, seconds: u32) -> anyhow::Result<Run> {
        let cpu_before = target.cpu_seconds()?;
        let report = self.report(target, seconds)?;
        let cpu_seconds = target.cpu_seconds()? - cpu_before;

        parse(&report, cpu_seconds)
            .with_context(|| format!("cannot read the output of wrk: {report}"))
    }

    fn report(&self, target: &Target, seconds: u32) -> anyhow::Result<String> {
        let script = target
            .script
            .iter()
            .map(|path| format!("--script={}", path.display()));
        let output = Command::new(&self.0)
            .args([
                "--threads=1",
                "--latency",
                "--timeout=60s",
                &format!("--duration={seconds}s"),
            ])
            .args([
                &format!("--connections={}", target.connections),
                &target.url,
            ])
            .args(script)
            .output()?;

        let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let has_failures = report.contains("Non-2xx") || report.contains("Socket errors");
        ensure!(
            output.status.success() && !has_failures,
            "requests failed: {report}"
        );
        Ok(report)
    }
}

impl Target {
    fn cpu_seconds(&self) -> anyhow::Result<f64> {
        self.processes.iter().map(|pid| cpu_seconds(*pid)).sum()
    }
}

fn parse(report: &str, cpu_seconds: f64) -> Option<Run> {
    let after = |label| {
        Some(
            report
                .lines()
                .find_map(|line| line.trim().strip_prefix(label))?
                .trim(),
        )
    };
    let (requests, _) = report
        .lines()
        .find_map(|line| line.split_once(" requests in "))?;

    Some(Run {
        per_second: after("Requests/sec:")?.parse().ok()?,
        p99_ms: milliseconds(after("99%")?)?,
        cpu_us: cpu_seconds * 1e6 / requests.trim().parse::<f64>().ok()?,
    })
}

fn milliseconds(time: &str) -> Option<f64> {
    for (unit, factor) in [("us", 1e-3), ("ms", 1.0), ("s", 1e3)] {
        if let Some(number) = time.strip_suffix(unit) {
            return Some(number.parse::<f64>().ok()? * factor);
        }
    }
    None
}
