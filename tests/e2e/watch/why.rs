//! Staged situations, and what `minicloud why` says about each.
use std::net::TcpListener;
use std::time::{Duration, Instant};

use super::{Clients, create};
use crate::connect::routes::site::Site;
use crate::support::programs::{installed, output, run_command};
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, TIMEOUT, quote, wait_until};

const IDLE: &str = "cli2 sleep 3600000";

/// Waits until the answer contains these parts, in this order. Prints it for `--nocapture`.
#[track_caller]
pub(crate) fn says(node: &Node, name: &str, parts: &[&str]) {
    let began = Instant::now();
    loop {
        let answer = node.ok(&format!("why {name}"));
        let rest = parts
            .iter()
            .try_fold(answer.as_str(), |rest, part| Some(rest.split_once(part)?.1));
        if rest.is_some() {
            return eprintln!("$ minicloud why {name}\n{answer}");
        }
        assert!(
            began.elapsed() < TIMEOUT,
            "why {name} lacks {parts:?}:\n{answer}"
        );
        std::thread::sleep(Duration::from_millis(300));
    }
}

#[test]
fn tasks_that_do_not_run() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(node, "fine", "", IDLE);
    says(node, "", &["Nothing is wrong."]);
    says(node, "fine", &["fine runs 1 of 1 task."]);
    says(
        node,
        "fine.1",
        &["Task fine.1 has been running on node1 for"],
    );
    assert!(
        node.refused("why nothing")
            .contains("no such service, task, node, volume or route: nothing")
    );

    for (name, flags, program) in [
        ("picky", "--constraint node.labels.gpu==yes", IDLE),
        (
            "greedy",
            "--reserve-memory 9000g --limit-memory 9000g",
            IDLE,
        ),
        ("crowded", "--replicas 2 --replicas-max-per-node 1", IDLE),
        ("panics", "", "cli2 panic"),
        ("hungry", "--limit-memory 16m", "cli2 eat 64"),
        ("ends", "", "cli2 hello"),
        ("once", "--restart-condition none", "cli2 exit 1"),
        (
            "import",
            "--mode replicated-job --restart-max-attempts 1",
            "cli2 cat /missing",
        ),
        (
            "sick",
            "--health-http /status?code=500 --health-interval 100ms --health-retries 1",
            "http3",
        ),
        ("off", "--replicas 0", IDLE),
    ] {
        create(node, name, &format!("--detach {flags}"), program);
    }

    says(
        node,
        "picky",
        &["runs 0 of 1 task", "excluded by constraints", "--label-add"],
    );
    says(
        node,
        "picky.1",
        &["Task picky.1 waits: no suitable node", "--label-add"],
    );
    says(
        node,
        "greedy",
        &["short of memory", "--reserve-memory SIZE greedy"],
    );
    says(
        node,
        "crowded",
        &[
            "runs 1 of 2 tasks",
            "1 replica per node",
            "--replicas-max-per-node",
        ],
    );
    says(
        node,
        "panics",
        &[
            "panics keeps crashing",
            "requested by the test",
            "service logs panics",
        ],
    );
    says(
        node,
        "hungry",
        &["keeps crashing", "no memory after", "service logs hungry"],
    );
    says(
        node,
        "ends",
        &["ends keeps ending", "--mode replicated-job"],
    );
    says(
        node,
        "once",
        &[
            "runs 0 of 1 task",
            "failed on node1",
            "no further attempt",
            "--force once",
        ],
    );
    says(
        node,
        "import",
        &[
            "Job import has completed 0 tasks",
            "no further attempt",
            "No such file",
        ],
    );
    says(
        node,
        "sick",
        &["keeps crashing", "status 500", "its health check"],
    );
    says(node, "off", &["scaled to 0"]);

    node.ok("service update --detach --update-monitor 30s --args 'exit 1' fine");
    says(
        node,
        "fine",
        &["The rollout of fine has stopped", "service rollback fine"],
    );

    create(node, "stuck", "", IDLE);
    node.ok("service update --detach --update-order start-first --constraint-add node.labels.x==y stuck");
    says(
        node,
        "",
        &["Problem: stuck runs 1 of 1 task. Task stuck.1 waits"],
    );

    node.ok("node update --detach --availability drain node1");
    says(
        node,
        "node1",
        &["It is drained", "--availability active node1"],
    );
    says(
        node,
        "crowded",
        &["runs 1 of 2 tasks", "1 drained", "--availability active"],
    );
    says(node, "picky", &["1 drained", "--label-add"]);
}

#[test]
fn requests_that_are_slow_or_fail() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create back");
    create(node, "store", "--network back --concurrency 1", "http3");
    create(node, "api", "--network back", "http3");
    create(node, "web", "--network back -p 8000:80", "http3");

    let clients = Clients::start(
        6,
        node,
        8000,
        "/get?url=http://api/get?url=http://store/slow?ms=200",
    );
    says(
        node,
        "web",
        &[
            "web spends",
            "calls to api",
            "api spends",
            "calls to store",
            "store is the bottleneck",
            "1 request at a time",
            "service scale store=",
        ],
    );
    says(node, "", &["Warning: store is the bottleneck"]);
    assert_eq!(node.rows("why").len(), 1);

    node.ok("service update --concurrency 50 store");
    says(
        node,
        "web",
        &[
            "calls to api",
            "calls to store",
            "store is the cause: it spends the time itself",
            "service update --instances auto store",
            "tap store",
        ],
    );
    wait_until("no bottleneck is left", || {
        !node.ok("why").contains("bottleneck")
    });
    drop(clients);

    let clients = Clients::start(1, node, 8000, "/get?url=http://api/status?code=500");
    says(
        node,
        "web",
        &[
            "100 % of the calls from web to api fail",
            "100 % of the requests to api fail",
            "tap api",
        ],
    );
    drop(clients);

    let clients = Clients::start(1, node, 8000, "/get?url=http://api:81/");
    says(
        node,
        "api",
        &[
            "100 % of the requests for api get no answer",
            "a port on which api listens",
        ],
    );
    drop(clients);

    node.ok("service update --concurrency 1 --mount-add source=store,target=/data store");
    let clients = Clients::start(4, node, 8000, "/get?url=http://store/slow?ms=100");
    says(
        node,
        "store",
        &[
            "is the bottleneck",
            "Raise its --concurrency",
            "only one can use its volume",
        ],
    );
    drop(clients);

    node.ok("service update --egress none web");
    node.http(8000, "/get?url=http://outside.invalid:9/");
    says(
        node,
        "web",
        &[
            "reports",
            "outside.invalid",
            "--egress outside.invalid:9 web",
        ],
    );

    let _occupant = TcpListener::bind((node.ip, 8001)).unwrap();
    node.cli("service update --detach --publish-add 8001:80 api");
    says(
        node,
        "api",
        &[
            "A port of api is not open on node1",
            "8001",
            "publish another one",
        ],
    );
}

#[test]
fn routes_and_certificates() {
    let Some(site) = Site::start(1) else {
        return;
    };
    let node = &site.cluster.nodes[0];
    create(
        node,
        "web",
        "--route shop.test --route shop.example.com",
        "http3",
    );
    create(node, "api", "--route shop.test/api --replicas 0", "http3");

    says(
        node,
        "https://shop.test/api?page=2",
        &[
            "shop.test/api leads to api, which runs 0 tasks",
            "503",
            "scale api=1",
        ],
    );
    says(
        node,
        "shop.example.com",
        &[
            "leads to web, which runs 1 task",
            "no valid certificate: ACME is off",
            "--acme-email",
        ],
    );

    let (certificate, key) = (quote(site.file("own.pem")), quote(site.file("own.key")));
    output(&format!(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 4 -subj /CN=shop -addext subjectAltName=DNS:shop.example.com -addext basicConstraints=CA:FALSE -out {certificate} -keyout {key}"
    ));
    site.ok(&format!("cert add --cert {certificate} --key {key} own"));
    says(node, "shop.example.com", &["expires in 3 days", "cert add"]);

    site.ok("update --route-nodes edge=true");
    says(
        node,
        "shop.test",
        &["No node answers for shop.test", "--route-nodes all"],
    );
}

#[test]
fn nodes_and_volumes() {
    let mut cluster = Cluster::with_managers(3);
    let Some(disk) = SmallDisk::mount(&cluster.folder().join("n4"), 400) else {
        return;
    };
    cluster.join("worker");
    let [node, second, third, worker] = &cluster.nodes[..] else {
        unreachable!()
    };
    create(
        node,
        "single",
        "--constraint node.hostname==node3 --mount source=alone,target=/data",
        IDLE,
    );
    create(
        node,
        "db",
        "--constraint node.role==manager --mount source=data,target=/data,copies=3",
        IDLE,
    );
    says(
        node,
        "data",
        &["3 copies in sync, on node1, node2 and node3"],
    );
    says(node, "alone", &["one copy, on node3"]);

    node.ok("volume update --copies 4 alone");
    says(
        node,
        "alone",
        &[
            "1 of 4 copies",
            "meets the constraints of its service",
            "--copies 1 alone",
        ],
    );
    node.ok("volume update --copies 1 alone");

    disk.fill_until_free(0.17);
    says(
        node,
        "node4",
        &["disk of node node4 is nearly full", "Free some space"],
    );
    worker.kill();

    third.kill();
    says(
        node,
        "node3",
        &[
            "Node node3 has been down",
            "wait for it: single.1",
            "minicloud start",
        ],
    );
    says(
        node,
        "single",
        &[
            "runs 0 of 1 task",
            "waits for its volume",
            "only on node3",
            "'minicloud start' on node3",
        ],
    );
    says(
        node,
        "data",
        &["2 of 3 copies", "The copy on node3 is down"],
    );
    wait_until("node4 is down", || node.sees("node4", "down"));
    says(
        node,
        "",
        &[
            "Problem: Node node3",
            "Problem: Node node4",
            "Problem: Volume alone",
            "Problem: single",
            "Warning: Volume data",
        ],
    );

    second.kill();
    says(
        node,
        "",
        &[
            "Problem: The cluster has no quorum",
            "node2 and node3",
            "minicloud recover",
        ],
    );
}

#[test]
fn clients_that_get_nothing_and_nodes_that_have_left() {
    if !installed(&["curl"]) {
        return;
    }
    let mut cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(
        node,
        "hangs",
        "-p 8000:80 --constraint node.role==manager",
        "http3",
    );
    create(
        node,
        "deaf",
        "-p 8001:81 --constraint node.role==manager",
        "http3",
    );
    create(
        node,
        "db",
        "--mount source=data,target=/data --constraint node.role==worker",
        IDLE,
    );
    create(
        node,
        "migrate",
        "--detach --restart-condition none",
        "cli2 exit 0",
    );

    let _clients = Clients::start(4, node, 8001, "/");
    wait_until("requests fail whose clients have given up", || {
        run_command(&format!(
            "curl --noproxy * -m 0.2 http://{}:8000/slow?ms=60000",
            node.ip
        ));
        node.ok("why hangs")
            .contains("100 % of the requests to hangs fail.")
    });
    says(
        node,
        "deaf",
        &["of the requests for deaf get no answer from a task."],
    );
    assert!(!node.ok("why").contains("migrate"));

    let id = node.json("node inspect node2").unwrap()[0]["id"]
        .as_str()
        .unwrap()
        .to_owned();
    cluster.nodes.pop().unwrap().ok("leave");
    wait_until("node2 is down", || cluster.nodes[0].sees("node2", "down"));
    cluster.join("worker");

    let (node, remove) = (&cluster.nodes[0], format!("node rm --force id:{id}"));
    says(node, "", &["Another node has the same name.", &remove]);
    node.ok(&remove);
    says(
        node,
        "data",
        &[
            "which was removed from the cluster",
            "minicloud volume rm data",
        ],
    );
}

#[test]
fn the_only_allowed_node_is_down() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(node, "pinned", "--constraint node.hostname==node2", IDLE);
    cluster.nodes[1].kill();
    says(
        node,
        "pinned",
        &[
            "It needs node.hostname==node2, which is true only of node2 (down).",
            "Run 'minicloud start' on node2",
            "--constraint-rm node.hostname==node2 pinned",
        ],
    );
}
