//! How much slower a service answers while another task attacks their node.
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use crate::cluster::{Cluster, Node, quote, wait_for};
use crate::figure::{Figure, Unit};

const PORT: u16 = 8002;
const ROUNDS: usize = 5;
/// The duration of one measurement. An attack starts with it.
const MEASUREMENT: Duration = Duration::from_secs(2);
const ON_FIRST_NODE: &str = "--network back --constraint node.hostname==node1";

/// The name and the description of each figure, and the arguments of the hostile component.
const ATTACKS: &[(&str, &str, &str)] = &[
    ("attack-headers", "p99 beside large headers", "fields 8000"),
    (
        "attack-datagrams",
        "p99 beside unread datagrams",
        "datagrams 2000 8",
    ),
    (
        "attack-connections",
        "p99 beside unread connections",
        "flood sink 3000",
    ),
    (
        "attack-read-ahead",
        "p99 beside unread files",
        "read-ahead 16000",
    ),
    ("attack-descriptors", "p99 beside open files", "open 100000"),
    ("attack-folders", "p99 beside nested folders", "nest 4000"),
    ("attack-disk", "p99 beside a volume that fills", "fill 1000"),
    ("attack-loop", "p99 beside an endless loop", "spin"),
    ("attack-paths", "p99 beside slow file calls", "resolve 100"),
    (
        "attack-traffic",
        "p99 beside much traffic",
        "pour drain 65536",
    ),
];

pub fn run() -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::with_managers(1)?;
    cluster.join("worker")?;
    let node = &cluster.nodes[0];

    let guests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../guests/target");
    let hostile = quote(&guests.join("wasm32-wasip2/release/test_hostile.wasm"))?;
    node.ok("network create back")?;
    for server in ["sink", "drain"] {
        node.ok(&format!(
            "service create --name {server} --network back --constraint node.hostname==node2 {hostile} {server}"
        ))?;
    }
    node.ok(&format!(
        "service create --name neighbour {ON_FIRST_NODE} -p {PORT}:80 hasher"
    ))?;
    wait_for("the neighbour answers", || node.http(PORT, "/"))?;

    let mut figures = Vec::new();
    for (name, description, arguments) in ATTACKS {
        let mut ratios = Vec::new();
        for _ in 0..ROUNDS {
            let undisturbed = p99(node)?;
            node.ok(&format!(
                "service create -d --name attack {ON_FIRST_NODE} --limit-memory 64m \
                 --mount source=data,target=/data,size=256m {hostile} {arguments}"
            ))?;
            ratios.push(p99(node)?.div_duration_f64(undisturbed));

            node.ok("service rm attack")?;
            node.ok("volume rm data")?;
            node.ok("service update --force sink")?;
        }
        figures.push(Figure::new(name, description, Unit::TimesUndisturbed, ratios).at_most(2.0));
    }
    Ok(figures)
}

/// Sends one request after the other, and returns the time within which 99 % were answered.
fn p99(node: &Node) -> anyhow::Result<Duration> {
    let mut times = Vec::new();
    let began = Instant::now();
    while began.elapsed() < MEASUREMENT {
        let sent = Instant::now();
        node.http(PORT, "/")
            .context("a request of the neighbour failed")?;
        times.push(sent.elapsed());
    }

    ensure!(
        times.len() >= 100,
        "only {} requests were answered",
        times.len()
    );
    times.sort();
    Ok(times[times.len() * 99 / 100])
}
