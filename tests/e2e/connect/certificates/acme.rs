//! Orders and renewals with an ACME server that works.
use serde_json::json;

use super::pebble::{CLOSED_PORT, GATE_PORT, Gate, Server, is_installed};
use super::site::{HTTPS_PORT, SHOP, create_site, inspect, wait_for_line, wait_until_served};
use crate::support::namespace::Namespace;
use crate::support::programs::output;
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

/// A CDN redirects the ACME server to HTTPS, and passes its request on with TLS.
#[test]
fn the_http_challenge_is_also_answered_over_tls_before_the_first_certificate() {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = Server::new(&cluster, 100);
    let mut gate = Gate::before(node);
    let pebble = server.start(node, &json!({ "httpPort": GATE_PORT }));
    server.select(node, "dir");
    create_site(node, &[SHOP]);

    gate.wait_for_validation();
    let path = gate.path();
    let proof = output(&format!(
        "curl -sSfk --noproxy * --max-time 30 --connect-to ::{}:{HTTPS_PORT} https://{SHOP}{path}",
        node.ip
    ));
    let (token, _) = proof.split_once('.').unwrap();
    assert_eq!(path, format!("/.well-known/acme-challenge/{token}"));

    gate.open();
    wait_until_served(node, SHOP, &pebble.root);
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

/// If the node accepted the address, it would turn ACME on with the default directory.
#[test]
fn invalid_settings_are_refused() {
    let Some(machine) = Namespace::create("acme") else {
        return;
    };
    machine.set_resolver("nameserver 127.0.0.1\n");
    let mut cluster = Cluster::empty();
    cluster.add_node();
    cluster.nodes[0].namespace = Some(machine.name().to_owned());
    cluster.nodes[0].ok("init --listen-addr 127.0.0.1");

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
