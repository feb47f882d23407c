//! What a node uses for 10,000 sleeping services, each with a route under one wildcard certificate.
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{anyhow, ensure};

use crate::cluster::{Cluster, Node, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::https::create_certificate;
use crate::peer::program;
use crate::process::{cpu_seconds, resident_bytes};

const SERVICES: usize = 10_000;
/// The number of commands that create services at the same time.
const CREATORS: usize = 16;
const HTTPS_PORT: u16 = 7443;
const SETTLE: Duration = Duration::from_secs(20);
const MEASUREMENT: Duration = Duration::from_secs(30);

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let (node, folder) = (&cluster.nodes[0], quote(cluster.folder())?);
    create_certificate(cluster.folder(), "*.sites.test")?;
    node.ok(&format!(
        "update --http-port 7080 --https-port {HTTPS_PORT}"
    ))?;
    node.ok(&format!(
        "cert add sites --cert {folder}/site.pem --key {folder}/site.pem.key"
    ))?;
    let idle_percent = cpu_percent(node)?;

    let began = Instant::now();
    create_services(node)?;
    let creation = began.elapsed();
    wait_until("all tasks sleep", || {
        sleep(Duration::from_secs(2));
        let tasks = node.json("node ps").unwrap_or_default();
        let sleeping = tasks
            .as_array()
            .into_iter()
            .flatten()
            .filter(|task| task["is_sleeping"] == true);
        sleeping.count() == SERVICES
    })?;

    let percent = cpu_percent(node)? - idle_percent;
    let megabytes = resident_bytes(node.pid()?)? as f64 / 1e6;
    for number in (0..SERVICES).step_by(SERVICES / 10) {
        visit(&cluster, number)?;
    }

    Ok(vec![
        Figure::new(
            "sleeping-memory",
            "resident memory of a node with 10,000 sleeping services",
            Unit::Megabytes,
            vec![megabytes],
        )
        .at_most(300.0),
        Figure::new(
            "sleeping-cpu",
            "its CPU time, minus that without services",
            Unit::PercentOfCore,
            vec![percent],
        )
        .at_most(1.0),
        Figure::of_durations(
            "sleeping-create",
            "the commands that create them",
            Unit::Seconds,
            &[creation],
        ),
    ])
}

fn create_services(node: &Node) -> anyhow::Result<()> {
    let create = |first: usize| {
        (first..SERVICES).step_by(CREATORS).try_for_each(|number| {
            let flags = format!("--name s{number} --route s{number}.sites.test --idle-timeout 1s");
            node.ok(&format!("service create -d {flags} hasher"))
                .map(drop)
        })
    };

    std::thread::scope(|scope| {
        let threads = Vec::from_iter((0..CREATORS).map(|first| scope.spawn(move || create(first))));
        threads
            .into_iter()
            .try_for_each(|thread| thread.join().map_err(|_| anyhow!("a thread panicked"))?)
    })
}

fn cpu_percent(node: &Node) -> anyhow::Result<f64> {
    sleep(SETTLE);
    let before = cpu_seconds(node.pid()?)?;
    sleep(MEASUREMENT);
    Ok((cpu_seconds(node.pid()?)? - before) / MEASUREMENT.as_secs_f64() * 100.0)
}

/// Fails unless the service with this number answers at its route.
fn visit(cluster: &Cluster, number: usize) -> anyhow::Result<()> {
    let host = format!("s{number}.sites.test:{HTTPS_PORT}");
    let output = Command::new(program("curl", "curl")?)
        .args([
            "--silent",
            "--show-error",
            "--noproxy",
            "*",
            "--cacert",
            "site.pem",
            "--resolve",
        ])
        .args([
            format!("{host}:{}", cluster.nodes[0].ip),
            format!("https://{host}/"),
        ])
        .current_dir(cluster.folder())
        .output()?;

    let is_own = String::from_utf8_lossy(&output.stdout).contains(&format!(" s{number}-"));
    ensure!(is_own, "{host}: {output:?}");
    Ok(())
}
