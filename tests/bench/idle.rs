//! What an idle node uses, and what an idle task adds to it.
use std::thread::sleep;
use std::time::Duration;

use anyhow::ensure;

use crate::cluster::Cluster;
use crate::figure::{Figure, Unit};
use crate::process::{cpu_seconds, resident_bytes};

/// Pause after a start, until the nodes are idle.
const SETTLE: Duration = Duration::from_secs(5);

/// Measures three managers without tasks. The figures are those of the manager that uses most.
pub(crate) fn daemon() -> anyhow::Result<Vec<Figure>> {
    const MEASUREMENT: Duration = Duration::from_secs(30);
    let cluster = Cluster::with_managers(3)?;
    sleep(SETTLE);

    let mut processes = Vec::new();
    for node in &cluster.nodes {
        let pid = node.pid()?;
        processes.push((pid, cpu_seconds(pid)?));
    }
    sleep(MEASUREMENT);
    let mut most_cpu = 0.0_f64;
    let mut most_bytes = 0;
    for (pid, seconds_before) in processes {
        let seconds = cpu_seconds(pid)? - seconds_before;
        most_cpu = most_cpu.max(seconds / MEASUREMENT.as_secs_f64());
        most_bytes = most_bytes.max(resident_bytes(pid)?);
    }

    Ok(vec![
        Figure::new(
            "idle-daemon-memory",
            "resident memory of an idle node",
            Unit::Megabytes,
            vec![most_bytes as f64 / 1e6],
        )
        .at_most(60.0),
        Figure::new(
            "idle-daemon-cpu",
            "CPU time of an idle node",
            Unit::PercentOfCore,
            vec![most_cpu * 100.0],
        )
        .at_most(1.0),
    ])
}

/// Measures how much the process of a node grows for each of a thousand HTTP tasks. That includes
/// everything that the node stores about them.
pub(crate) fn task() -> anyhow::Result<Vec<Figure>> {
    const TASKS: usize = 1_000;
    let cluster = Cluster::with_managers(1)?;
    let node = &cluster.nodes[0];
    node.ok("service create --quiet --name hasher hasher")?;
    sleep(SETTLE);
    let before = resident_bytes(node.pid()?)?;

    node.ok(&format!("service scale --quiet hasher={}", TASKS + 1))?;
    sleep(SETTLE);
    let after = resident_bytes(node.pid()?)?;
    ensure!(
        node.running("hasher")? == TASKS + 1,
        "not all tasks are running"
    );

    let kib_per_task = after.saturating_sub(before) as f64 / TASKS as f64 / 1024.0;
    Ok(vec![
        Figure::new(
            "idle-task",
            "resident memory of an idle task",
            Unit::Kibibytes,
            vec![kib_per_task],
        )
        .at_most(120.0),
    ])
}
