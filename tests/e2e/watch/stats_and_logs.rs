//! `stats`, `top`, `events` and the logs of real nodes, including nodes that die.
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::programs::Background;
use crate::support::{
    Cluster, DNS_PORT, Node, deploy_dockercoins, guest, quote, wait_for, wait_until,
};

/// The longest that `top` may take while a node does not answer: a measurement of 1 s, two
/// timeouts, and a margin.
const TOP_MAX: Duration = Duration::from_secs(8);

/// The value for a task in the output of `stats`, or `None` if the task is missing.
fn value(rows: &[Value], task: &str, key: &str) -> Option<f64> {
    rows.iter().find(|row| row["name"] == task)?[key].as_f64()
}

#[test]
fn stats_shows_what_each_task_uses() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    deploy_dockercoins(manager);

    // HTTP services count requests. redis and the workers only count the bytes on their
    // connections.
    let rows = wait_for("every task of DockerCoins works", || {
        let rows = manager.rows("stats --no-stream");
        let all_work = value(&rows, "rng.1", "requests_per_second") > Some(0.5)
            && value(&rows, "hasher.1", "requests_per_second") > Some(0.5)
            && value(&rows, "redis.1", "received_bytes_per_second") > Some(1.0)
            && value(&rows, "worker.1", "sent_bytes_per_second") > Some(1.0);
        all_work.then_some(rows)
    });

    assert_eq!(rows.len(), 5, "{rows:#?}");
    for row in &rows {
        let number = |key: &str| row[key].as_f64().unwrap();
        let node = row["node"].as_str().unwrap();
        assert!(["node1", "node2"].contains(&node), "{row:#}");
        assert!(number("cpu_percent") >= 0.0, "{row:#}");
        assert!(number("cpu_us") > 0.0, "{row:#}");
        assert!(number("memory_bytes") > 65_536.0, "{row:#}");
        assert_eq!(row["memory_limit_bytes"], 256 << 20);
        // Nobody has opened the page yet.
        let is_used = row["name"] != "webui.1";
        let bytes = number("received_bytes") + number("sent_bytes");
        assert!(bytes > 0.0 || !is_used, "{row:#}");
    }
    assert!(value(&rows, "redis.1", "connections") > Some(0.0));

    // Requests from outside the cluster are counted, too.
    let page_stats = || {
        let rows = manager.rows("stats --no-stream webui");
        let requests = rows[0]["requests"].as_u64().unwrap();
        let sent_bytes = rows[0]["sent_bytes"].as_u64().unwrap();
        (requests, sent_bytes)
    };
    let (requests_before, bytes_before) = page_stats();
    for _ in 0..5 {
        let (status, _) = worker.http(8000, "/json").unwrap();
        assert_eq!(status, 200);
    }
    let (requests_after, bytes_after) = page_stats();
    assert_eq!(requests_after - requests_before, 5);
    assert!(bytes_after > bytes_before + 5 * 40);

    let table = manager.ok("stats --no-stream rng");
    assert!(
        table.starts_with("NAME ") && table.lines().count() == 2 && table.contains("rng.1"),
        "{table}"
    );
    let error = manager.refused("stats nobody");
    assert!(error.contains("no such service: nobody"), "{error}");
    let error = worker.refused("stats");
    assert!(error.contains("run this on a manager"), "{error}");
}

#[test]
fn top_shows_what_each_node_uses_and_does_not_wait_for_a_dead_one() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    deploy_dockercoins(manager);

    let table = manager.ok("top --sort requests");
    let lines: Vec<&str> = table.lines().collect();
    assert!(
        lines[0].starts_with("NODE ")
            && lines[1].starts_with("node1 *")
            && lines[2].starts_with("node2 "),
        "{table}"
    );

    let top = manager.json("top --no-stream --node node2").unwrap();
    assert_eq!(top["nodes"].as_array().unwrap().len(), 1);
    let node = &top["nodes"][0];
    assert!(
        node["usage"]["memory_bytes"].as_u64() > Some(1 << 20)
            && node["cpu_percent"].as_f64() > Some(0.0),
        "{node:#}"
    );
    let tasks = top["tasks"].as_array().unwrap();
    assert!(
        !tasks.is_empty() && tasks.iter().all(|task| task["node"] == "node2"),
        "{top:#}"
    );
    let error = manager.refused("top --node nowhere");
    assert!(error.contains("nowhere"), "{error}");

    worker.kill();
    wait_until("the dead node is down", || {
        let started = Instant::now();
        let top = manager
            .json("top --no-stream")
            .expect("top works while a node does not answer");
        let elapsed = started.elapsed();
        assert!(elapsed < TOP_MAX, "top took {elapsed:?}");
        assert!(
            top["nodes"][0]["usage"].is_object() && top["nodes"][1]["usage"].is_null(),
            "{top:#}"
        );
        top["nodes"][1]["status"] == "down"
    });
}

/// Starts `events`, which prints one JSON object in each line.
fn follow_events(node: &Node, flags: &str) -> Background {
    Background::start(node.command(&format!("events --format json {flags}")))
}

/// Waits for an event with this action and this name.
#[track_caller]
fn event(events: &Background, action: &str, name: &str) -> Value {
    loop {
        let line = events.line_with(&format!("\"action\":\"{action}\""));
        let event: Value = serde_json::from_str(&line).unwrap();
        if event["name"] == name {
            return event;
        }
    }
}

#[test]
fn events_shows_changes_as_they_happen() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let events = follow_events(node, "--since 1h");
    assert_eq!(event(&events, "ready", "node2")["type"], "node");
    let events_of_web = follow_events(
        node,
        "--since 1h --filter service=web --filter type=service",
    );

    node.ok("network create front");
    assert_eq!(event(&events, "created", "front")["type"], "network");
    node.ok("service create --network front --name web rng");
    node.ok("service scale web=3");
    let scaled = event(&events, "scaled", "web");
    assert_eq!(scaled["detail"], "3 replicas, was 1");
    assert_eq!(scaled["service"], "web");
    let running = event(&events, "running", "web.3");
    assert!(running["node"].as_str().unwrap().starts_with("node"));
    assert!(running["index"].as_u64() > scaled["index"].as_u64());
    node.ok("service update --env-add A=b web");
    event(&events, "update_started", "web");
    event(&events, "update_completed", "web");

    // This service fails. Its events must not appear among those of `web`.
    node.ok("service create -d --name bad --args --no-such-flag \
             --restart-condition none redis");

    node.ok("node update --availability drain node2");
    event(&events, "drained", "node2");
    node.ok("service rm web");
    event(&events, "removing", "web");
    event(&events, "removed", "web");

    for action in [
        "created",
        "scaled",
        "updated",
        "update_started",
        "update_completed",
        "removing",
        "removed",
    ] {
        let line = events_of_web.next_line().unwrap();
        let event: Value = serde_json::from_str(&line).unwrap();
        assert_eq!(event["action"], action);
        assert_eq!(event["type"], "service");
    }

    cluster.nodes[1].kill();
    event(&events, "down", "node2");
}

#[test]
fn events_can_show_and_filter_past_changes() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("service create --name web rng");
    node.ok("service scale web=3");
    node.ok("node update --availability drain node2");

    let past = node.ok("events --since 1h --until 0s --filter event=scaled --filter event=drained");
    let lines: Vec<&str> = past.lines().collect();
    assert_eq!(lines.len(), 2, "{past}");
    assert!(
        lines[0].contains("scaled") && lines[0].ends_with("web: 3 replicas, was 1"),
        "{past}"
    );
    assert!(lines[1].contains("drained"), "{past}");
    assert_eq!(
        node.ok("events --since 1h --until 30m"),
        "",
        "the cluster did not exist half an hour ago"
    );

    let error = node.refused("events --filter type=planet");
    assert!(
        error.contains("invalid event type 'planet': use one of cluster, node"),
        "{error}"
    );
    let error = node.refused("events --filter colour=red");
    assert!(
        error.contains("use one of type, event, service, node"),
        "{error}"
    );
}

#[test]
fn events_continues_when_the_leader_dies_and_when_its_own_node_restarts() {
    let cluster = Cluster::with_managers(3);
    let leader = wait_for("the cluster has a leader", || cluster.leader(0));
    let witness_index = (leader + 1) % 3;
    let witness = &cluster.nodes[witness_index];
    let other = &cluster.nodes[(leader + 2) % 3];
    let leader_name = format!("node{}", leader + 1);
    wait_until("all three nodes are managers and ready", || {
        let Some(Value::Array(nodes)) = witness.json("node ls") else {
            return false;
        };
        nodes
            .iter()
            .all(|node| node["manager_status"].is_string() && node["status"] == "ready")
    });

    // `--since` includes events that happen before the command has connected.
    let events = follow_events(witness, "--since 1h");
    other.ok("network create first");
    let first = event(&events, "created", "first");

    cluster.nodes[leader].kill();
    let new_leader = wait_for("another manager leads", || {
        cluster
            .leader(witness_index)
            .filter(|index| *index != leader)
    });
    let changed = event(
        &events,
        "leader_changed",
        &format!("node{}", new_leader + 1),
    );
    assert_eq!(changed["type"], "cluster");
    assert!(changed["index"].as_u64() > first["index"].as_u64());
    event(&events, "down", &leader_name);
    other.ok("network create second");
    event(&events, "created", "second");
    cluster.nodes[leader].ok("start");
    event(&events, "ready", &leader_name);

    // The command waits until its own node is back, and then repeats no event.
    witness.ok("stop");
    other.ok("network create third");
    witness.ok("start");
    wait_for("the node answers again", || witness.json("network ls"));
    event(&events, "created", "third");
    other.ok("network create fourth");
    let line = events.line_with("\"network\"");
    assert!(
        line.contains("\"fourth\""),
        "an event is repeated or missing: {line}"
    );
}

#[test]
fn the_id_of_a_task_finds_its_lines_in_the_logs_of_all_nodes() {
    let cluster = Cluster::with_workers(1);
    let (leader, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    leader.ok("service create --name rng --constraint node.hostname==node2 rng");
    let task = wait_for("the task runs", || leader.running("rng").pop());
    leader.ok("service scale rng=0");

    let grep = |node: &Node, expected: &[&str]| {
        let lines = wait_for("the log has the end of the task", || {
            let log = std::fs::read_to_string(node.data_dir.join("minicloud.log")).unwrap();
            let id = task["id"].as_str().unwrap();
            let found = log.lines().filter(|line| line.contains(id));
            let lines: Vec<String> = found.map(str::to_owned).collect();
            lines
                .iter()
                .any(|line| line.contains("ended"))
                .then_some(lines)
        });

        let mut rest = lines.iter();
        for text in expected {
            assert!(rest.any(|line| line.contains(text)), "{text}: {lines:#?}");
        }
    };
    grep(
        leader,
        &[
            "creating a task",
            "assigning a task",
            "reports a running task",
            "stopping a task",
            "reports an ended task",
        ],
    );
    grep(
        worker,
        &[
            "received the task",
            "the task is running",
            "the task has ended",
        ],
    );
}

#[test]
fn the_debug_log_names_the_connection_of_each_line() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let ip = node.ip;
    let mut init = node.command(&format!(
        "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}"
    ));
    let init = init.env("MINICLOUD_LOG", "minicloud_node=debug").output();
    assert!(init.unwrap().status.success());

    let closed = TcpListener::bind((ip, 0)).unwrap().local_addr().unwrap();
    node.ok(&format!(
        "service create --name probe -p 8000:80 --egress {closed} {}",
        quote(guest("test_egress2"))
    ));
    let task = node.running("probe").pop().unwrap();
    let command = format!("/tcp,{ip},{},4", closed.port());
    wait_for("the task answers", || node.http(8000, &command));
    let dns_client = TcpStream::connect((ip, DNS_PORT)).unwrap().local_addr();

    let id = task["id"].as_str().unwrap();
    for expected in [
        "api{method=POST path=\"/v1/services\"}".to_owned(),
        format!("outgoing{{task={id} server={closed}}}"),
        format!("dns{{client={}}}", dns_client.unwrap()),
        "Connection refused".to_owned(),
    ] {
        wait_until(&expected, || {
            let log = std::fs::read_to_string(node.data_dir.join("minicloud.log")).unwrap();
            log.contains(&expected)
        });
    }
}
