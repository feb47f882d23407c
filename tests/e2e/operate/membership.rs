//! Promotion and demotion of managers on real nodes while the cluster accepts writes.
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use serde_json::Value;

use crate::support::programs::minicloud;
use crate::support::{Cluster, Node, wait_for, wait_until};

/// Creates one volume after another through a node, until the writer is stopped or a write fails.
struct Writer {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Result<Vec<String>, String>>,
}

impl Writer {
    /// `prefix` is the beginning of the names of the volumes.
    fn start(node: &Node, prefix: &'static str) -> Writer {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = stop.clone();
        let data_dir = node.data_dir.clone();
        let thread = std::thread::spawn(move || {
            let mut written = Vec::new();
            while !stopped.load(Ordering::Relaxed) {
                let volume = format!("{prefix}-{}", written.len());
                create_volume(&data_dir, &volume)?;
                written.push(volume);
            }
            Ok(written)
        });
        Writer { stop, thread }
    }

    /// Stops the writer and returns the names of its volumes. The test fails if a write failed.
    fn stop(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        let written = self
            .thread
            .join()
            .unwrap()
            .unwrap_or_else(|error| panic!("a write failed: {error}"));
        assert!(!written.is_empty());
        written
    }
}

fn create_volume(data_dir: &Path, name: &str) -> Result<(), String> {
    let output = Command::new(minicloud())
        .arg("--data-dir")
        .arg(data_dir)
        .args(["volume", "create", name])
        .output()
        .map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    let error = String::from_utf8_lossy(&output.stderr);
    Err(format!("{name}: {error}"))
}

/// The manager status of every node, as this node sees it. The status of a worker is empty.
fn manager_statuses(node: &Node) -> Vec<String> {
    let Some(Value::Array(nodes)) = node.json("node ls") else {
        return Vec::new();
    };
    nodes
        .iter()
        .map(|node| {
            let status = node["manager_status"].as_str();
            status.unwrap_or_default().to_owned()
        })
        .collect()
}

fn wait_for_three_managers(node: &Node) {
    wait_until("the cluster has a leader and two other managers", || {
        let mut statuses = manager_statuses(node);
        statuses.sort();
        statuses == ["leader", "reachable", "reachable"]
    });
}

/// The id of the only task of a service.
fn task_id(node: &Node, service: &str) -> Value {
    node.running(service)[0]["id"].clone()
}

fn role(node: &Node) -> Value {
    node.json("info").unwrap()["role"].clone()
}

#[test]
fn managers_are_promoted_and_demoted_without_a_lost_write() {
    let cluster = Cluster::with_workers(2);
    let [first, second, third] = &cluster.nodes[..] else {
        panic!("the cluster has three nodes")
    };
    for hostname in ["node2", "node3"] {
        first.ok(&format!(
            "service create --name on-{hostname} --constraint node.hostname=={hostname} hasher"
        ));
    }
    let task = task_id(first, "on-node2");
    let mut written = Vec::new();

    let writer = Writer::start(first, "promotion");
    let report = first.ok("node promote node2 node3");
    assert!(report.contains("node3 is now a manager"), "{report}");
    wait_for_three_managers(first);
    written.extend(writer.stop());

    assert_eq!(
        task_id(second, "on-node2"),
        task,
        "a promotion restarts no task"
    );

    let writer = Writer::start(second, "failover");
    first.kill();
    let leader = wait_for("another manager leads", || {
        cluster.leader(1).filter(|leader| *leader != 0)
    });
    written.extend(writer.stop());

    // Managers keep their role when they are restarted, whether they founded the cluster or were
    // promoted.
    first.ok("start");
    let (leader, follower, follower_name) = if leader == 1 {
        (second, third, "node3")
    } else {
        (third, second, "node2")
    };
    follower.kill();
    follower.ok("start");
    wait_for_three_managers(leader);

    let writer = Writer::start(leader, "demotion");
    leader.ok("node demote node1");
    follower.ok(&format!("node demote {follower_name}"));
    written.extend(writer.stop());

    let error = leader.refused("node demote self");
    assert!(error.contains("last manager"), "{error}");
    for node in [first, follower] {
        wait_until("the demoted node has removed its log", || {
            !node.data_dir.join("raft").exists()
        });
    }
    let error = follower.refused("node ls");
    assert!(error.contains("run this on a manager"), "{error}");
    assert_eq!(role(first), "worker");
    assert_eq!(role(leader), "manager");

    let volumes = leader.ok("volume ls -q");
    let volumes: Vec<&str> = volumes.lines().collect();
    let mut lost = written.clone();
    lost.retain(|volume| !volumes.contains(&volume.as_str()));
    assert!(
        lost.is_empty(),
        "{lost:?} of {} acknowledged writes are lost",
        written.len()
    );

    // A demoted node can be restarted and promoted again.
    follower.kill();
    follower.ok("start");
    wait_until("all nodes are ready", || {
        ["node1", "node2", "node3"]
            .iter()
            .all(|hostname| leader.sees(hostname, "ready"))
    });
    leader.ok(&format!("node promote {follower_name}"));
    wait_until("the cluster has two managers", || {
        let mut statuses = manager_statuses(leader);
        statuses.retain(|status| !status.is_empty());
        statuses.len() == 2
    });
}

#[test]
fn a_leader_that_is_demoted_transfers_its_leadership_first() {
    let cluster = Cluster::with_managers(3);
    let (first, second) = (&cluster.nodes[0], &cluster.nodes[1]);
    first.ok("service create --name hasher --constraint node.hostname==node1 hasher");
    let task = task_id(first, "hasher");

    let writer = Writer::start(second, "demotion");
    first.ok("node demote self");
    writer.stop();
    let leader = wait_for("another manager leads", || cluster.leader(1));
    assert_ne!(leader, 0);
    assert_eq!(manager_statuses(second)[0], "");
    assert_eq!(
        task_id(second, "hasher"),
        task,
        "a demotion restarts no task"
    );

    first.kill();
    first.ok("start");
    wait_until("the node is back", || second.sees("node1", "ready"));
    assert_eq!(role(first), "worker");
}

#[test]
fn a_manager_that_is_demoted_and_promoted_at_once_votes_again() {
    let cluster = Cluster::with_managers(3);
    let [first, second, _] = &cluster.nodes[..] else {
        panic!("the cluster has three nodes")
    };
    for _ in 0..5 {
        first.ok("node demote node3");
        first.ok("node promote node3");
        wait_for_three_managers(first);
    }

    second.kill();
    first.ok("volume create with-the-vote-of-node3");
}

#[test]
fn a_demoted_manager_can_leave_at_once() {
    let cluster = Cluster::with_managers(3);
    let (first, third) = (&cluster.nodes[0], &cluster.nodes[2]);
    first.ok("node demote node3");
    third.ok("leave");
    wait_until("the node is down", || first.sees("node3", "down"));
    first.ok("node rm node3");
}
