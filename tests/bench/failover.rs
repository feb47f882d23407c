//! The time from the loss of the leader until another manager accepts a write.
use std::time::{Duration, Instant};

use rustix::process::{Signal, kill_process};
use serde_json::Value;

use crate::cluster::{Cluster, Node, wait_for, wait_gone, wait_until};
use crate::figure::{Figure, Unit};

const RUNS: usize = 10;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let killed = Figure::of_durations(
        "failover",
        "kill -9 of the leader until the next accepted write, p50",
        Unit::Seconds,
        &times_after(Signal::KILL)?,
    );
    // Like a lost machine, a stopped process reports no closed port.
    let silent = Figure::of_durations(
        "failover-silent",
        "the same if the leader falls silent",
        Unit::Seconds,
        &times_after(Signal::STOP)?,
    );
    Ok(vec![killed.at_most(0.5), silent])
}

fn times_after(signal: Signal) -> anyhow::Result<Vec<Duration>> {
    let cluster = Cluster::with_managers(3)?;
    let mut times = Vec::with_capacity(RUNS);
    for run in 0..RUNS {
        let leader = wait_for("the cluster has a leader", || cluster.leader(0))?;
        // The node with the lowest index that is not the leader.
        let survivor = &cluster.nodes[if leader == 0 { 1 } else { 0 }];
        let process = cluster.nodes[leader].pid()?;

        let started = Instant::now();
        kill_process(process, signal)?;
        wait_until("a write is accepted", || {
            survivor
                .ok(&format!("network create --driver overlay after{run}"))
                .is_ok()
        })?;
        times.push(started.elapsed());

        if signal == Signal::STOP {
            kill_process(process, Signal::KILL)?;
        }
        wait_gone(process)?;
        cluster.nodes[leader].ok("start")?;
        wait_until("every node sees all managers", || {
            cluster.nodes.iter().all(sees_all_managers)
        })?;
    }
    Ok(times)
}

/// Whether a node sees a leader and no node that is down or unreachable.
fn sees_all_managers(node: &Node) -> bool {
    let Ok(Value::Array(nodes)) = node.json("node ls") else {
        return false;
    };
    let has_leader = nodes.iter().any(|node| node["manager_status"] == "leader");
    let all_reachable = nodes
        .iter()
        .all(|node| node["status"] == "ready" && node["manager_status"] != "unreachable");
    has_leader && all_reachable
}
