//! Tasks that open many connections to another node, and fill them.
use super::{Target, peak_memory_kib};
use crate::support::{Cluster, guest, quote, wait_for};

const ON_FIRST_NODE: &str = "--network back --constraint node.hostname==node1";
const ON_SECOND_NODE: &str = "--network back --constraint node.hostname==node2";

/// More than one link between two nodes can carry.
const CONNECTIONS: usize = 4_500;
/// The most that the attack may add to the memory of a node. Without limits, it adds several GiB.
const GROWTH_KIB_MAX: u64 = 400 << 10;

#[test]
#[ignore = "keeps two cores busy; cargo xtask test --full runs it"]
fn unread_connections_fill_neither_the_memory_nor_the_links_of_a_node() {
    let target = Target::in_cluster(Cluster::with_workers(1));
    let (node, nodes) = (target.node(), &target.cluster.nodes);
    node.ok("network create --attachable back");
    let before_kib: Vec<u64> = nodes.iter().map(peak_memory_kib).collect();

    target.attack_with(
        "sink",
        &format!("{ON_SECOND_NODE} --limit-memory 128m"),
        "sink",
    );
    let flags = format!("{ON_FIRST_NODE} --limit-memory 128m");
    let log = target.attack_with("flood", &flags, &format!("flood sink {CONNECTIONS}"));
    assert!(log.contains(&format!("flooded {CONNECTIONS} ")), "{log}");

    // The second node needs an image and a secret from the first, and gets one more connection.
    let secret = target.cluster.folder().join("secret");
    std::fs::write(&secret, "x").unwrap();
    node.ok(&format!("secret create password {}", quote(secret)));
    node.ok(&format!(
        "service create --name web -p 8003:80 --secret password {ON_SECOND_NODE} {}",
        quote(guest("test_http3"))
    ));
    wait_for("the new service answers", || node.http(8003, "/"));

    for (node, before_kib) in nodes.iter().zip(before_kib) {
        let growth_kib = peak_memory_kib(node) - before_kib;
        assert!(growth_kib < GROWTH_KIB_MAX, "{}: {growth_kib} KiB", node.ip);
    }
    assert_eq!(node.running("sink").len(), 1);
    target.assert_unharmed();
}
