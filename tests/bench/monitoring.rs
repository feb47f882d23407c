//! What monitoring costs, as a ratio of requests per second.
//!
//! Counting cannot be turned off, so its cost needs a binary without it: `--baseline`.
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::Duration;

use crate::cluster::Cluster;
use crate::figure::Figure;
use crate::peer::program;
use crate::wrk::{Target, Wrk};
use crate::{paths, requests};

const ROUNDS: usize = 20;
const ROUND_SECONDS: u32 = 1;
/// The name, the port and the path of each kind of request. See `requests::deploy`.
const CASES: [(&str, u16, &str); 2] = [
    ("direct", 8001, "/"),
    ("call", 8003, "/get?url=http://web8001/"),
];
/// The dashboard asks this often.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let ours = deployed(paths::program())?;
    let mut figures = Vec::new();

    if let Some(baseline) = paths::baseline() {
        let baseline = deployed(baseline)?;
        let counted = watched(&ours, || compare(&wrk, "default", &ours, &baseline))?;
        figures.extend(counted.into_iter().map(|figure| figure.at_least(0.97)));
    }

    // This collector accepts connections, and never answers.
    let exporting = deployed(paths::program())?;
    let collector = TcpListener::bind((exporting.nodes[0].ip, 0))?;
    exporting.nodes[0].ok(&format!(
        "update --otlp-endpoint http://{}",
        collector.local_addr()?
    ))?;
    figures.extend(compare(&wrk, "stuck-collector", &exporting, &ours)?);
    Ok(figures)
}

fn deployed(program: std::path::PathBuf) -> anyhow::Result<Cluster> {
    let cluster = Cluster::of_two_nodes(program)?;
    requests::deploy(&cluster)?;
    Ok(cluster)
}

/// Scrapes the metrics of the manager meanwhile, which is about the work of an open dashboard.
fn watched<T>(cluster: &Cluster, work: impl FnOnce() -> T) -> T {
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                cluster.nodes[0].http(9323, "/metrics");
                sleep(LOOK_INTERVAL);
            }
        });
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        result
    })
}

fn compare(wrk: &Wrk, name: &str, ours: &Cluster, other: &Cluster) -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for (case, port, path) in CASES {
        let targets = [ours, other].map(|cluster| Target {
            url: format!("http://{}:{port}{path}", cluster.nodes[0].ip),
            connections: 32,
            script: None,
            processes: Vec::new(),
        });
        targets.iter().try_for_each(|target| wrk.warm_up(target))?;

        // The order alternates, so that a machine that gets faster favours neither side.
        let mut rates = [Vec::new(), Vec::new()];
        for side in [0, 1, 1, 0].into_iter().cycle().take(2 * ROUNDS) {
            rates[side].push(wrk.run_for(&targets[side], ROUND_SECONDS)?.per_second);
        }
        let description = format!("requests per second, {case}, with monitoring: {name}");
        figures.push(Figure::of_ratios(
            format!("monitoring-{name}-{case}"),
            description,
            &rates[0],
            &rates[1],
        ));
    }
    Ok(figures)
}
