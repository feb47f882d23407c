//! Orders and renewals with an ACME server that works.
use serde_json::json;

use super::pebble::{CLOSED_PORT, Server, is_installed};
use super::site::{SHOP, create_site, inspect, wait_for_line, wait_until_served};
use crate::support::{Cluster, wait_for};

#[test]
fn a_worker_answers_either_challenge_and_a_returning_route_is_not_ordered_again() {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    create_site(manager, &[SHOP, "*.example.org"]);
    wait_for_line(manager, SHOP, "ACME is off");

    // This server reaches only the HTTP port.
    let server = Server::new(&cluster, 100);
    let pebble = server.start(worker, &json!({ "tlsPort": CLOSED_PORT }));
    server.select(manager, "dir");
    wait_until_served(manager, SHOP, &pebble.root);
    wait_until_served(worker, SHOP, &pebble.root);
    wait_for_line(manager, "*.example.org", "wildcards cannot be ordered");

    manager.ok("service rm site");
    wait_for_line(manager, SHOP, "unused");
    create_site(manager, &[SHOP]);
    wait_until_served(worker, SHOP, &pebble.root);
    assert_eq!(pebble.stop(), 1);

    // Another directory replaces the certificate. This server reaches only the HTTPS port.
    let server = Server::new(&cluster, 101);
    let pebble = server.start(worker, &json!({ "httpPort": CLOSED_PORT }));
    server.select(manager, "dir");
    wait_until_served(worker, SHOP, &pebble.root);
    assert_eq!(pebble.stop(), 2);
}

#[test]
fn a_certificate_is_renewed_after_two_thirds_of_its_life() {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let pebble = server.start(node, &json!({ "certificateValidityPeriod": 13 }));
    server.select(node, "dir");
    create_site(node, &[SHOP]);

    let start_ms = || inspect(node, SHOP)["not_before_ms"].as_u64();
    let first_ms = wait_for("the first certificate", start_ms);
    let second_ms = wait_for("the renewal", || start_ms().filter(|at| *at != first_ms));
    assert!(second_ms - first_ms >= 8_000, "{first_ms}, {second_ms}");
    wait_until_served(node, SHOP, &pebble.root);
}

#[test]
fn invalid_settings_are_refused() {
    let cluster = Cluster::new();
    for (flag, value) in [
        ("--acme-email", "admin"),
        ("--acme-directory", "http://ca.example.com/"),
        ("--acme-directory", "'https://a b'"),
        ("--acme-ca", "Cargo.toml"),
    ] {
        let error = cluster.nodes[0].refused(&format!("update {flag} {value}"));
        assert!(error.contains(&format!("for {flag}: use")), "{error}");
    }
}
