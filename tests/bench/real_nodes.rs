//! Node processes on this machine with 10,000 tasks, and the memory that they keep when the tasks have ended.
use std::thread::sleep;
use std::time::Duration;

use anyhow::ensure;

use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths;
use crate::process::proportional_bytes;

/// With many nodes, the pages that each allocator keeps outweigh those of its few tasks.
const NODES: [usize; 2] = [200, 2];
const TASKS: usize = 10_000;
/// What each task of the last round writes to its memory. An idle `hasher` uses almost none.
const DATA_KIB: usize = 256;
/// The allocator returns unused memory every 10 s.
const SETTLE: Duration = Duration::from_secs(25);
/// A list of all tasks is much work for the manager.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for nodes in NODES {
        figures.extend(measure(nodes)?);
    }
    Ok(figures)
}

fn measure(nodes: usize) -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::with_managers(1)?;
    for _ in 1..nodes {
        cluster.join("worker")?;
    }

    // Each node gets the component and loads it.
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --quiet --name hasher --replicas {nodes} hasher"
    ))?;
    let before = megabytes(&cluster)?;

    let scaling = node.time(&format!("service scale hasher={TASKS}"))?;
    let loaded = megabytes(&cluster)?;
    ensure!(node.running("hasher")? == TASKS, "some tasks do not run");

    scale_down(&cluster, "hasher", nodes)?;
    let after = megabytes(&cluster)?;

    // A leak would grow by the same amount again.
    node.ok(&format!("service scale hasher={TASKS}"))?;
    scale_down(&cluster, "hasher", nodes)?;
    let again = megabytes(&cluster)?;

    let file = quote(&paths::guest("test-cli2"))?;
    node.ok(&format!(
        "service create --quiet --name data --stop-grace-period 0s {file} hold {DATA_KIB}"
    ))?;
    let fetching = node.time(&format!("service scale data={TASKS}"))?;
    let filled = megabytes(&cluster)?;
    ensure!(node.running("data")? == TASKS, "some tasks do not run");
    scale_down(&cluster, "data", 1)?;
    let emptied = megabytes(&cluster)?;

    let name = |what| &*format!("real-nodes-{nodes}-{what}").leak();
    let memory = |what, description, value| {
        Figure::new(name(what), description, Unit::Megabytes, vec![value])
    };
    Ok(vec![
        Figure::of_durations(
            name("scale"),
            "scale to 10,000 tasks",
            Unit::Seconds,
            &[scaling],
        ),
        Figure::of_durations(
            name("fetch"),
            "the same while all nodes fetch the component",
            Unit::Seconds,
            &[fetching],
        ),
        memory("idle", "memory of all nodes with one task each", before),
        memory("tasks", "more with 10,000 tasks", loaded - before),
        memory("kept", "more after these have ended", after - before),
        memory("again", "the same after a second round", again - before),
        memory(
            "filled",
            "more with 10,000 tasks that hold data",
            filled - before,
        ),
        memory("emptied", "more after these have ended", emptied - before),
    ])
}

fn scale_down(cluster: &Cluster, service: &str, replicas: usize) -> anyhow::Result<()> {
    let node = &cluster.nodes[0];
    node.ok(&format!("service scale {service}={replicas}"))?;
    wait_until("the other tasks have ended", || {
        sleep(POLL_INTERVAL);
        let tasks = node
            .json(&format!("service ps {service}"))
            .unwrap_or_default();
        let mut tasks = tasks.as_array().into_iter().flatten().peekable();
        tasks.peek().is_some() && tasks.all(|task| task["desired_state"] != "remove")
    })
}

fn megabytes(cluster: &Cluster) -> anyhow::Result<f64> {
    sleep(SETTLE);
    let mut bytes = 0;
    for node in &cluster.nodes {
        bytes += proportional_bytes(node.pid()?)?;
    }
    Ok(bytes as f64 / 1e6)
}
