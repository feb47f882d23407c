//! Upgrades from earlier releases, as the manual describes them.
mod clients;
mod images;
mod languages;
mod newer_command;
mod older_clusters;
mod owners;
mod stored;
mod volumes;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::support::programs::{in_target, minicloud, skip};
use crate::support::requests::Requests;
use crate::support::{Cluster, DNS_PORT, Node, guest, quote, wait_until};

const PORT: u16 = 8080;

const V0_2: &str = "0.2.0";
const V0_3: &str = "0.3.0";
const V0_4: &str = "0.4.0";
const V0_5: &str = "0.5.0";
/// The releases from which a cluster cannot be upgraded node by node.
const TOO_OLD: [&str; 3] = [V0_2, V0_3, V0_4];

/// Returns the program of a release, which `cargo xtask old-versions` builds in the target
/// directory. Returns `None`, and reports the test as skipped, if it was not built.
fn old_program(version: &str) -> Option<PathBuf> {
    let program = in_target(&format!("v{version}/minicloud"));
    if !program.exists() {
        skip(&format!(
            "version {version} was not built; run 'cargo xtask old-versions'"
        ));
        return None;
    }
    Some(program)
}

/// A cluster of one node of an earlier release.
fn old_node(program: &Path) -> Cluster {
    let mut cluster = Cluster::empty();
    let ip = cluster.add_node().ip;
    cluster.nodes[0].program = program.to_owned();
    cluster.nodes[0].ok(&format!(
        "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}"
    ));
    cluster
}

/// Three managers and a worker of an earlier release.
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
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn a_cluster_of_version_0_5_is_upgraded_without_a_failed_request() {
    let Some(old) = old_program(V0_5) else { return };
    let mut cluster = old_cluster(&old);
    let secret = cluster.folder().join("secret");
    std::fs::write(&secret, "hunter2").unwrap();
    let first = &cluster.nodes[0];
    first.ok(&format!("secret create password {}", quote(&secret)));
    first.ok(&format!(
        "service create --name web --replicas 4 -p {PORT}:80 --secret password {}",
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
            log.is_ok_and(|log| {
                let is_raise = |line: &str| {
                    line.contains("raising the version") && line.contains("version=0.6")
                };
                log.lines().any(is_raise)
            })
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

    cluster.nodes[index].program = minicloud().into();
    let warning = String::from_utf8(cluster.nodes[index].cli("info").stderr).unwrap();
    assert!(
        warning.contains(&format!("still runs version {V0_5}")),
        "{warning}"
    );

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
