//! A cluster that is older than the previous release is stopped as a whole, and started with the new binary.
use std::path::Path;

use super::{PORT, V0_2, V0_3, V0_4, old_cluster, old_node, old_program};
use crate::connect::routes::site::assert_contains;
use crate::support::namespace::isolated;
use crate::support::programs::minicloud;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

const CALLER_PORT: u16 = 8081;

#[test]
#[ignore = "needs version 0.2.0; cargo xtask test --part upgrade builds it and runs this"]
fn of_version_0_2() {
    let Some(old) = old_program(V0_2) else { return };
    isolated(|| check_egress(&upgraded_cluster(&old, V0_2).nodes[0]));
}

#[test]
#[ignore = "needs version 0.3.0; cargo xtask test --part upgrade builds it and runs this"]
fn of_version_0_3() {
    let Some(old) = old_program(V0_3) else { return };
    let cluster = upgraded_cluster(&old, V0_3);

    let egress = &cluster.nodes[0].rows("service inspect web")[0]["spec"]["task"]["egress"];
    assert!(egress.to_string().contains("default"), "{egress}");
}

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --part upgrade builds it and runs this"]
fn of_version_0_4() {
    let Some(old) = old_program(V0_4) else { return };
    upgraded_cluster(&old, V0_4);
}

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --part upgrade builds it and runs this"]
fn an_upgrade_with_one_command_rolls_back_and_says_what_to_do() {
    let Some(old) = old_program(V0_4) else { return };
    let cluster = old_node(&old);
    let node = &cluster.nodes[0];

    let error = node.refused(&format!("upgrade {}", quote(minicloud())));
    assert_contains(
        &error,
        "is too old to be upgraded node by node; stop all nodes",
    );
    assert_contains(&node.ok("node ls --format '{{.EngineVersion}}'"), V0_4);
}

fn upgraded_cluster(old: &Path, version: &str) -> Cluster {
    let mut cluster = old_cluster(old);
    let (secret, image) = (cluster.folder().join("secret"), quote(guest("test_http2")));
    std::fs::write(&secret, "hunter2").unwrap();
    let first = &cluster.nodes[0];
    first.ok(&format!("secret create password {}", quote(&secret)));
    first.ok(&format!(
        "service create --name web --replicas 4 -p {PORT}:80 --secret password {image}"
    ));
    if version == V0_2 {
        first.ok(&format!(
            "service create --name caller --network egress -p {CALLER_PORT}:80 {image}"
        ));
    }
    for node in &cluster.nodes {
        node.ok("stop");
    }

    // The last manager and the worker have been forgotten.
    for node in &mut cluster.nodes[..2] {
        node.program = minicloud().into();
    }
    std::thread::scope(|scope| {
        for node in &cluster.nodes[..2] {
            scope.spawn(|| node.ok("start"));
        }
    });
    let first = &cluster.nodes[0];
    wait_until("the forgotten manager is named", || {
        let error = first.refused("network create back");
        error.contains(&format!("manager node3 last ran minicloud {version}"))
    });

    cluster.nodes[2].program = minicloud().into();
    cluster.nodes[2].ok("start");
    let first = &cluster.nodes[0];
    wait_until("the cluster accepts changes", || {
        first.cli("network create back").status.success()
    });

    let worker = &mut cluster.nodes[3];
    worker.ok("start");
    worker.log_with("accepts no node older than minicloud 0.5");
    worker.ok("stop");
    worker.program = minicloud().into();
    worker.ok("start");

    let first = &cluster.nodes[0];
    wait_until("the worker is ready", || first.sees("node4", "ready"));
    first.ok("service update --force web");
    for node in &cluster.nodes {
        assert_eq!(
            wait_for("the service answers", || node.http(PORT, "/")).0,
            200
        );
    }
    cluster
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
