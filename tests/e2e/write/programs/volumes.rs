//! Volumes that several tasks share.
use super::{cluster, sh, with_image};
use crate::connect::routes::site::assert_contains;
use crate::run::copies::wait_for_copies;
use crate::support::{Cluster, quote, wait_until};

#[test]
fn tasks_share_a_volume_and_keep_each_others_locks() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let flags = "--share-volumes --mount source=data,target=/data";
    let hold = quote("touch /data/db; mkdir /data/db.lock; serve 1");
    node.ok(&format!(
        "service create --name holder {flags} app sh -c {hold}"
    ));

    node.ok(&format!(
        "service create --name others --replicas 2 {flags} app"
    ));
    node.ok("service update --force others");
    node.ok("service rm others");
    assert_eq!(sh(node, flags, "ls /data"), "db\ndb.lock");

    node.ok("service create --name alone --detach --mount source=data,target=/data app");
    wait_until("the reason", || {
        node.ok("service ps --no-trunc alone")
            .contains("in use by task")
    });
    node.ok("service rm alone holder");
    wait_until("the lock to end with its task", || {
        sh(node, flags, "ls /data") == "db"
    });

    assert_contains(
        &node.refused(&format!("service create {flags} redis")),
        "cannot share its volumes",
    );
}

#[test]
fn services_that_share_a_volume_fail_over_together() {
    let cluster = with_image(Cluster::with_workers(2));
    let manager = &cluster.nodes[0];
    let flags =
        "--share-volumes --constraint node.role==worker --mount source=data,target=/data,copies=2";
    manager.ok(&format!(
        "service create --name web --replicas 2 -p 8000:80 {flags} app"
    ));
    manager.ok(&format!("service create --name worker {flags} app"));
    let nodes = || {
        let tasks = [manager.running("web"), manager.running("worker")].concat();
        Vec::from_iter(tasks.iter().map(|task| task["node"].to_string()))
    };

    sh(manager, flags, "echo kept > /data/note");
    manager.ok("volume verify data");
    let leader = wait_for_copies(manager, 2);
    let name = |index: usize| format!("\"node{}\"", index + 1);
    assert_eq!(nodes(), vec![name(leader); 3]);

    cluster.nodes[leader].kill();
    wait_until("all tasks run on the other worker", || {
        nodes() == vec![name(3 - leader); 3]
    });
    wait_until("the note is served", || {
        manager.http(8000, "/data/note") == Some((200, "kept\n".to_owned()))
    });
}

#[test]
fn a_task_with_a_volume_stops_first_unless_the_user_asks_for_the_other_order() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let order = || node.ok("service inspect --format '{{.Spec.UpdateConfig.Order}}' web");
    node.ok("service create --name web -p 8000:3000 --mount source=data,target=/data app");
    let error = node.refused("service update --update-order start-first web");
    assert!(error.contains("start-first is impossible"), "{error}");

    // The old task does not share the volume, so the new one cannot start beside it.
    node.ok("service update --share-volumes --update-order start-first web");
    assert_eq!(order().trim(), "start-first");

    let old = node.running("web")[0]["id"].clone();
    node.refused("service update --args 'fail 1' web");
    assert_eq!(
        node.running("web")[0]["id"],
        old,
        "the old task has stopped"
    );
    assert_eq!(node.http(8000, "/app/page").unwrap().0, 200);

    node.ok("service rm web");
    node.ok("service create --name web --share-volumes --mount source=data,target=/data app");
    assert_eq!(order().trim(), "stop-first");
}
