//! DockerCoins, the reference application, on real clusters.
use serde_json::Value;

use crate::support::{Cluster, Node, deploy_dockercoins, wait_for, wait_until};

/// The number of hashes that the page of DockerCoins reports.
pub(crate) fn hashes(node: &Node) -> Option<u64> {
    let (status, body) = node.http(8000, "/json")?;
    if status != 200 {
        return None;
    }
    let data: Value = serde_json::from_str(&body).ok()?;
    data["hashes"].as_str()?.parse().ok()
}

/// Waits until the number of hashes rises, and returns the number at the start.
#[track_caller]
pub(crate) fn wait_for_mining(node: &Node) -> u64 {
    let first = wait_for("the page reports the number of hashes", || hashes(node));
    wait_until("the number of hashes rises", || hashes(node) > Some(first));
    first
}

#[test]
fn dockercoins_runs_on_one_node() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    deploy_dockercoins(node);
    wait_for_mining(node);

    let (status, page) = wait_for("the page answers", || node.http(8000, "/index.html"));
    assert_eq!(status, 200);
    assert!(page.contains("DockerCoins"), "{page}");
    let (_, body) = node.http(8001, "/").unwrap();
    assert_eq!(body, "RNG running on rng-1\n");
    wait_until("the worker logs its progress", || {
        node.ok("service logs worker")
            .contains("units of work done, updating hash counter")
    });
}

#[test]
fn dockercoins_keeps_running_when_the_leader_dies() {
    let cluster = Cluster::with_managers(3);
    deploy_dockercoins(&cluster.nodes[0]);
    cluster.nodes[0].ok("service scale worker=10");
    wait_for_mining(&cluster.nodes[0]);

    let leader = wait_for("the cluster has a leader", || cluster.leader(0));
    cluster.nodes[leader].kill();
    let survivor = (leader + 1) % 3;
    let node = &cluster.nodes[survivor];
    wait_until("another manager leads", || {
        cluster
            .leader(survivor)
            .is_some_and(|other| other != leader)
    });
    wait_until("all workers run again", || {
        node.running("worker").len() == 10
    });

    // The number of hashes may be lower than before: redis keeps it in memory here, so it starts at
    // 0 again if redis ran on the dead node.
    wait_for_mining(node);

    node.ok("service scale worker=3");
    wait_until("three workers are left", || {
        node.running("worker").len() == 3
    });
}
