//! The ACME server or the leader fails during an order.
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use rustix::process::Signal;
use serde_json::json;

use super::pebble::{ACME_PORT, CLOSED_PORT, GATE_PORT, Gate, Server, is_installed};
use super::site::{SHOP, create_site, inspect, local_root, wait_for_line, wait_until_served};
use crate::support::programs::{Background, installed};
use crate::support::{Cluster, Node, wait_for, wait_until};

/// Returns the time until the next attempt.
fn delay(node: &Node) -> Duration {
    let at_ms = inspect(node, SHOP)["renew_at_ms"].as_u64().unwrap_or(0);
    Duration::from_millis(at_ms).saturating_sub(UNIX_EPOCH.elapsed().unwrap())
}

#[test]
fn refusals_are_shown_and_not_repeated_at_once() {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let settings = json!({ "domainBlocklist": ["bank.example.com"], "httpPort": CLOSED_PORT, "tlsPort": CLOSED_PORT });
    let pebble = server.start(node, &settings);
    server.select(node, "dir");
    create_site(node, &[SHOP, "bank.example.com"]);

    let line = wait_for_line(node, "bank.example.com", "forbidden by policy");
    assert!(line.contains("missing"), "{line}");
    wait_for_line(node, SHOP, "cannot validate the name");
    wait_until("the backoff grows", || delay(node).as_secs() > 10);
    assert_eq!(pebble.stop(), 2, "one order for each kind of challenge");
}

#[test]
fn a_slow_server_does_not_delay_local_certificates() {
    with_frozen_server(|cluster| {
        let node = &cluster.nodes[0];
        node.ok("service update -d --route-add shop.localhost site");
        wait_until_served(node, "shop.localhost", &local_root(cluster));
        assert_eq!(inspect(node, SHOP)["status"], "pending");
    });
}

#[test]
#[ignore = "waits for the timeout of 30 s"]
fn a_server_that_does_not_answer_is_reported() {
    with_frozen_server(|cluster| {
        wait_for_line(&cluster.nodes[0], SHOP, "did not answer within 30 s");
    });
}

/// Calls `check` while an order waits for the server. Afterwards the order must succeed.
fn with_frozen_server(check: impl Fn(&Cluster)) {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let pebble = server.start(node, &json!({}));
    pebble.process.signal(Signal::STOP);
    server.select(node, "dir");
    create_site(node, &[SHOP]);
    wait_for_line(node, SHOP, "pending");

    check(&cluster);

    pebble.process.signal(Signal::CONT);
    wait_until_served(node, SHOP, &pebble.root);
}

#[test]
fn the_server_dies_during_an_order_and_before_a_renewal() {
    if !is_installed() || !installed(&["faketime"]) {
        return;
    }
    let mut cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let mut gate = Gate::before(node);
    let pebble = server.start(node, &json!({ "httpPort": GATE_PORT }));
    server.select(node, "dir");
    create_site(node, &[SHOP]);

    gate.wait_for_validation();
    assert_eq!(pebble.stop(), 1);
    wait_for_line(node, SHOP, "cannot reach the ACME server");

    // The new process knows neither the order nor the account.
    let pebble = server.start(node, &json!({}));
    let root = pebble.root.clone();
    wait_until_served(node, SHOP, &root);
    assert_eq!((delay(node).as_secs_f64() / 86_400.0).round(), 60.0);
    pebble.stop();

    cluster.nodes[0].clock_offset = Some("+61d");
    let node = &cluster.nodes[0];
    node.kill();
    node.ok("start");
    wait_for_line(node, SHOP, "cannot reach the ACME server");
    assert_eq!(inspect(node, SHOP)["status"], "valid");
    wait_until_served(node, SHOP, &root);

    let pebble = server.start(node, &json!({}));
    wait_until_served(node, SHOP, &pebble.root);
    assert!(inspect(node, SHOP)["problem"].is_null());
}

#[test]
fn a_new_leader_resumes_the_order_of_a_dead_one() {
    if !is_installed() {
        return;
    }
    let mut cluster = Cluster::with_managers(3);
    cluster.join("worker");
    let worker = &cluster.nodes[3];
    let server = Server::new(&cluster, 100);
    let mut gate = Gate::before(worker);
    let pebble = server.start(worker, &json!({ "httpPort": GATE_PORT }));
    server.select(&cluster.nodes[0], "dir");
    create_site(&cluster.nodes[0], &[SHOP]);

    gate.wait_for_validation();
    cluster.nodes[wait_for("a leader", || cluster.leader(0))].kill_without_waiting();
    gate.open();

    wait_until_served(worker, SHOP, &pebble.root);
    assert_eq!(pebble.stop(), 1);
}

/// Pebble has no rate limits and is never broken, so `openssl` sends these answers.
#[test]
fn invalid_answers_are_reported_and_a_rate_limit_outlives_the_leader() {
    if !installed(&["openssl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let mut openssl = Command::new("openssl");
    openssl.args([
        "s_server",
        "-quiet",
        "-HTTP",
        "-accept",
        &format!("{}:{ACME_PORT}", server.ip),
    ]);
    openssl
        .arg("-cert")
        .arg(&server.pair.cert)
        .arg("-key")
        .arg(&server.pair.key);
    openssl.current_dir(cluster.folder());
    let _openssl = Background::start(openssl);
    create_site(node, &[SHOP]);

    let large = "x".repeat(300_000);
    for (path, head, body, problem) in [
        (
            "urls",
            "200 OK",
            r#"{"newNonce":" ","newAccount":"","newOrder":""}"#,
            "not an ACME directory",
        ),
        ("large", "200 OK", &large, "exceeds"),
        (
            "forever",
            "503 Busy\r\nRetry-After: 18446744073709551615",
            "<html>",
            "503",
        ),
        (
            "limit",
            "429 Slow\r\nRetry-After: 7200",
            r#"{"detail":"too many orders"}"#,
            "too many orders",
        ),
    ] {
        let answer = format!(
            "HTTP/1.0 {head}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        std::fs::write(cluster.folder().join(path), answer).unwrap();
        server.select(node, path);
        wait_for_line(node, SHOP, problem);
    }
    assert!((6_600..=7_200).contains(&delay(node).as_secs()));

    let before = inspect(node, SHOP);
    node.kill();
    node.ok("start");
    node.ok("service update -d --route-add blog.example.com site");
    wait_for_line(node, "blog.example.com", "waits for the rate limit");
    assert_eq!(inspect(node, SHOP), before);
}
