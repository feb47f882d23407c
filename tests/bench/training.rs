//! The work from which `cargo xtask release` learns which code runs often.
//!
//! The compiler optimises all other code for size. Whatever must be fast therefore belongs here.
use std::net::IpAddr;
use std::process::Command;

use anyhow::ensure;

use crate::applications::sql;
use crate::cluster::{Cache, Cluster, wait_until};
use crate::peer::program;
use crate::{https, paths, requests, volumes};

/// The port and the path of each kind of request. See `requests::deploy`.
const REQUESTS: &[(u16, &str)] = &[
    (8001, "/"),
    (8002, "/"),
    (8002, "/get?url=http://web8001/"),
    (8003, "/headers"),
    (8003, "/get?url=http://web8001/"),
    (8003, "/get?url=http://web8004/"),
    (8004, "/"),
];

pub fn run() -> anyhow::Result<()> {
    serve_requests()?;
    orchestrate()?;
    host_applications()?;
    crate::registry::run().map(drop)
}

fn serve_requests() -> anyhow::Result<()> {
    let cluster = Cluster::of_two_nodes(paths::program())?;
    requests::deploy(&cluster)?;
    let ip = cluster.nodes[0].ip;

    for (port, path) in REQUESTS {
        let url = format!("http://{ip}:{port}{path}");
        wrk(&["--connections=1", &url])?;
        wrk(&["--connections=32", &url])?;
        wrk(&["--connections=4", "--header=connection: close", &url])?;
    }
    https::train(&cluster)
}

/// Compiles and runs DockerCoins on three managers, and starts and stops many tasks.
fn orchestrate() -> anyhow::Result<()> {
    let cluster = Cluster::start(3, Cache::Cold, "warn")?;
    let first = &cluster.nodes[0];
    cluster.deploy_dockercoins()?;
    wait_until("the page answers", || {
        first.http(8000, "/index.html").is_some()
    })?;
    first.ok("service scale worker=10")?;

    first.ok("service create --name cache --publish 6379:6379 redis")?;
    for node in &cluster.nodes {
        redis_benchmark(node.ip)?;
    }

    for replicas in [1_000, 1, 1_000, 1] {
        first.ok(&format!("service scale hasher={replicas}"))?;
        first.ok("service ps hasher")?;
    }
    Ok(())
}

/// Runs a database, a program with files and a static site.
fn host_applications() -> anyhow::Result<()> {
    let cluster = Cluster::with_managers(3)?;
    sql::train(&cluster)?;
    volumes::train(&cluster)?;
    https::site::train(&cluster)
}

fn wrk(args: &[&str]) -> anyhow::Result<()> {
    let mut wrk = Command::new(program("wrk", "wrk")?);
    succeed(wrk.args(["--threads=1", "--duration=1s"]).args(args))
}

fn redis_benchmark(ip: IpAddr) -> anyhow::Result<()> {
    let mut benchmark = Command::new(program("redis-benchmark", "redis-tools")?);
    succeed(benchmark.args(["-h", &ip.to_string(), "-n", "10000", "-t", "set,get"]))
}

fn succeed(command: &mut Command) -> anyhow::Result<()> {
    let output = command.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {errors}");
    Ok(())
}
