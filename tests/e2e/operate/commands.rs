//! The command line as scripts use it: the effect, the output and the exit code of each command.
use crate::support::programs::Background;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

/// Runs a command and returns its exit code, standard output and standard error.
fn run(node: &Node, command: &str) -> (Option<i32>, String, String) {
    let output = node.cli(command);
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stdout).into_owned(),
        String::from_utf8_lossy(&output.stderr).into_owned(),
    )
}

fn wait_for_tasks(node: &Node, service: &str, count: usize) {
    wait_until(&format!("{count} tasks of {service} run"), || {
        node.running(service).len() == count
    });
}

#[test]
fn services_are_created_scaled_and_removed() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];

    let (code, out, _) = run(node, "service create -d --name rng -p 8001:80 rng");
    assert_eq!(code, Some(0));
    assert_eq!(out.lines().count(), 1, "-d prints only the id: {out}");
    wait_for_tasks(node, "rng", 1);

    let (_, out, _) = run(node, "service create --name hasher --replicas 2 hasher");
    assert!(
        out.contains("overall progress: 2 out of 2 tasks")
            && out.contains("verify: Service hasher converged"),
        "{out}"
    );

    // The command returns when the services have converged, so the tasks run now.
    node.ok("service scale rng=3 hasher=1");
    assert_eq!(node.running("rng").len(), 3);
    assert_eq!(node.running("hasher").len(), 1);

    let (code, _, err) = run(node, "service scale rng=1 absent=1");
    assert_eq!(code, Some(1));
    assert!(err.contains("absent"), "{err}");
    assert_eq!(
        node.running("rng").len(),
        3,
        "a command that fails scales no service"
    );

    node.ok("service rm rng hasher");
    assert!(node.rows("service ls").is_empty());
}

#[test]
fn a_global_service_runs_on_every_node_and_cannot_be_scaled() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("service create --name everywhere --mode global -p 8002:80 rng");

    let tasks = node.running("everywhere");
    let mut hosts: Vec<&str> = tasks
        .iter()
        .map(|task| task["node"].as_str().unwrap())
        .collect();
    hosts.sort();
    assert_eq!(hosts, ["node1", "node2"]);

    let (code, _, err) = run(node, "service scale everywhere=2");
    assert!(code == Some(1) && err.contains("global"), "{err}");
}

#[test]
fn usage_errors_exit_with_2_and_failures_with_1() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    for (command, expected) in [
        ("service rm absent", 1),
        ("service inspect absent", 1),
        ("service scale absent=many", 2),
        ("service create", 2),
        ("nonsense", 2),
        ("node ls --format yaml", 2),
        ("service --help", 0),
    ] {
        let (code, _, _) = run(node, command);
        assert_eq!(code, Some(expected), "{command}");
    }
}

#[test]
fn logs_can_be_limited_and_followed() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    node.ok(&format!(
        "service create --name lines --restart-condition none {image} lines 30"
    ));
    wait_until("the task has written its last line", || {
        node.ok("service logs lines").contains("line 30")
    });

    assert!(node.ok("service logs lines").contains("lines.1@node"));
    assert_eq!(
        node.ok("service logs --tail 2 --raw lines"),
        "line 29\nline 30\n"
    );
    let last_hour = node.ok("service logs --since 1h --raw lines");
    assert_eq!(last_hour.lines().count(), 30);
    assert_eq!(
        node.ok("service logs --since 2099-01-01T00:00:00Z lines"),
        ""
    );

    node.ok("service create --name web --replicas 2 -p 8001:80 rng");
    wait_for("the service answers", || node.http(8001, "/?round=before"));
    wait_until("the request is logged", || {
        node.ok("service logs web").contains("round=before")
    });
    let follower = Background::start(node.command("service logs -f --tail 0 web"));
    // The command shows only requests that are sent after it has started to follow the log, so send
    // requests until it shows one.
    let line = wait_for("a request is shown", || {
        node.http(8001, "/?round=now")?;
        follower.pending_line()
    });
    assert!(
        line.contains("web.") && line.contains("GET /?round=now"),
        "{line}"
    );

    assert!(node.refused("service logs absent").contains("absent"));
}

#[test]
fn service_ps_says_why_a_task_is_pending() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];

    for (service, flag, expected) in [
        (
            "label",
            "--constraint node.labels.disk==ssd",
            "no suitable node (2 excluded by constraints)",
        ),
        (
            "memory",
            "--reserve-memory 900g",
            "no suitable node (2 short of memory)",
        ),
        (
            "cpu",
            "--reserve-cpu 900",
            "no suitable node (2 short of CPU)",
        ),
    ] {
        node.ok(&format!("service create -d --name {service} {flag} rng"));
        let task = wait_for("the pending task has a reason", || {
            node.rows(&format!("service ps {service}"))
                .into_iter()
                .find(|task| task["current_state"] == "pending" && task["error"] != "")
        });
        assert_eq!(task["error"], expected);
    }

    node.ok("node update --label-add disk=ssd node2");
    wait_for_tasks(node, "label", 1);
}

#[test]
fn a_task_that_fails_leaves_its_error_and_its_log() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let cli2 = quote(guest("test-cli2"));
    let cli3 = quote(guest("test_cli3"));
    let create = |arguments: &str| {
        run(
            node,
            &format!("service create --restart-condition none {arguments}"),
        )
    };

    // The command does not wait for a service that can never converge.
    let (code, _, err) = create(&format!("--name trap {cli2} trap"));
    assert!(
        code == Some(1) && err.contains("trap.1 ended and is not restarted"),
        "{err}"
    );
    let task = &node.rows("service ps trap")[0];
    assert_eq!(task["current_state"], "failed");
    assert!(
        task["error"].as_str().unwrap().contains("unreachable"),
        "{task}"
    );
    let backtrace = task["backtrace"].as_str().unwrap();
    assert!(backtrace.contains("wasm backtrace"), "{task}");
    let first_line = backtrace.lines().next().unwrap();
    assert!(
        node.ok("service ps --no-trunc trap").contains(first_line),
        "{backtrace}"
    );

    create(&format!("--name panic {cli2} panic"));
    let log = node.ok("service logs panic");
    assert!(
        log.contains("requested by the test"),
        "the log has the message of the panic: {log}"
    );

    let (_, _, err) = create(&format!("--name exit {cli3} exit 7"));
    assert!(err.contains("exit code 7"), "{err}");
    assert_eq!(node.rows("service ps exit")[0]["exit_code"], 7);

    let (code, _, err) = create(&format!("--name done {cli3} hello"));
    assert_eq!(code, Some(0), "a task that completes is a success: {err}");
}

#[test]
fn a_task_is_restarted_as_often_as_allowed() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create -d --name twice --restart-max-attempts 2 {} exit 3",
        quote(guest("test_cli3"))
    ));
    wait_until("the first task and two replacements have failed", || {
        let tasks = node.rows("service ps twice");
        tasks.len() == 3 && tasks.iter().all(|task| task["current_state"] == "failed")
    });

    let (code, _, err) = run(node, "service update --label-add x=y twice");
    assert!(
        code == Some(1) && err.contains("twice.1 ended and is not restarted: exit code 3"),
        "{err}"
    );
}

#[test]
fn a_task_with_a_volume_waits_for_the_node_of_the_volume() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok(
        "service create --name db --mount type=volume,source=data,target=/data \
         --constraint node.hostname==node2 redis",
    );
    assert_eq!(node.rows("volume inspect data")[0]["node"], "node2");

    // Now only the volume binds the task to its node.
    node.ok("service update --constraint-rm node.hostname==node2 db");
    cluster.nodes[1].kill();
    wait_until("the node is down", || node.sees("node2", "down"));
    let task = wait_for("the pending task names the volume", || {
        node.rows("service ps db").into_iter().find(|task| {
            task["error"]
                .as_str()
                .unwrap_or_default()
                .contains("volume")
        })
    });
    let error = task["error"].as_str().unwrap();
    assert!(error.contains("data") && error.contains("node2"), "{error}");
    assert!(
        node.running("db")
            .iter()
            .all(|task| task["node"] != "node1"),
        "no task starts on another node with an empty volume"
    );

    cluster.nodes[1].ok("start");
    wait_for_tasks(node, "db", 1);
}

#[test]
fn drain_reports_tasks_that_no_other_node_can_run() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("service create --name free --replicas 2 rng");
    node.ok("service create --name pinned --constraint node.hostname==node2 rng");

    let (code, _, err) = run(node, "node update --availability drain node2");
    assert_eq!(code, Some(1), "{err}");
    assert!(
        err.contains("pinned.1")
            && err.contains("no suitable node (1 drained, 1 excluded by constraints)"),
        "{err}"
    );
    assert!(
        node.running("free")
            .iter()
            .all(|task| task["node"] == "node1")
    );

    node.ok("service rm pinned");
    let (code, out, _) = run(node, "node update --availability drain node2");
    assert!(
        code == Some(0) && out.contains("verify: Node node2 is drained"),
        "{out}"
    );
}

#[test]
fn a_node_can_leave_and_start_a_new_cluster() {
    let cluster = Cluster::with_workers(2);
    let [manager, second, third] = &cluster.nodes[..] else {
        panic!("the cluster has three nodes")
    };
    manager.ok("service create --name rng --replicas 3 rng");
    assert!(
        manager.refused("leave").contains("--force"),
        "the last manager does not leave by accident"
    );

    third.ok("leave");
    assert!(!third.data_dir.exists(), "the data directory is removed");
    wait_for_tasks(manager, "rng", 3);
    wait_until("the node is down", || manager.sees("node3", "down"));
    manager.ok("node rm node3");
    assert_eq!(manager.rows("node ls").len(), 2);

    third.ok(&format!(
        "init --listen-addr {}:2377 --hostname other",
        third.ip
    ));
    assert_eq!(third.rows("node ls")[0]["hostname"], "other");
    assert!(
        third.rows("service ls").is_empty(),
        "the new cluster has no services"
    );

    second.kill();
    wait_until("the node is down", || manager.sees("node2", "down"));
    manager.ok("node rm node2");
    wait_for_tasks(manager, "rng", 3);

    manager.ok("leave --force");
    assert!(!manager.data_dir.exists());
    manager.ok(&format!("init --listen-addr {}:2377", manager.ip));
    assert!(manager.rows("service ls").is_empty());
}
