//! How often three managers on a busy machine elect a leader, although none of them has failed.
use std::thread::{available_parallelism, scope, sleep};
use std::time::{Duration, Instant};

use rustix::process::{Signal, kill_process};

use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::paths;
use crate::writer::Writer;

const BUSY_THREADS_PER_CORE: usize = 8;
const BUSY_TIME: Duration = Duration::from_secs(30);
const STALLS: usize = 10;
const STALL_TIME: Duration = Duration::from_millis(500);
/// An election has ended by then.
const SETTLE: Duration = Duration::from_secs(2);
const NODES: usize = 200;
const TASKS: usize = 10_000;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::with_managers(3)?;
    let busy = count(&cluster, write_beside_busy_threads)?;
    let stalled = count(&cluster, stall_leader)?;

    while cluster.nodes.len() < NODES {
        cluster.join("worker")?;
    }
    let crowded = count(&cluster, scale_new_component)?;

    let figure = |name, description, elections: u64| {
        Figure::new(name, description, Unit::Elections, vec![elections as f64]).at_most(0.0)
    };
    Ok(vec![
        figure(
            "elections-busy",
            "30 s of writes beside 8 busy threads for each core",
            busy,
        ),
        figure(
            "elections-stalled",
            "the leader stops ten times for 0.5 s",
            stalled,
        ),
        figure(
            "elections-crowded",
            "200 nodes fetch a component and start 10,000 tasks",
            crowded,
        ),
    ])
}

/// Returns the number of terms that begin during `load`.
fn count(cluster: &Cluster, load: fn(&Cluster) -> anyhow::Result<()>) -> anyhow::Result<u64> {
    let term = || {
        wait_for("the cluster has a leader", || {
            cluster.nodes[0].json("info").ok()?["leader"]["term"].as_u64()
        })
    };

    let before = term()?;
    load(cluster)?;
    sleep(SETTLE);
    Ok(term()? - before)
}

fn write_beside_busy_threads(cluster: &Cluster) -> anyhow::Result<()> {
    let mut writer = Writer::connect(&cluster.nodes[0].data_dir)?;
    let end = Instant::now() + BUSY_TIME;

    scope(|scope| {
        for _ in 0..BUSY_THREADS_PER_CORE * available_parallelism()?.get() {
            scope.spawn(|| while Instant::now() < end {});
        }
        for number in (0..).take_while(|_| Instant::now() < end) {
            writer.put(&format!("v{number}"))?;
        }
        Ok(())
    })
}

fn stall_leader(cluster: &Cluster) -> anyhow::Result<()> {
    for _ in 0..STALLS {
        let leader = wait_for("the cluster has a leader", || cluster.leader(0))?;
        let process = cluster.nodes[leader].pid()?;

        kill_process(process, Signal::STOP)?;
        sleep(STALL_TIME);
        kill_process(process, Signal::CONT)?;
        sleep(SETTLE);
    }
    Ok(())
}

fn scale_new_component(cluster: &Cluster) -> anyhow::Result<()> {
    let (node, file) = (&cluster.nodes[0], quote(&paths::guest("test-cli2"))?);
    node.ok(&format!(
        "service create --quiet --name data --stop-grace-period 0s {file} hold 256"
    ))?;
    node.ok(&format!("service scale data={TASKS}")).map(drop)
}
