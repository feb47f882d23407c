//! WASI 0.3 tasks with one instance and with `--instances auto`, beside `wasmtime serve`.
use std::net::SocketAddr;

use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::fixed_rate::latencies_ms;
use crate::paths;
use crate::peer::program;
use crate::requests::{built, wasmtime_serve};
use crate::wrk::{Target, Wrk};

const ROUNDS: usize = 5;
const SERVERS: [&str; 3] = ["1", "auto", "wasmtime"];
const PORTS: [u16; 2] = [8001, 8002];
const FIXED_PER_SECOND: u32 = 2_000;

/// The name, the component, the path and the connections.
const CASES: [(&str, &str, &str, u32); 5] = [
    ("short-1", "hasher", "/", 1),
    ("short-32", "hasher", "/", 32),
    ("short-128", "hasher", "/", 128),
    ("megabyte", "test_http3", "/bytes?n=1000000", 8),
    ("blocking", "test_http3", "/block?ms=1", 32),
];

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let mut figures = Vec::new();
    for (case, component, path, connections) in CASES {
        let [one, auto, peer] = in_turns(component, |address| {
            let url = format!("http://{address}{path}");
            let target = Target {
                url,
                connections,
                script: None,
                processes: Vec::new(),
            };
            Ok(wrk.run_for(&target, 1)?.per_second)
        })?;

        for (server, rates) in SERVERS.iter().zip([one, auto]) {
            let description =
                format!("{case} with --instances {server}, relative to wasmtime serve");
            let ratio = Figure::of_ratios(
                format!("instances-{case}-{server}"),
                description,
                &rates,
                &peer,
            );
            figures.push(match aim(case, server) {
                Some(aim) => ratio.at_least(aim),
                None => ratio,
            });
        }
        let name = format!("instances-{case}-wasmtime").leak();
        figures.push(Figure::new(name, "wasmtime serve", Unit::PerSecond, peer));
    }

    let rounds = in_turns("hasher", |address| latencies_ms(address, FIXED_PER_SECOND))?;
    for (server, rounds) in SERVERS.iter().zip(rounds) {
        for percent in [50, 99] {
            let values = rounds
                .iter()
                .map(|sorted| sorted[sorted.len() * percent / 100]);
            let name = format!("instances-fixed-p{percent}-{server}").leak();
            let description =
                format!("p{percent} at {FIXED_PER_SECOND} requests per second: {server}").leak();
            figures.push(Figure::new(
                name,
                description,
                Unit::Millis,
                values.collect(),
            ));
        }
    }
    Ok(figures)
}

/// Returns the aim relative to `wasmtime serve`.
fn aim(case: &str, server: &str) -> Option<f64> {
    match (case, server) {
        ("blocking", "auto") => Some(1.2),
        (_, "1") if case.starts_with("short") => Some(if paths::is_plain() { 1.4 } else { 2.5 }),
        _ => None,
    }
}

/// Returns the results of the [`SERVERS`] in each round after the first, which warms them up.
fn in_turns<T>(
    component: &str,
    measure: impl Fn(SocketAddr) -> anyhow::Result<T>,
) -> anyhow::Result<[Vec<T>; 3]> {
    let peer = wasmtime_serve(&built("../peers/usr/bin/wasmtime")?, component)?;
    let cluster = Cluster::with_managers(1)?;
    let (node, file) = (&cluster.nodes[0], quote(&paths::guest(component))?);
    for (port, instances) in PORTS.into_iter().zip(SERVERS) {
        node.ok(&format!(
            "service create --name web{port} -p {port}:80 --instances {instances} {file}"
        ))?;
        wait_for("the service answers", || node.http(port, "/"))?;
    }

    let [one, auto] = PORTS.map(|port| SocketAddr::new(node.ip, port));
    let mut results = [const { Vec::new() }; 3];
    for round in 0..=ROUNDS {
        for (address, results) in [one, auto, peer.address].into_iter().zip(&mut results) {
            let result = measure(address)?;
            results.extend((round > 0).then_some(result));
        }
    }
    Ok(results)
}
