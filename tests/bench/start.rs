//! The time from the assignment of a task until it runs, on one node. The node writes it to its
//! log.
use crate::cluster::{Cache, Cluster};
use crate::figure::{Figure, Unit};

/// The number of tasks that are measured. They are started one after the other.
const TASKS: usize = 100;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::start(1, Cache::Warm, "warn,minicloud_node::worker::agent=debug")?;
    let node = &cluster.nodes[0];
    node.ok("service create --quiet --name hasher hasher")?;
    for replicas in 2..=TASKS + 1 {
        node.ok(&format!("service scale --quiet hasher={replicas}"))?;
    }

    let log = std::fs::read_to_string(node.data_dir.join("minicloud.log"))?;
    let times_ms = log
        .lines()
        .filter_map(took_us)
        // The first task does not count, because the node had not loaded the component yet.
        .skip(1)
        .map(|us| us as f64 / 1e3)
        .collect();
    Ok(vec![
        Figure::new(
            "start",
            "assignment until running p50, warm cache",
            Unit::Millis,
            times_ms,
        )
        .at_most(1.0),
    ])
}

/// Reads the field `took_us` of a log line.
fn took_us(line: &str) -> Option<u64> {
    let (_, rest) = line.split_once(" took_us=")?;
    rest.split(' ').next()?.parse().ok()
}
