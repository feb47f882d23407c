//! An upgrade from the previous release, one node after the other, as the book describes it.
use std::net::SocketAddr;
use std::path::Path;

use crate::support::programs::skip;
use crate::support::requests::Requests;
use crate::support::{Cluster, DNS_PORT, Node, guest, quote, wait_for, wait_until};

const CURRENT: &str = env!("CARGO_BIN_EXE_minicloud");
const PORT: u16 = 8080;
const CALLER_PORT: u16 = 8081;

/// Returns the program of version 0.2.0, which `cargo xtask test --full` builds in the target
/// directory. Returns `None` if it was not built.
fn old_program() -> Option<std::path::PathBuf> {
    let target = Path::new(CURRENT).ancestors().nth(2)?;
    let program = target.join("v0.2.0/minicloud");
    program.exists().then_some(program)
}

/// Three managers and a worker of the previous release.
fn old_cluster(program: &Path) -> Cluster {
    let mut cluster = Cluster::empty();
    for number in 1..=4 {
        cluster.add_node();
        cluster.nodes[number - 1].program = program.to_owned();
    }

    let [first, others @ ..] = &cluster.nodes[..] else {
        panic!("the cluster has nodes");
    };
    let addresses = |node: &Node| {
        let ip = node.ip;
        format!("--listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}")
    };
    first.ok(&format!("init --hostname node1 {}", addresses(first)));
    for (node, number) in others.iter().zip(2..) {
        let role = if number == 4 { "worker" } else { "manager" };
        let token = first.ok(&format!("join-token -q {role}"));
        node.ok(&format!(
            "join --hostname node{number} {} --token {} {}:2377",
            addresses(node),
            token.trim(),
            first.ip
        ));
    }
    cluster
}

#[test]
#[ignore = "needs version 0.2.0; cargo xtask test --full builds it and runs this"]
fn a_cluster_of_version_0_2_is_upgraded_without_a_failed_request() {
    let Some(old) = old_program() else {
        skip("version 0.2.0 was not built; 'cargo xtask test --full' builds it");
        return;
    };
    let mut cluster = old_cluster(&old);
    let secret = cluster.folder().join("secret");
    std::fs::write(&secret, "hunter2").unwrap();
    let first = &cluster.nodes[0];
    first.ok(&format!("secret create password {}", quote(&secret)));
    first.ok(&format!(
        "service create --name web --replicas 4 -p {PORT}:80 --secret password {}",
        quote(guest("test_http2"))
    ));
    first.ok(&format!(
        "service create --name caller --network egress -p {CALLER_PORT}:80 {}",
        quote(guest("test_http2"))
    ));

    let mut requests: Vec<Requests> = Vec::new();
    for node in &cluster.nodes {
        requests.push(Requests::start(SocketAddr::new(node.ip, PORT)));
    }

    // First the worker, then the managers, and the leader last.
    let mut order = vec![3, 0, 1, 2];
    let leader = cluster.leader(0).expect("the cluster has a leader");
    order.retain(|index| *index != leader);
    order.push(leader);
    for index in order {
        upgrade(&mut cluster, &mut requests, index);
    }

    wait_until("the leader raises the version of the cluster", || {
        cluster.nodes.iter().any(|node| {
            let log = std::fs::read_to_string(node.data_dir.join("minicloud.log"));
            log.is_ok_and(|log| log.contains("raising the version of the cluster"))
        })
    });
    let first = &cluster.nodes[0];
    first.ok("service update --force web");
    for (index, requests) in requests.iter().enumerate() {
        let answered = requests.answered();
        wait_until("requests are answered", || {
            requests.answered() > answered + 20
        });
        assert_eq!(requests.failed(), 0, "through node{}", index + 1);
    }
    check_egress(first);
}

/// The network `egress` disappears, and only new services can connect to the outside.
fn check_egress(node: &Node) {
    wait_until("the network is removed", || {
        !node.ok("network ls").contains("egress")
    });
    node.ok("service update --force caller");

    for port in [PORT, CALLER_PORT] {
        let (_, body) = wait_for("the service answers", || {
            node.http(port, "/get?url=http://203.0.113.10/")
        });
        assert!(body.contains("HttpRequestDenied"), "{body}");
    }

    node.ok(&format!(
        "service create --name new {}",
        quote(guest("test_http2"))
    ));
    for (command, rule) in [
        ("service inspect --pretty caller", "none"),
        ("service inspect --pretty new", "default"),
        ("info", "public"),
    ] {
        let text = node.ok(command).to_lowercase();
        let is_shown = |line: &str| line.contains("egress") && line.ends_with(rule);
        assert!(text.lines().any(is_shown), "{text}");
    }
}

/// Upgrades a node. The test sends no requests to this node while it is stopped.
fn upgrade(cluster: &mut Cluster, requests: &mut [Requests], index: usize) {
    let hostname = format!("node{}", index + 1);
    let other = if index == 0 { 1 } else { 0 };
    let is_empty = |cluster: &Cluster| {
        let tasks = cluster.nodes[other].rows(&format!("node ps {hostname}"));
        tasks.iter().all(|task| task["current_state"] != "running")
    };

    cluster.nodes[other].ok(&format!("node update --availability drain {hostname}"));
    wait_until("the node has no tasks", || is_empty(cluster));
    assert_eq!(requests[index].failed(), 0, "through {hostname}");
    requests[index].stop();

    cluster.nodes[index].program = CURRENT.into();
    let warning = String::from_utf8(cluster.nodes[index].cli("info").stderr).unwrap();
    assert!(warning.contains("still runs version 0.2.0"), "{warning}");

    cluster.nodes[index].ok("stop");
    cluster.nodes[index].ok("start");
    wait_until("the node is ready", || {
        cluster.nodes[other].sees(&hostname, "ready")
    });
    cluster.nodes[other].ok(&format!("node update --availability active {hostname}"));

    let address = SocketAddr::new(cluster.nodes[index].ip, PORT);
    wait_until("the node serves the port again", || {
        cluster.nodes[index].http(PORT, "/").is_some()
    });
    requests[index] = Requests::start(address);
}
