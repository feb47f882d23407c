//! Each interface of both WASI versions reaches public servers, without any flag.
use std::collections::BTreeSet;

use super::certificates;
use super::echo::ECHO;
use super::nginx::ORIGINS;
use super::probe::{Probe, authority};
use super::world::{PUBLIC, PUBLIC_V6, World};

/// This is more than all buffers and windows on the way.
const LARGE_BYTES: usize = 3 << 20;
/// `keepalive_requests` in `nginx.conf`.
const REQUESTS_PER_CONNECTION: usize = 20;

#[test]
fn tasks_reach_public_servers_and_check_their_certificates() {
    let Some(world) = World::new(1) else { return };

    let probes = world.probes("web", "");
    an_empty_body_stays_open_until_the_guest_finishes_it(&probes[0]);
    for probe in &probes {
        for (number, (origin, protocol)) in ORIGINS.into_iter().enumerate() {
            let tag = format!("{}-{number}", probe.name);
            requests_share_a_connection(&world, probe, origin, protocol, &tag);
            large_bodies_arrive(&world, probe, origin, &tag);
            no_request_fails_when_nginx_closes_connections(&world, probe, origin, &tag);
        }

        names_and_addresses_of_both_families_work(probe);
        failures_have_their_error_codes(probe);
        stats_counts_the_traffic(&world, probe);
    }
    a_burst_shares_http2_connections(&world, &probes[1]);
    certificates::check(&world);
}

/// The library wstd writes an empty body after it has sent the request.
fn an_empty_body_stays_open_until_the_guest_finishes_it(probe: &Probe) {
    probe.check_contains("get-late http://localhost/", "200 ");
    for (origin, _) in ORIGINS {
        probe.check(&format!("get-late {origin}/"), "200 hello");
    }
}

fn requests_share_a_connection(
    world: &World,
    probe: &Probe,
    origin: &str,
    protocol: &str,
    tag: &str,
) {
    for _ in 0..10 {
        probe.check(&format!("get {origin}/pooled/{tag}"), "200 hello");
    }

    // On a busy machine, a request can begin before the last connection is back in the pool.
    let requests = world.nginx.requests(&format!("/pooled/{tag}"), 10);
    let connections: BTreeSet<_> = requests.iter().map(|request| request.connection).collect();
    assert!(connections.len() <= 3, "{tag}: {requests:?}");
    assert!(
        requests.iter().all(|request| request.protocol == protocol),
        "{tag}: {requests:?}"
    );
}

fn large_bodies_arrive(world: &World, probe: &Probe, origin: &str, tag: &str) {
    let file = format!("files/{tag}");
    probe.check(&format!("put {origin}/{file} {LARGE_BYTES}"), "201 0 bytes");
    assert_eq!(
        world.nginx.file(&file).metadata().unwrap().len(),
        LARGE_BYTES as u64
    );
    probe.check(
        &format!("get {origin}/{file}"),
        &format!("200 {LARGE_BYTES} bytes"),
    );

    // This answer comes before the end of the upload.
    probe.check_contains(&format!("post {origin}/small/ {LARGE_BYTES}"), "413 ");
}

fn no_request_fails_when_nginx_closes_connections(
    world: &World,
    probe: &Probe,
    origin: &str,
    tag: &str,
) {
    const CLIENTS: usize = 6;
    const ROUNDS: usize = 12;
    let path = format!("/busy/{tag}");

    std::thread::scope(|scope| {
        for _ in 0..CLIENTS {
            scope.spawn(|| {
                for _ in 0..ROUNDS {
                    probe.check(&format!("get {origin}{path}"), "200 hello");
                    probe.check(&format!("post {origin}{path} 2000"), "200 hello");
                }
            });
        }
    });

    let sent = 2 * CLIENTS * ROUNDS;
    let requests = world.nginx.requests(&path, sent);
    assert_eq!(requests.len(), sent, "{tag}: nginx got a request twice");

    let connections: BTreeSet<_> = requests.iter().map(|request| request.connection).collect();
    let expected = sent / REQUESTS_PER_CONNECTION..sent / 3;
    assert!(
        expected.contains(&connections.len()),
        "{tag}: {connections:?}"
    );
}

fn a_burst_shares_http2_connections(world: &World, probe: &Probe) {
    // Each new connection needs a query for each address family.
    let connections = || world.dns.queries("v6.example.com") / 2;
    let before = connections();
    let origin = "https://v6.example.com";
    probe.check(&format!("many 15 get {origin}/"), "15 times 200 hello");

    // On a busy machine, a slow handshake lets another request open a connection.
    assert!(connections() - before <= 5);

    probe.check(
        &format!("many 200 post {origin}/burst 2000"),
        "200 times 200 hello",
    );
    assert_eq!(world.nginx.requests("/burst", 200).len(), 200);
    let opened = connections() - before;
    assert!(opened < 60, "{opened} connections for 215 requests");

    // Some of these uploads have begun when nginx closes their connection.
    let put = format!("put {origin}/files/burst 500000");
    probe.check(&put, "201 0 bytes");
    probe.check(&format!("many 50 {put}"), "50 times 204 0 bytes");
    probe.check(&format!("get {origin}/files/burst"), "200 500000 bytes");
}

fn names_and_addresses_of_both_families_work(probe: &Probe) {
    for host in ["api.example.com", "v6.example.com", PUBLIC, PUBLIC_V6] {
        probe.check_allowed(host, ECHO);
        probe.check(
            &format!("get https://{}/", authority(host, 443)),
            "200 hello",
        );
    }

    for bytes in [10, 200 << 10, LARGE_BYTES] {
        let expected = format!("{bytes} bytes");
        probe.check(&format!("tcp {PUBLIC} {ECHO} {bytes}"), &expected);
        probe.check(&format!("tls api.example.com 443 {bytes}"), &expected);
    }
    probe.check("tls v6.example.com 443 10", "10 bytes");
}

fn failures_have_their_error_codes(probe: &Probe) {
    for host in ["api.example.com", "v6.example.com"] {
        probe.check(&format!("get http://{host}:1/"), "ConnectionRefused");
        probe.check(&format!("tcp {host} 1 4"), "ConnectionRefused");
        probe.check(&format!("udp {host} 1"), "ConnectionRefused");
    }

    probe.check_contains("get http://missing.example.com/", "NXDOMAIN");
    probe.check("tcp missing.example.com 80 4", "NameUnresolvable");
    probe.check("get https://api.example.com:80/", "TlsProtocolError");
}

fn stats_counts_the_traffic(world: &World, probe: &Probe) {
    let counters = || probe.stats(["egress_sent_bytes", "egress_received_bytes"]);

    let before = counters();
    probe.check(&format!("tcp {PUBLIC} {ECHO} 100000"), "100000 bytes");
    probe.check(
        "put http://api.example.com/files/stats 200000",
        "201 0 bytes",
    );
    std::fs::remove_file(world.nginx.file("files/stats")).unwrap();

    let after = counters();
    let [sent, received] = [0, 1].map(|index| after[index] - before[index]);
    assert!((300_000..310_000).contains(&sent), "{sent}");
    assert!((100_000..110_000).contains(&received), "{received}");
}
