//! What idle volumes cost. A cluster without volumes runs beside them, because the CPU time of an idle node can double
//! from one minute to the next.
use std::thread::sleep;
use std::time::Duration;

use super::ROUNDS;
use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::process::{cpu_seconds, resident_bytes};

/// A multiple of the interval at which managers collect reports.
const MEASUREMENT: Duration = Duration::from_secs(20);

/// Measures what a thousand volumes with three copies add to the node that uses most. Each has a small
/// file, and no task.
pub(crate) fn idle() -> anyhow::Result<Vec<Figure>> {
    const VOLUMES: usize = 1_000;
    let (cluster, empty) = (Cluster::with_managers(3)?, Cluster::with_managers(3)?);
    let node = &cluster.nodes[0];
    for first in [node, &empty.nodes[0]] {
        first.ok("service create --quiet --name warm --mode global hasher")?;
    }

    let file = cluster.folder().join("file");
    std::fs::write(&file, "text")?;
    for (number, node) in (0..VOLUMES).zip(cluster.nodes.iter().cycle()) {
        node.ok(&format!("volume create --copies 3 v{number}"))?;
        node.ok(&format!("volume cp {} v{number}:", quote(&file)?))?;
    }
    wait_until("all copies are in sync", || {
        let volumes = node
            .json("volume ls")
            .ok()
            .and_then(|list| list.as_array().cloned());
        volumes.is_some_and(|list| list.iter().all(|volume| volume["copies_in_sync"] == 3))
    })?;

    let (mut cpu, mut memory) = (Vec::new(), Vec::new());
    sleep(MEASUREMENT / 2);
    for _ in 0..ROUNDS {
        let before = (Usage::of(&cluster)?, Usage::of(&empty)?);
        sleep(MEASUREMENT);
        let (with, without) = (Usage::of(&cluster)?, Usage::of(&empty)?);
        cpu.push(largest_excess(
            with.percents_since(&before.0),
            without.percents_since(&before.1),
        ));
        memory.push(largest_excess(with.megabytes, without.megabytes));
    }
    Ok(vec![
        Figure::new(
            "idle-volumes-cpu",
            "CPU time of 1,000 idle volumes",
            Unit::PercentOfCore,
            cpu,
        )
        .at_most(1.0),
        Figure::new(
            "idle-volumes-memory",
            "their resident memory",
            Unit::Megabytes,
            memory,
        )
        .at_most(50.0),
    ])
}

/// A value for each node.
#[derive(Default)]
struct Usage {
    cpu_seconds: Vec<f64>,
    megabytes: Vec<f64>,
}

impl Usage {
    fn of(cluster: &Cluster) -> anyhow::Result<Usage> {
        let mut usage = Usage::default();
        for node in &cluster.nodes {
            usage.cpu_seconds.push(cpu_seconds(node.pid()?)?);
            usage
                .megabytes
                .push(resident_bytes(node.pid()?)? as f64 / 1e6);
        }
        Ok(usage)
    }

    fn percents_since(&self, earlier: &Usage) -> Vec<f64> {
        let percent = |(new, old)| (new - old) / MEASUREMENT.as_secs_f64() * 100.0;
        self.cpu_seconds
            .iter()
            .zip(&earlier.cpu_seconds)
            .map(percent)
            .collect()
    }
}

/// Compares nodes of the same rank, because a leader needs more than the others.
fn largest_excess(mut with: Vec<f64>, mut without: Vec<f64>) -> f64 {
    with.sort_by(f64::total_cmp);
    without.sort_by(f64::total_cmp);
    with.iter()
        .zip(without)
        .map(|(more, less)| more - less)
        .fold(0.0, f64::max)
}
