//! `service scale`, which returns when the service has converged.
use std::thread::sleep;
use std::time::Duration;

use crate::cluster::{Cluster, wait_for};
use crate::figure::{Figure, Unit};

/// Pause after a scale-down, so that it does not slow down the next scale-up.
const SETTLE: Duration = Duration::from_millis(500);

/// Scales the workers of DockerCoins from 1 to 10 on three nodes.
pub(crate) fn ten() -> anyhow::Result<Vec<Figure>> {
    const RUNS: usize = 20;
    let cluster = Cluster::with_managers(3)?;
    let node = &cluster.nodes[0];
    cluster.deploy_dockercoins()?;
    wait_for("the page answers", || node.http(8000, "/json"))?;

    let mut times = Vec::with_capacity(RUNS);
    for _ in 0..RUNS {
        sleep(SETTLE);
        times.push(node.time("service scale worker=10")?);
        node.ok("service scale worker=1")?;
    }
    Ok(vec![
        Figure::of_durations(
            "scale",
            "service scale worker=10 until converged, p50",
            Unit::Millis,
            &times,
        )
        .at_most(100.0),
    ])
}

/// Scales an idle service from 1 to 1,000 tasks on one node.
pub(crate) fn thousand() -> anyhow::Result<Vec<Figure>> {
    const RUNS: usize = 5;
    let cluster = Cluster::with_managers(1)?;
    let node = &cluster.nodes[0];
    node.ok("service create --quiet --name hasher hasher")?;

    let mut times = Vec::with_capacity(RUNS);
    for _ in 0..RUNS {
        sleep(SETTLE);
        times.push(node.time("service scale hasher=1000")?);
        node.ok("service scale hasher=1")?;
    }
    Ok(vec![
        Figure::of_durations(
            "thousand",
            "1 to 1,000 replicas on one node",
            Unit::Seconds,
            &times,
        )
        .at_most(0.5),
    ])
}
