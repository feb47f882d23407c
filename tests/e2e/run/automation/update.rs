//! `--update-max-error-rate` and `--update-max-latency`.
use super::events;
use crate::support::{Cluster, wait_until};
use crate::watch::why::says;
use crate::watch::{Clients, create};

#[test]
fn a_version_that_starts_well_and_answers_badly_replaces_no_task() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("network create back");
    create(node, "api", "--network back", "http3");
    let limits = "--update-max-error-rate 1% --update-max-latency 2s";
    create(
        node,
        "web",
        &format!("--network back -p 8000:80 --replicas 3 {limits}"),
        "http3",
    );
    let _clients = Clients::start(6, node, 8000, "/get?url=http://api/");
    let tasks = node.running("web");

    let error = node.refused("service update -q --update-parallelism 0 --network-rm back web");
    assert!(
        error.contains("requests to new tasks failed (100 %), and 0 of"),
        "{error}"
    );
    wait_until("only the old tasks run", || node.running("web") == tasks);
    says(node, "web", &["It was rolled back", "the limit is 1 %"]);

    node.ok("service update -q --env-add VERSION=2 web");
    assert_eq!(events(node, "web", "update_approved").len(), 1);
    assert!(node.running("web").iter().all(|task| !tasks.contains(task)));
}

#[test]
fn a_version_that_is_slower_is_rolled_back() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(
        node,
        "web",
        "-p 8000:80 --update-max-latency 300ms",
        "http3",
    );
    let _clients = Clients::start(30, node, 8000, "/slow?ms=100");

    let error = node.refused("service update -q --concurrency 1 --update-monitor 20s web");
    assert!(
        error.contains("new tasks need up to") && error.contains("the limit is 300 ms"),
        "{error}"
    );
    assert_eq!(node.rows("service ps web").len(), 2);
}
