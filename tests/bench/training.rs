//! The work from which `cargo xtask release` learns which code runs often.
//!
//! The compiler optimises all other code for size. Whatever must be fast therefore belongs here. The work is that
//! of real applications. It must not include the requests with which the benchmark compares runtimes and proxies.
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use anyhow::ensure;

use crate::applications::{DATABASE_PORT, DATABASE_VOLUME, sql, start_database};
use crate::cluster::{Cache, Cluster, quote, wait_for};
use crate::https;
use crate::peer::program;

const PORT: u16 = 8080;
const APPLICATION: &str = "--network back --env DATABASE_URL=http://db";
/// Each template, the options of its service, and its paths.
const TEMPLATES: [(&str, &str, &[&str]); 4] = [
    ("static", "", &["/", "/style.css", "/notes.json"]),
    ("hono", "", &["/", "/api/notes"]),
    ("hono", "--instances auto", &["/api/notes"]),
    ("flask", "", &["/", "/api/notes"]),
];
const QUERIES: [&str; 2] = [
    "SELECT count(*), max(text) FROM notes WHERE id < :key",
    "UPDATE notes SET text = :key WHERE id = 1",
];

pub(crate) fn run() -> anyhow::Result<()> {
    mine_coins()?;
    host_templates()
}

/// Compiles and runs DockerCoins on three managers, and starts and stops many tasks.
fn mine_coins() -> anyhow::Result<()> {
    let cluster = Cluster::start(3, Cache::Cold, "warn")?;
    let first = &cluster.nodes[0];
    cluster.deploy_dockercoins()?;
    wait_for("the page answers", || first.http(8000, "/json"))?;
    first.ok("service scale worker=10")?;

    first.ok("service create --name cache --publish 6379:6379 redis")?;
    for node in &cluster.nodes {
        redis_benchmark(node.ip)?;
        browse(node.ip, 8000, &["/index.html", "/json"])?;
    }

    for replicas in [1_000, 1, 1_000, 1] {
        first.ok(&format!("service scale rng={replicas}"))?;
        first.ok("service ps rng")?;
    }
    Ok(())
}

/// Serves each template through a published port and a route, with a database that gets two more copies.
fn host_templates() -> anyhow::Result<()> {
    let cluster = Cluster::with_managers(3)?;
    let first = &cluster.nodes[0];
    for (template, source) in [("static", "public"), ("hono", ""), ("flask", "")] {
        let project = quote(&cluster.folder().join(template))?;
        first.ok(&format!("new {template} {project}"))?;
        first.ok(&format!("build -t my-{template} {project}/{source}"))?;
    }

    let table = std::fs::read_to_string(cluster.folder().join("hono/migrations/0001_notes.sql"))?;
    let notes = "INSERT INTO notes (text) VALUES ('pay the rent'), ('water the plants')";
    start_database(&cluster, &format!("{table} {notes}"))?;
    for copies in [1, 3] {
        first.ok(&format!(
            "volume update --copies {copies} {DATABASE_VOLUME}"
        ))?;
        query(&cluster, &cluster.folder().join("query.lua"))?;
    }

    for (template, options, paths) in TEMPLATES {
        let service = format!("{APPLICATION} {options} --publish {PORT}:80 my-{template}");
        https::train(&cluster, &service, |ip| browse(ip, PORT, paths))?;
    }
    Ok(())
}

fn query(cluster: &Cluster, script: &Path) -> anyhow::Result<()> {
    for query in QUERIES {
        std::fs::write(script, sql::wrk_script(query))?;
        for node in &cluster.nodes {
            let url = format!("http://{}:{DATABASE_PORT}/v3/pipeline", node.ip);
            wrk(&[
                "--connections=8",
                "--script",
                &script.to_string_lossy(),
                &url,
            ])?;
        }
    }
    Ok(())
}

fn browse(ip: IpAddr, port: u16, paths: &[&str]) -> anyhow::Result<()> {
    for path in paths {
        let url = format!("http://{ip}:{port}{path}");
        wrk(&["--connections=1", &url])?;
        wrk(&["--connections=32", &url])?;
        wrk(&["--connections=4", "--header=connection: close", &url])?;
    }
    Ok(())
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
