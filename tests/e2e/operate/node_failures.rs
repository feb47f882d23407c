//! Nodes that die while they are in use. The cluster keeps every change that it has acknowledged,
//! and its services keep running.
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;

use crate::support::requests::Requests;
use crate::support::{Cluster, Node, wait_for, wait_until};

#[test]
fn the_tasks_of_a_dead_worker_run_elsewhere_and_answer_every_request() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    manager.ok("service create --name hasher --replicas 3 -p 8002:80 hasher");
    let load = Requests::start(SocketAddr::new(manager.ip, 8002));
    wait_until("20 requests are answered", || load.answered() >= 20);

    let runs_without_node3 = || {
        let tasks = manager.running("hasher");
        tasks.len() == 3 && tasks.iter().all(|task| task["node"] != "node3")
    };
    cluster.nodes[2].kill();
    wait_until(
        "the task of the dead node runs elsewhere",
        runs_without_node3,
    );

    // A request that was sent before the node died may fail when its connection times out. Only
    // requests that are sent after the next answer count.
    let answered = load.answered();
    wait_until("a request is answered", || load.answered() > answered);
    load.reset_failures();
    let answered = load.answered();
    wait_until("50 more requests are answered", || {
        load.answered() >= answered + 50
    });
    assert_eq!(load.failed(), 0);

    cluster.nodes[2].ok("start");
    wait_until("the node is back", || manager.sees("node3", "ready"));
    wait_until("the old task on it has stopped", || {
        manager
            .rows("node ps node3")
            .iter()
            .all(|task| task["current_state"] != "running")
    });
    assert!(
        runs_without_node3(),
        "no task moves to the node that returned"
    );
    let (_, body) = wait_for("its published port answers", || {
        cluster.nodes[2].http(8002, "/")
    });
    assert!(body.starts_with("HASHER"), "{body}");
}

#[test]
fn a_task_whose_nodes_keep_dying_is_reported_and_not_moved() {
    let cluster = Cluster::with_workers(4);
    let manager = &cluster.nodes[0];
    manager.ok("service create --name suspect --constraint node.role==worker hasher");

    let mut dead = Vec::new();
    for _ in 0..3 {
        let hostname = wait_for("the task runs on a live node", || {
            let tasks = manager.running("suspect");
            let hostname = tasks.first()?["node"].as_str()?.to_owned();
            (!dead.contains(&hostname)).then_some(hostname)
        });
        let number: usize = hostname.trim_start_matches("node").parse().unwrap();
        cluster.nodes[number - 1].kill();
        wait_until("the node is down", || manager.sees(&hostname, "down"));
        dead.push(hostname);
    }

    let tasks = manager.ok("service ps --no-trunc suspect");
    assert!(tasks.contains("not moved, because 3 nodes"), "{tasks}");

    manager.ok("service update --force suspect");
    let hostname = manager.running("suspect")[0]["node"].clone();
    assert!(!dead.iter().any(|dead| hostname == **dead), "{hostname}");
}

#[test]
fn a_service_with_its_volume_and_network_can_be_removed_while_their_node_is_down() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok("network create back");
    manager.ok(
        "service create --name db --network back --constraint node.hostname==node2 \
         --mount type=volume,source=data,target=/data redis",
    );
    worker.kill();
    wait_until("the node is down", || manager.sees("node2", "down"));

    manager.ok("service rm db");
    manager.ok("volume rm --purge data");
    manager.ok("network rm back");
    manager.ok("service create --name db --mount type=volume,source=data,target=/data redis");
    assert_eq!(manager.running("db")[0]["node"], "node1");

    // The node still has the old task and its data.
    assert_eq!(volumes_on_disk(worker), 1);
    worker.ok("start");
    wait_until("the node is back", || manager.sees("node2", "ready"));
    wait_until("the old data is deleted", || volumes_on_disk(worker) == 0);
    assert_eq!(manager.rows("node ps node2"), [Value::Null; 0]);
    assert_eq!(manager.running("db")[0]["node"], "node1");
}

#[test]
fn one_manager_continues_the_cluster_if_the_others_are_lost() {
    let mut cluster = Cluster::with_managers(3);
    cluster.join("worker");
    let [first, second, third, worker] = &cluster.nodes[..] else {
        panic!("the cluster has four nodes");
    };
    first.ok("service create --name rng --constraint node.role==worker -p 8001:80 rng");
    first.ok("volume create kept");
    let task = first.running("rng")[0]["id"].clone();

    first.kill();
    second.kill();
    let error = third.refused("recover --force-new-cluster");
    assert!(error.contains("stop it first"), "{error}");
    third.kill();
    let error = worker.refused("recover --force-new-cluster");
    assert!(error.contains("the node is running"), "{error}");

    third.ok("recover --force-new-cluster");
    third.ok("start");

    // Only the worker can run another task, so this succeeds when it follows the new cluster.
    third.ok("service scale rng=2");
    let tasks = third.running("rng");
    let still_runs = tasks.iter().any(|running| running["id"] == task);
    assert!(still_runs, "the worker keeps its task");
    assert!(worker.http(8001, "/").is_some());

    // The old managers return with their old data. They are a majority, so they continue the old
    // cluster. The recovered manager is down, so the worker asks them for the leader too.
    third.kill();
    std::thread::scope(|scope| {
        for old in [first, second] {
            scope.spawn(move || old.ok("start"));
        }
    });
    first.ok("volume create old");
    wait_until("the other nodes do not follow the old managers", || {
        first.sees("node3", "down") && first.sees("node4", "down")
    });

    // Neither cluster changes the other.
    third.ok("start");
    third.ok("volume create new");
    third.ok("service scale rng=3");
    assert!(third.sees("node1", "down") && third.sees("node2", "down"));
    assert_eq!(third.ok("volume ls -q"), "kept\nnew\n");
    assert_eq!(first.ok("volume ls -q"), "kept\nold\n");
}

/// The number of volumes whose data is in the data directory of a node.
fn volumes_on_disk(node: &Node) -> usize {
    let folder = node.data_dir.join("volumes");
    std::fs::read_dir(folder).map_or(0, Iterator::count)
}

#[test]
fn acknowledged_writes_survive_the_death_of_each_leader() {
    let cluster = Cluster::with_managers(3);
    let acknowledged = Mutex::new(BTreeSet::new());
    let stop = AtomicBool::new(false);

    std::thread::scope(|scope| {
        for (number, node) in cluster.nodes.iter().enumerate() {
            let (acknowledged, stop) = (&acknowledged, &stop);
            scope.spawn(move || create_volumes(number, node, acknowledged, stop));
        }

        let wait_for_writes = |count: usize| {
            let before = acknowledged.lock().unwrap().len();
            wait_until("writes are acknowledged", || {
                acknowledged.lock().unwrap().len() >= before + count
            });
        };
        for _ in 0..2 {
            wait_for_writes(20);
            let leader = wait_for("the cluster has a leader", || {
                (0..3).find_map(|witness| cluster.leader(witness))
            });
            cluster.nodes[leader].kill();
            wait_for_writes(20);
            cluster.nodes[leader].ok("start");
        }
        stop.store(true, Ordering::Relaxed);
    });

    let acknowledged = acknowledged.into_inner().unwrap();
    for node in &cluster.nodes {
        let volumes = wait_for("every manager answers", || node.json("volume ls"));
        let names: BTreeSet<String> = volumes
            .as_array()
            .unwrap()
            .iter()
            .map(|volume| volume["name"].as_str().unwrap().to_owned())
            .collect();
        let lost: Vec<&String> = acknowledged.difference(&names).collect();
        assert!(
            lost.is_empty(),
            "{} lost acknowledged writes: {lost:?}",
            node.ip
        );
    }

    wait_until("all three nodes are ready and reachable", || {
        let Some(Value::Array(nodes)) = cluster.nodes[0].json("node ls") else {
            return false;
        };
        nodes.len() == 3
            && nodes
                .iter()
                .all(|node| node["status"] == "ready" && node["manager_status"] != "unreachable")
    });
}

/// Creates volumes through this node until `stop` is set. Adds the names of those that the node
/// acknowledges to `acknowledged`.
fn create_volumes(
    number: usize,
    node: &Node,
    acknowledged: &Mutex<BTreeSet<String>>,
    stop: &AtomicBool,
) {
    let mut count = 0;
    while !stop.load(Ordering::Relaxed) {
        let name = format!("v{number}-{count}");
        if node.cli(&format!("volume create {name}")).status.success() {
            acknowledged.lock().unwrap().insert(name);
        }
        count += 1;
    }
}

#[test]
fn tasks_run_again_after_all_nodes_are_restarted() {
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    manager.ok("service create --name rng --replicas 4 -p 8001:80 rng");
    assert_eq!(manager.running("rng").len(), 4);
    let wait_for_service = || {
        wait_until("all tasks run again", || manager.running("rng").len() == 4);
        for node in &cluster.nodes {
            let (_, body) = wait_for("the port answers", || node.http(8001, "/"));
            assert!(body.starts_with("RNG"), "{body}");
        }
    };

    for node in &cluster.nodes {
        node.kill();
    }
    for node in &cluster.nodes {
        node.ok("start");
    }
    wait_for_service();

    // The tasks also run again after a graceful stop.
    manager.ok("stop");
    manager.ok("start");
    wait_for_service();
}
