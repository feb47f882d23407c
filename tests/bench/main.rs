//! `cargo xtask bench` measures the figures that minicloud promises, on the real binary and through
//! the command line.
//!
//! Each figure is a median, and most figures have an aim. A missed aim is reported, but it is not
//! an error. The program prints a table to standard error, and the same figures as JSON to standard
//! output. It replaces the results of each benchmark in `tests/bench/results/`.
#![expect(clippy::print_stdout, reason = "the program prints its results")]

mod applications;
mod attacks;
mod blob;
mod cluster;
mod coins;
mod compose;
#[path = "../e2e/support/distance.rs"]
mod distance;
mod distant;
mod distribution;
mod elections;
mod engine;
mod etcd;
mod failover;
mod figure;
mod fixed_rate;
mod https;
mod idle;
mod instances;
mod large_state;
mod machine;
mod many_nodes;
mod monitoring;
mod paths;
mod peer;
mod postgres;
mod process;
mod real_nodes;
mod redis;
mod registry;
mod remote;
mod report;
mod requests;
mod scale;
mod size;
mod sleeping;
mod start;
#[path = "../e2e/support/subnet.rs"]
mod subnet;
mod swarm;
mod training;
mod volumes;
mod writer;
mod wrk;

use anyhow::{Context, bail, ensure};

use figure::Figure;
use peer::Missing;
use report::{Report, Skipped};

/// Measures one or several figures.
type Benchmark = fn() -> anyhow::Result<Vec<Figure>>;

/// All benchmarks by their names, which `--only` takes.
const BENCHMARKS: &[(&str, Benchmark)] = &[
    ("size", size::run),
    ("instantiate", engine::run),
    ("start", start::run),
    ("scale", scale::ten),
    ("thousand", scale::thousand),
    ("many-nodes", many_nodes::run),
    ("real-nodes", real_nodes::run),
    ("cold", coins::cold),
    ("idle-daemon", idle::daemon),
    ("idle-task", idle::task),
    ("failover", failover::run),
    ("elections", elections::run),
    ("loop", coins::loop_time),
    ("registry", registry::run),
    ("compose", compose::run),
    ("distribution", distribution::run),
    ("redis", redis::run),
    ("volumes", volumes::speed),
    ("volume-reads", volumes::reads),
    ("volume-peers", volumes::peers),
    ("volume-faults", volumes::faults),
    ("volume-pauses", volumes::pauses),
    ("volume-backup", volumes::backup),
    ("volume-new-copy", volumes::repair),
    ("idle-volumes", volumes::idle),
    ("remote", remote::run),
    ("etcd", etcd::run),
    ("etcd-distant", etcd::distant),
    ("swarm", swarm::run),
    ("large-state", large_state::run),
    ("requests", requests::run),
    ("calls", requests::calls),
    ("instances", instances::run),
    ("monitoring", monitoring::run),
    ("https", https::run),
    ("static", https::site::run),
    ("frameworks", applications::frameworks::run),
    ("node-js", applications::node_js::run),
    ("go", applications::go::run),
    ("sql", applications::sql::run),
    ("commits", applications::commits::run),
    ("stack", applications::stack::run),
    ("takeover", applications::takeover::run),
    ("upload", applications::upload::run),
    ("reload", applications::reload::run),
    ("previews", applications::previews::run),
    ("wake", applications::wake::run),
    ("sleeping", sleeping::run),
    ("autoscale", coins::autoscale),
    ("deployments", attacks::deployments),
    ("attacks", attacks::run),
];

const HELP: &str =
    "usage: cargo xtask bench [--only NAME]... [--no-save] [--plain] [--baseline PROGRAM]

  --only NAME   run only this benchmark
  --baseline PROGRAM
                an older binary, with which 'monitoring' and 'volume-reads' compare
  --no-save     do not change tests/bench/results
  --plain       measure the binary of 'cargo build --release' instead of 'cargo xtask release'";

fn main() {
    if let Err(error) = measure() {
        eprintln!("error: {error:#}");
        std::process::exit(1);
    }
}

fn measure() -> anyhow::Result<()> {
    let Some(options) = Options::parse(std::env::args().skip(1))? else {
        eprintln!("{HELP}\n\nThe names are: {}", names());
        return Ok(());
    };

    if options.train {
        return training::run();
    }

    let mut figures = Vec::new();
    let mut skipped = Vec::new();
    let mut failed = Vec::new();
    for &(name, run) in BENCHMARKS {
        if !options.includes(name) {
            continue;
        }

        eprintln!("measuring: {name}");
        match run() {
            Ok(measured) => {
                for figure in &measured {
                    eprintln!("  {figure}");
                }
                if options.save {
                    let file = Report::new(measured.clone(), Vec::new())?.save(name)?;
                    eprintln!("  saved in {}", file.display());
                }
                figures.extend(measured);
            }
            Err(error) if error.is::<Missing>() => {
                eprintln!("  skipped: {error}");
                skipped.push(Skipped {
                    name,
                    reason: error.to_string(),
                });
            }
            // A whole run takes an hour, so one failure does not end it.
            Err(error) => {
                eprintln!("  failed: {error:#}");
                failed.push(name);
            }
        }
    }

    let report = Report::new(figures, skipped)?;
    eprintln!("\n{}", report.table());
    println!("{}", report.json()?);
    ensure!(failed.is_empty(), "failed: {}", failed.join(", "));
    Ok(())
}

fn names() -> String {
    Vec::from_iter(BENCHMARKS.iter().map(|(name, _)| *name)).join(", ")
}

struct Options {
    /// The benchmarks to run, or none for all.
    only: Vec<String>,
    save: bool,
    train: bool,
}

impl Options {
    /// Returns `None` if the user asks for help.
    fn parse(mut args: impl Iterator<Item = String>) -> anyhow::Result<Option<Options>> {
        let mut options = Options {
            only: Vec::new(),
            save: true,
            train: false,
        };

        while let Some(arg) = args.next() {
            match arg.as_str() {
                "--no-save" => options.save = false,
                "--baseline" => paths::set_baseline(args.next().context("no baseline")?.into()),
                // Only `cargo xtask` passes these two.
                "--train" => options.train = true,
                "--program" => paths::set_program(args.next().context("no program")?.into()),
                "--only" => {
                    let Some(name) = args.next() else {
                        bail!("--only needs one of these names: {}", names());
                    };
                    if !BENCHMARKS.iter().any(|(known, _)| *known == name) {
                        bail!("no such benchmark: {name}; the names are: {}", names());
                    }
                    options.only.push(name);
                }
                "--help" | "-h" => return Ok(None),
                other => bail!("unknown argument: {other}\n{HELP}"),
            }
        }

        Ok(Some(options))
    }

    fn includes(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|only| only == name)
    }
}
