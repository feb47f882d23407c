//! `wasi:keyvalue` from the command line and from compose files, with real Redis servers.
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

const PORT: u16 = 8002;

fn ask(node: &Node, path: &str) -> String {
    wait_for("the port answers", || node.http(PORT, path)).1
}

#[test]
fn buckets_on_a_service_of_the_cluster_are_added_and_removed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test_keyvalue"));
    node.ok("network create back");
    node.ok("service create --name redis --network back redis");
    node.ok(&format!(
        "service create --name web --network back -p {PORT}:80 --keyvalue default=redis://redis {image}"
    ));
    assert_eq!(ask(node, "/count"), "1");
    ask(node, "/log");
    wait_until("the message is in the log", || {
        node.ok("service logs web").contains("INFO plain")
    });

    node.ok("service update --keyvalue-rm default --keyvalue a=redis://redis web");
    assert_eq!(ask(node, "/count"), "Error::NoSuchStore");
    assert_eq!(ask(node, "/count/a"), "2");
    for command in ["service inspect web", "service inspect --format json web"] {
        assert!(node.ok(command).contains("a=redis://redis:6379"));
    }

    for (bucket, expected) in [
        ("a=redis://:sesame@redis", "store the password in a secret"),
        ("a=redis://redis,password-secret=x", "no such secret: x"),
        (
            "a=redis://b --keyvalue a=redis://c",
            "two key-value buckets",
        ),
    ] {
        let error = node.refused(&format!("run --keyvalue {bucket} {image}"));
        assert!(
            error.contains(expected) && !error.contains("sesame"),
            "{error}"
        );
    }
}
