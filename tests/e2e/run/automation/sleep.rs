//! `--idle-timeout`.
use std::net::SocketAddr;
use std::time::Duration;

use minicloud_node::node::data_dir::TASK_TMP;

use crate::connect::routes::site::Site;
use crate::run::copies::ask;
use crate::support::{Cluster, Node, http, wait_for, wait_until};
use crate::watch::create;
use crate::watch::why::says;

#[track_caller]
fn wait_until_asleep(node: &Node, service: &str) {
    wait_until(&format!("{service} sleeps"), || {
        let tasks = node.running(service);
        !tasks.is_empty() && tasks.iter().all(|task| task["is_sleeping"] == true)
    });
}

/// The guest counts its requests, so this is 1 for a new instance.
fn count(answer: &str) -> u32 {
    answer.trim().rsplit(' ').next().unwrap().parse().unwrap()
}

#[test]
fn a_route_a_port_and_another_task_wake_a_task_but_health_checks_do_not() {
    let Some(site) = Site::start(2) else {
        return;
    };
    let node = &site.cluster.nodes[0];
    node.ok("network create back");
    let flags = "--network back --idle-timeout 300ms --constraint node.role==worker";
    create(
        node,
        "api",
        &format!("{flags} --route api.test -p 8001:80"),
        "http3",
    );
    create(
        node,
        "checked",
        &format!("{flags} -p 8002:80 --health-http / --health-interval 100ms"),
        "http2",
    );
    create(node, "web", "--network back -p 8000:80", "http3");
    let (visitor, task) = (
        site.serving(&["api.test"]).remove(0),
        node.running("api")[0]["id"].clone(),
    );

    let ways: [&dyn Fn() -> String; 3] = [
        &|| visitor.get("api.test"),
        &|| node.http(8001, "/").unwrap().1,
        &|| node.http(8000, "/get?url=http://api/").unwrap().1,
    ];
    for request in ways {
        wait_until_asleep(node, "api");
        assert_eq!(count(&request()), 1);
    }
    assert_eq!(node.running("api")[0]["id"], task);

    assert_eq!(node.http(8002, "/slow?ms=1000").unwrap().0, 200);
    wait_until_asleep(node, "checked");
    assert!(node.ok("service ps checked").contains("Sleeping"));
    says(
        node,
        "checked",
        &["checked runs 1 of 1 task.", "1 task sleeps"],
    );
    assert_eq!(node.running("checked")[0]["is_sleeping"], true);

    node.ok("service update -q --idle-timeout 0 checked");
    node.ok("service rm api");
    assert!(
        !node
            .ok("service inspect --pretty checked")
            .contains("IdleTimeout")
    );
}

#[test]
fn no_request_fails_at_the_moment_of_falling_asleep_and_without_a_manager() {
    let cluster = Cluster::with_workers(1);
    let [manager, worker] = &cluster.nodes[..] else {
        unreachable!()
    };
    for (name, port) in [("http2", 8002), ("http3", 8003)] {
        create(
            manager,
            name,
            &format!("--idle-timeout 100ms --constraint node.role==worker -p {port}:80"),
            name,
        );
        wait_for("an answer", || worker.http(port, "/"));
    }
    manager.kill();

    let new_instances = |port| {
        let answers = (0..60).map(|round| {
            std::thread::sleep(Duration::from_micros(98_000 + round * 200));
            let (status, body) = http(SocketAddr::new(worker.ip, port), "/").unwrap();
            assert_eq!(status, 200);
            body
        });
        answers.filter(|body| body.ends_with("request 1\n")).count()
    };
    std::thread::scope(|scope| {
        scope.spawn(|| new_instances(8002));
        assert!(new_instances(8003) > 1);
    });
}

#[test]
fn a_database_sleeps_with_its_copies_and_keeps_its_commits() {
    let cluster = Cluster::with_managers(3);
    let node = &cluster.nodes[0];
    node.ok("network create back");
    node.ok("service create -q --name db --network back --idle-timeout 200ms --constraint node.hostname!=node1 \
             --mount source=db,target=/data,copies=2 sqlite");
    node.ok("sql db 'CREATE TABLE t (a)'");
    wait_until("the volume has its copies", || {
        node.json("volume inspect db").unwrap()[0]["copies_in_sync"] == 2
    });

    for _ in 0..3 {
        wait_until_asleep(node, "db");
        node.ok("sql db 'INSERT INTO t VALUES (1)'");
    }
    wait_until_asleep(node, "db");
    assert_eq!(node.rows("service ps db").len(), 1);

    let place = node.running("db")[0]["node"].clone();
    cluster.nodes[if place == "node2" { 1 } else { 2 }].kill();
    wait_until("the task has moved", || {
        node.running("db").iter().any(|task| task["node"] != place)
    });
    assert!(node.ok("sql db 'SELECT count(*) FROM t'").ends_with("3\n"));
}

#[test]
fn temporary_files_stay_until_the_task_ends() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(node, "files", "--idle-timeout 200ms -p 7000:7000", "files");
    ask(node, "put /tmp/note still here");

    wait_until_asleep(node, "files");
    assert!(ask(node, "get /tmp/note").ends_with("still here"));

    wait_until_asleep(node, "files");
    let folders = || node.data_dir.join(TASK_TMP).read_dir().unwrap().count();
    assert_eq!(folders(), 1);
    node.ok("service rm files");
    wait_until("the files are removed", || folders() == 0);
}
