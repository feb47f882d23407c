//! `minicloud rebalance`, and `update --rebalance auto`.
use std::net::SocketAddr;

use super::events;
use crate::support::requests::Requests;
use crate::support::{Cluster, Node, wait_until};
use crate::watch::create;

fn tasks_on(manager: &Node, node: &str) -> usize {
    let tasks = ["web", "db"]
        .into_iter()
        .flat_map(|service| manager.running(service));
    tasks.filter(|task| task["node"] == node).count()
}

#[test]
fn tasks_and_volumes_move_to_new_nodes_without_a_failed_request() {
    let mut cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create back");
    node.ok("service create -q --name db --network back --mount source=db,target=/data sqlite");
    node.ok("sql db 'CREATE TABLE t AS SELECT 42'");
    create(node, "pinned", "--constraint node.role==manager", "http3");

    cluster.join("worker");
    let node = &cluster.nodes[0];
    wait_until("node2 is ready", || node.sees("node2", "ready"));
    let planned = node.ok("rebalance --dry-run");
    assert_eq!(
        Vec::from_iter(planned.split_whitespace().skip(4)),
        ["db.1", "node1", "node2", "db"]
    );
    assert_eq!(tasks_on(node, "node2"), 0);
    assert!(node.ok("rebalance").ends_with("All tasks have moved.\n"));
    assert_eq!(tasks_on(node, "node2"), 1);
    assert!(node.ok("sql db 'SELECT * FROM t'").ends_with("42\n"));

    create(node, "web", "--replicas 7 -p 8000:80", "http3");
    let mut requests = Requests::start(SocketAddr::new(node.ip, 8000));
    node.ok("update --rebalance auto --rebalance-after 1s");
    cluster.join("worker");
    let node = &cluster.nodes[0];
    wait_until("node3 has a third", || {
        tasks_on(node, "node3") == 3 && node.running("web").len() == 7
    });

    requests.stop();
    assert!(requests.answered() > 0 && requests.failed() == 0);
    assert_eq!(events(node, "web", "moving").len(), 3);
    assert!(node.ok("rebalance").starts_with("No move"));
}
