//! The Redis server that minicloud provides, compared with the original: the same `redis-benchmark`
//! for both, one command after the other.
//!
//! The requests to minicloud go to a published port of a node that does not run the task, so each
//! of them crosses the routing mesh and the overlay network. Both servers keep their keys in the
//! same way, either only in memory or also in an append-only file.
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail};

use crate::cluster::{Cluster, wait_for};
use crate::figure::{Figure, Unit};
use crate::peer::{ReferenceServer, program};

const PORT: u16 = 6379;
const RUNS: usize = 3;
/// The aim for the speed, relative to the original.
const AIM: f64 = 0.25;

const TESTS: &[Test] = &[
    Test {
        name: "ping",
        output_name: "PING_MBULK",
        figure: "redis-ping",
        description: "redis-benchmark -t ping across the mesh, relative to redis-server",
    },
    Test {
        name: "set",
        output_name: "SET",
        figure: "redis-set",
        description: "the same with -t set",
    },
    Test {
        name: "get",
        output_name: "GET",
        figure: "redis-get",
        description: "the same with -t get",
    },
    Test {
        name: "incr",
        output_name: "INCR",
        figure: "redis-incr",
        description: "the same with -t incr",
    },
    Test {
        name: "lpush",
        output_name: "LPUSH",
        figure: "redis-lpush",
        description: "the same with -t lpush",
    },
    Test {
        name: "hset",
        output_name: "HSET",
        figure: "redis-hset",
        description: "the same with -t hset",
    },
];

struct Test {
    /// The name that `redis-benchmark -t` takes.
    name: &'static str,
    /// The name in the output of `redis-benchmark`.
    output_name: &'static str,
    /// The name of the figure.
    figure: &'static str,
    description: &'static str,
}

/// Requests per second in each run of one test.
#[derive(Default)]
struct Rates {
    minicloud: Vec<f64>,
    original: Vec<f64>,
}

#[derive(Clone, Copy)]
struct Load {
    requests: u32,
    pipeline: u32,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let benchmark = program("redis-benchmark", "redis-tools")?;
    let server = program("redis-server", "redis-server")?;
    let cluster = Cluster::with_managers(3)?;
    cluster.nodes[0].ok("service create --quiet --name redis --publish 6379:6379 redis")?;
    // This node does not run the task.
    let other_node = (cluster.node_of("redis")? + 1) % cluster.nodes.len();
    let minicloud = SocketAddr::new(cluster.nodes[other_node].ip, PORT);
    let append_only = wait_for("redis answers", || is_append_only(minicloud))?;
    let original = ReferenceServer::start(&server, |folder, address| {
        Ok(server_arguments(folder, address, append_only))
    })?;

    let measure = |load: Load| measure(&benchmark, minicloud, original.address, load);
    let single = measure(Load {
        requests: 20_000,
        pipeline: 1,
    })?;
    let pipelined = measure(Load {
        requests: 100_000,
        pipeline: 16,
    })?;

    let mut figures = Vec::new();
    for (test, rates) in TESTS.iter().zip(&single) {
        let figure = Figure::new(
            test.figure,
            test.description,
            Unit::TimesOther,
            rates.ratios(),
        );
        figures.push(figure.at_least(AIM));
    }
    figures.extend([
        Figure::new(
            "redis-rate",
            "requests to redis across the mesh, median of all commands",
            Unit::PerSecond,
            single
                .iter()
                .flat_map(|rates| rates.minicloud.clone())
                .collect(),
        ),
        Figure::new(
            "redis-server-rate",
            "requests to redis-server, median of all commands",
            Unit::PerSecond,
            single
                .iter()
                .flat_map(|rates| rates.original.clone())
                .collect(),
        ),
        Figure::new(
            "redis-pipelined",
            "redis-benchmark -P 16 across the mesh, relative to redis-server",
            Unit::TimesOther,
            pipelined.iter().flat_map(Rates::ratios).collect(),
        ),
        Figure::new(
            "redis-pipelined-rate",
            "requests to redis with -P 16, median of all commands",
            Unit::PerSecond,
            pipelined
                .iter()
                .flat_map(|rates| rates.minicloud.clone())
                .collect(),
        ),
    ]);
    Ok(figures)
}

/// Runs each test with both servers before the next test. Returns the rates in the order of
/// [`TESTS`].
fn measure(
    benchmark: &Path,
    minicloud: SocketAddr,
    original: SocketAddr,
    load: Load,
) -> anyhow::Result<Vec<Rates>> {
    let mut all: Vec<Rates> = TESTS.iter().map(|_| Rates::default()).collect();
    for _ in 0..RUNS {
        for (test, rates) in TESTS.iter().zip(&mut all) {
            let rate = requests_per_second(benchmark, minicloud, test, load)?;
            rates.minicloud.push(rate);
            let rate = requests_per_second(benchmark, original, test, load)?;
            rates.original.push(rate);
        }
    }
    Ok(all)
}

impl Rates {
    /// The speed of minicloud relative to the original in each run.
    fn ratios(&self) -> Vec<f64> {
        self.minicloud
            .iter()
            .zip(&self.original)
            .map(|(minicloud, original)| minicloud / original)
            .collect()
    }
}

fn requests_per_second(
    benchmark: &Path,
    server: SocketAddr,
    test: &Test,
    load: Load,
) -> anyhow::Result<f64> {
    let output = Command::new(benchmark)
        .args(["-h", &server.ip().to_string()])
        .args(["-p", &server.port().to_string()])
        .args(["-n", &load.requests.to_string()])
        .args(["-P", &load.pipeline.to_string()])
        .args(["-t", test.name, "--csv"])
        .output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    if !output.status.success() {
        bail!(
            "redis-benchmark: {text}{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    parse_rate(&text, test.output_name)
        .with_context(|| format!("redis-benchmark reported no {}: {text}", test.output_name))
}

/// Reads the second column of the line for a test, such as `"SET","104712.04","0.251"`.
pub(crate) fn parse_rate(csv: &str, test: &str) -> Option<f64> {
    for line in csv.lines() {
        let mut words = line.split(',').map(|word| word.trim_matches('"'));
        if words.next() == Some(test) {
            return words.next()?.parse().ok();
        }
    }
    None
}

/// Whether the server writes an append-only file. Returns `None` if it does not answer.
fn is_append_only(server: SocketAddr) -> Option<bool> {
    let mut stream = TcpStream::connect_timeout(&server, Duration::from_secs(1)).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(1))).ok()?;
    stream
        .write_all(b"CONFIG GET appendonly\r\nQUIT\r\n")
        .ok()?;

    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    answer
        .contains("appendonly")
        .then(|| answer.contains("yes"))
}

/// The arguments of the original server.
fn server_arguments(folder: &Path, address: SocketAddr, append_only: bool) -> Vec<String> {
    let append_only = if append_only { "yes" } else { "no" };
    [
        "--bind",
        &address.ip().to_string(),
        "--port",
        &address.port().to_string(),
        "--dir",
        &folder.display().to_string(),
        "--save",
        "",
        "--appendonly",
        append_only,
    ]
    .map(str::to_owned)
    .into()
}
