//! Membership, scheduling and the network on real nodes.
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use crate::support::programs::Background;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

#[test]
fn three_nodes_form_a_cluster_and_share_the_tasks() {
    let mut cluster = Cluster::with_managers(2);
    cluster.join("worker");
    let node = &cluster.nodes[0];

    let nodes = node.rows("node ls");
    let roles: Vec<&str> = nodes
        .iter()
        .map(|node| node["role"].as_str().unwrap())
        .collect();
    assert_eq!(roles, ["manager", "manager", "worker"]);

    node.ok("service create --name rng --replicas 3 -p 8001:80 rng");
    let hosts: BTreeSet<String> = node
        .running("rng")
        .iter()
        .map(|task| task["node"].to_string())
        .collect();
    assert_eq!(hosts.len(), 3, "{hosts:?}");

    for node in &cluster.nodes {
        let (_, body) = wait_for("the port answers on every node", || node.http(8001, "/"));
        assert!(body.starts_with("RNG running on rng-"), "{body}");
    }
}

#[test]
fn tasks_move_away_from_a_drained_node_and_from_a_dead_one() {
    let cluster = Cluster::with_workers(2);
    let node = &cluster.nodes[0];
    node.ok("service create --name hasher --replicas 3 hasher");
    let runs_without = |hostname: &str| {
        let tasks = node.running("hasher");
        tasks.len() == 3 && tasks.iter().all(|task| task["node"] != hostname)
    };

    node.ok("node update --availability drain node2");
    wait_until("no task runs on the drained node", || runs_without("node2"));

    node.ok("node update --availability active node2");
    cluster.nodes[2].kill();
    wait_until("the tasks of the dead node run elsewhere", || {
        runs_without("node3")
    });
    assert!(node.sees("node3", "down"));
}

#[test]
fn errors_say_what_to_do() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name one -p 8080:80 rng");

    for (command, expected) in [
        (
            "init --listen-addr 127.0.0.1:0",
            "a node is already running in",
        ),
        ("service create --network absent rng", "network create"),
        ("service create /no/such/file.wasm", "/no/such/file.wasm"),
        ("node demote node1", "last manager"),
        ("node rm node1", "node1"),
        ("service create --name two -p 8080:80 rng", "'one'"),
    ] {
        let refused = node.refused(command);
        assert!(refused.contains(expected), "{command}: {refused}");
    }
}

#[test]
fn a_node_that_waits_for_other_managers_says_so() {
    let cluster = Cluster::with_managers(2);
    let node = &cluster.nodes[0];
    for node in &cluster.nodes {
        node.kill();
    }

    let _start = Background::start(node.command("start"));
    wait_until("the process of the node runs", || node.is_running());
    for command in ["node ls", "start"] {
        let error = node.refused(command);
        assert!(
            error.contains("is still starting; try again later"),
            "{command}: {error}"
        );
    }
}

#[test]
fn a_component_file_is_copied_to_the_node_that_runs_it() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name web --constraint node.hostname==node2 -p 8080:80 {}",
        quote(guest("test_http3"))
    ));
    assert_eq!(node.running("web")[0]["node"], "node2");

    let (status, _) = wait_for("the service answers", || node.http(8080, "/"));
    assert_eq!(status, 200);
}

#[test]
fn a_volume_survives_a_restart_of_its_node() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(
        "service create --name redis --mount type=volume,source=data,target=/data \
         -p 6379:6379 redis --appendfsync always",
    );
    assert_eq!(redis(node, "SET coin 42\r\n"), "+OK\r\n");

    // A user may run `start` immediately, while the killed process still holds its files.
    node.kill_without_waiting();
    node.ok("start");
    wait_until("redis has the value again", || {
        redis(node, "GET coin\r\n") == "$2\r\n42\r\n"
    });
}

/// Sends one inline command to port 6379 of the node. Returns an empty string if it fails.
fn redis(node: &Node, command: &str) -> String {
    let mut answer = vec![0; 64];
    let read = TcpStream::connect((node.ip, 6379)).and_then(|mut stream| {
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        stream.write_all(command.as_bytes())?;

        let mut length = stream.read(&mut answer)?;
        // The length of a string may arrive before the string itself.
        if answer.starts_with(b"$") && length < 6 {
            length += stream.read(&mut answer[length..])?;
        }
        Ok(length)
    });
    String::from_utf8_lossy(&answer[..read.unwrap_or(0)]).into_owned()
}
