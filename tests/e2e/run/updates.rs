//! `service update` and `service rollback`: the effect of each flag, and requests during an update.
use std::collections::BTreeSet;
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};

use crate::support::programs::Background;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

fn spec(node: &Node, service: &str) -> Value {
    node.rows(&format!("service inspect {service}"))[0]["spec"].clone()
}

#[test]
fn each_flag_of_update_has_its_effect() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("network create one");
    node.ok("network create two");
    node.ok(&format!(
        "service create --name web --replicas 2 --network one -e A=1 -l x=y -p 8001:80 {}",
        quote(guest("test_http3"))
    ));
    let update = |flags: &str| node.ok(&format!("service update {flags} web"));

    update("--env-add B=2 --env-rm A");
    assert_eq!(spec(node, "web")["task"]["env"], json!({"B": "2"}));
    update("--label-add tier=front --label-rm x");
    assert_eq!(spec(node, "web")["labels"], json!({"tier": "front"}));

    update("--publish-add 8002:80");
    for node in &cluster.nodes {
        let (status, _) = wait_for("the new port answers", || node.http(8002, "/"));
        assert_eq!(status, 200);
    }
    update("--publish-rm 80");
    for node in &cluster.nodes {
        wait_until("the port is closed", || node.http(8002, "/").is_none());
    }
    update("--publish-add 8003:80");

    update("--network-add two --network-rm one");
    let networks = &node.running("web")[0]["networks"];
    assert!(networks["two"].is_string(), "{networks}");
    assert!(networks["one"].is_null(), "{networks}");

    update("--replicas 3");
    let task_ids = || {
        let tasks = node.running("web");
        let ids = tasks.iter().map(|task| task["id"].to_string());
        ids.collect::<BTreeSet<String>>()
    };
    let before = task_ids();
    assert_eq!(before.len(), 3);
    update("--force --update-parallelism 2 --update-delay 10ms --update-order stop-first");
    let after = task_ids();
    assert_eq!(after.len(), 3);
    assert!(after.is_disjoint(&before), "--force replaces every task");
    assert_eq!(spec(node, "web")["update"]["order"], "stop-first");

    update("--image rng --hostname renamed");
    let (_, body) = wait_for("the new image answers", || node.http(8003, "/"));
    assert_eq!(body, "RNG running on renamed\n");

    let error = node.refused("service update --network-add absent web");
    assert!(error.contains("absent"), "{error}");
    let error = node.refused("service update --env-add C=3 absent");
    assert!(error.contains("absent"), "{error}");
}

/// Sends requests to a port, one after the other, while `work` runs. Every request must succeed.
#[track_caller]
fn check_requests_during(node: &Node, port: u16, work: impl FnOnce()) {
    let done = AtomicBool::new(false);
    let (answered, failed) = std::thread::scope(|scope| {
        let client = scope.spawn(|| {
            let mut answered = 0;
            let mut failed = Vec::new();
            while !done.load(Ordering::Relaxed) {
                match node.http(port, "/") {
                    Some((200, _)) => answered += 1,
                    other => failed.push(other),
                }
            }
            (answered, failed)
        });

        work();
        done.store(true, Ordering::Relaxed);
        client.join().unwrap()
    });

    assert!(
        failed.is_empty() && answered > 0,
        "{answered} requests were answered, these failed: {failed:?}"
    );
}

#[test]
fn a_rolling_update_drops_no_request() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("service create --name web --replicas 3 -p 8001:80 hasher");
    wait_for("the service answers", || node.http(8001, "/"));

    check_requests_during(node, 8001, || {
        node.ok("service update --force web");
        node.ok("service update --env-add VERSION=2 --update-parallelism 0 web");
    });
}

#[test]
fn an_update_that_fails_is_rolled_back_and_drops_no_request() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok(
        "service create --name web --replicas 3 -p 8001:80 --update-failure-action rollback \
         --health-http / --health-interval 200ms hasher",
    );
    wait_for("the service answers", || node.http(8001, "/"));

    check_requests_during(node, 8001, || {
        let error = node.refused(&format!(
            "service update --image {} --args 'exit 3' --no-healthcheck web",
            quote(guest("test_cli3"))
        ));
        assert!(
            error.contains("update rolled back: task web.1 failed: exit code 3"),
            "{error}"
        );
        let service = &node.rows("service inspect web")[0];
        assert_eq!(service["update"]["state"], "rollback_completed");
        assert_eq!(service["image"], "hasher");

        // The tasks of this version never become healthy, so they must get no request.
        let error = node.refused("service update --health-http /absent --health-retries 1 web");
        assert!(
            error.contains("health check never succeeded: GET :80/absent: status 404"),
            "{error}"
        );

        node.ok("service update --env-add VERSION=3 web");
        node.ok("service rollback web");
    });
    assert_eq!(spec(node, "web")["task"]["env"], json!({}));

    // A rollback of a rollback restores the newer version.
    node.ok("service update --rollback web");
    assert_eq!(spec(node, "web")["task"]["env"]["VERSION"], "3");
    assert_eq!(node.running("web")[0]["health"], "healthy");
}

#[test]
fn with_dnsrr_the_name_of_a_service_resolves_to_its_tasks() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("network create --attachable net");
    node.ok("service create --name rr --endpoint-mode dnsrr --replicas 2 --network net rng");

    let resolved = node.ok(&format!(
        "run --rm --network net {} resolve rr",
        quote(guest("test_cli3"))
    ));
    let resolved: BTreeSet<&str> = resolved.lines().collect();
    let tasks = node.running("rr");
    let task_ips: BTreeSet<&str> = tasks
        .iter()
        .map(|task| task["networks"]["net"].as_str().unwrap())
        .collect();
    assert_eq!(task_ips.len(), 2);
    assert_eq!(resolved, task_ips);
}

#[test]
fn in_host_mode_a_port_is_open_only_where_the_task_runs() {
    let cluster = Cluster::with_workers(1);
    let (first, second) = (&cluster.nodes[0], &cluster.nodes[1]);
    first.ok(
        "service create --name host --constraint node.hostname==node2 \
         -p published=8005,target=80,mode=host rng",
    );

    let (status, _) = wait_for("the node of the task answers", || second.http(8005, "/"));
    assert_eq!(status, 200);
    assert!(first.http(8005, "/").is_none());
}

/// When the node first sees the task, less than a millisecond of the monitor time remains.
#[test]
fn a_command_returns_at_the_very_end_of_the_monitor_time() {
    let cluster = Cluster::new();
    let create = cluster.nodes[0].command("service create --name web --update-monitor 1ms hasher");
    assert_eq!(Background::start(create).code(), Some(0));
}

#[test]
fn hosts_from_flags_and_compose_files_reach_the_tasks() {
    let cluster = Cluster::new();
    let (node, program) = (&cluster.nodes[0], guest("test-cli2"));
    let image = quote(&program);
    let hosts = |service| spec(node, service)["task"]["settings"]["hosts"].clone();
    let wait_for_line = |service: &str, line: &str| {
        wait_until(&format!("{service} prints {line}"), || {
            node.ok(&format!("service logs {service}")).contains(line)
        });
    };

    node.ok(&format!(
        "service create --name job --mode replicated-job --host DB:127.0.0.7 --host db=[::1] \
         --host old:127.0.0.8 {image} resolve db"
    ));
    wait_for_line("job", "127.0.0.7");
    let pretty = node.ok("service inspect --pretty job");
    assert!(
        pretty.contains("127.0.0.7 db, ::1 db, 127.0.0.8 old"),
        "{pretty}"
    );

    node.ok("service update --host-rm old --host-rm db:127.0.0.7 --host-add db:127.0.0.9 job");
    wait_for_line("job", "127.0.0.9");
    assert_eq!(hosts("job"), json!({"db": ["127.0.0.9", "::1"]}));
    let field = node.ok("service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Hosts}}' job");
    assert_eq!(field.trim(), "[127.0.0.9 db ::1 db]");

    let error = node.refused("service update --host-rm old job");
    assert!(error.contains("the service has no host 'old'"), "{error}");
    let error = node.refused("service update --host-add db job");
    assert!(error.contains("use NAME:IP"), "{error}");

    // A host gives a task no access that its egress rules do not give.
    let server = TcpListener::bind((cluster.address(200), 0)).unwrap();
    let address = server.local_addr().unwrap();
    let (ip, port) = (address.ip(), address.port());
    let connects = |rule: &str| {
        let run = format!(
            "run --rm --add-host db.test:{ip} --egress {rule} {image} connect db.test {port}"
        );
        node.ok(&run).contains("connected")
    };
    assert!(connects(&address.to_string()));
    assert!(!connects("db.test"));

    let file = cluster.folder().join("compose.yml");
    let mut service = json!({
        "image": program, "command": "resolve db", "deploy": {"mode": "replicated-job"},
        "extra_hosts": {"db": "127.0.0.10", "machine": "host-gateway"},
    });
    std::fs::write(&file, json!({"services": {"job": service}}).to_string()).unwrap();
    let deploy = format!("stack deploy -c {} shop", quote(&file));
    let error = node.refused(&deploy);
    assert!(error.contains("'machine=host-gateway'"), "{error}");

    service["x-minicloud"] = json!({"skip": ["compose:extra_hosts"]});
    std::fs::write(&file, json!({"services": {"job": service}}).to_string()).unwrap();
    node.ok(&deploy);
    wait_for_line("shop_job", "127.0.0.10");
    assert_eq!(hosts("shop_job"), json!({"db": ["127.0.0.10"]}));
}
