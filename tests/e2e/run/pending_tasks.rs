//! Services that have to wait for something. `service ps` says what it is, and others are not affected.
use crate::support::{Cluster, wait_until};

/// The label has 100 KB, and each task needs it three times.
#[test]
fn service_ps_says_why_a_task_cannot_be_assigned() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let long = "x".repeat(100_000);
    node.ok(&format!(
        "service create -d --name large --label a={long} --env A={{{{.Service.Labels.a}}}}{{{{.Service.Labels.a}}}}{{{{.Service.Labels.a}}}} redis"
    ));
    node.ok("service create --name small hasher");

    let reason = "the values of its placeholders have more than 262144 bytes";
    wait_until("'service ps' shows the reason", || {
        node.ok("service ps large").contains(reason)
    });
}

/// The tasks of the service use all addresses of its network, so none is left for the virtual IP that
/// it gets with the update.
#[test]
fn service_ps_says_why_a_service_gets_no_new_tasks() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create --subnet 10.99.0.0/29 small");
    node.ok("service create --name full --network small --endpoint-mode dnsrr --replicas 5 redis");
    node.ok("service update -d --endpoint-mode vip full");

    let reason = "service full waits: a network of the service has no free address";
    wait_until("'service ps' shows the reason", || {
        let output = node.command("service ps full").output().unwrap();
        String::from_utf8_lossy(&output.stderr).contains(reason)
    });
}
