//! The memory of a node's process.
use std::time::Duration;

use crate::support::{Cluster, Node, wait_at_most};

const TASKS: usize = 1_500;

fn anonymous_kib(node: &Node) -> i64 {
    let pid = node.pid().unwrap().as_raw_nonzero();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let (_, rest) = status.split_once("RssAnon:").unwrap();
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn the_memory_of_ended_tasks_returns_to_the_system() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok("service create --name hasher --constraint node.role==worker hasher");
    let before = anonymous_kib(worker);

    manager.ok(&format!("service scale hasher={TASKS}"));
    let grown = anonymous_kib(worker) - before;
    assert!(grown > 20 * TASKS as i64, "{grown} KiB");

    manager.ok("service scale hasher=1");
    wait_at_most(Duration::from_secs(90), "most memory has returned", || {
        (anonymous_kib(worker) - before < grown / 3).then_some(())
    });
}
