//! `--instances` on a real node. `host/engine/tests/engine/instances.rs` tests the pool itself.
use std::time::Duration;

use crate::support::{Cluster, Node, guest, quote, wait_at_most, wait_for, wait_until};

fn instances(node: &Node) -> Option<u64> {
    node.rows("stats --no-stream web").first()?["instances"].as_u64()
}

#[test]
fn a_pool_grows_with_its_queue_and_shrinks_again() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let component = quote(guest("test_http3"));
    node.ok(&format!(
        "service create --name web -p 8000:80 --instances 3 {component}"
    ));
    wait_for("the port answers", || node.http(8000, "/"));

    std::thread::scope(|scope| {
        for _ in 0..5 {
            scope.spawn(|| assert_eq!(node.http(8000, "/block?ms=500").unwrap().0, 200));
        }
    });
    wait_until("the pool has grown", || instances(node) == Some(3));
    wait_at_most(Duration::from_secs(90), "the pool has shrunk", || {
        (instances(node) == Some(1)).then_some(())
    });
    assert_eq!(node.http(8000, "/").unwrap().0, 200);

    let error = node.refused("service update --instances 0 web");
    assert!(error.contains("use auto, or 1 to 256"), "{error}");
}

#[test]
fn the_database_keeps_a_single_instance() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create back");
    node.ok("service create --name db --network back --instances auto --mount source=data,target=/data sqlite");

    wait_until("the log explains it", || {
        let log = node.cli("service logs db");
        String::from_utf8_lossy(&[log.stdout, log.stderr].concat()).contains("ignores --instances")
    });
}
