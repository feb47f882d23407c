//! Tasks that send requests to routes. `guests/test/egress2` lists the commands of the probes.
use super::site::{HTTPS_PORT, ON_NODE1, Site, assert_contains};
use crate::support::wait_until;

#[test]
fn tasks_reach_routes_without_egress_and_on_nodes_without_keys() {
    let Some(site) = Site::start(2) else { return };
    site.ok("update --route-nodes node.hostname==node1");

    // The last name has neither an address in the DNS nor a certificate.
    let routes = "--route shop.localhost --route *.apps.localhost --route shop.example.com";
    site.create("web", "test_http3", &format!("{ON_NODE1} {routes}"));
    site.create(
        "files",
        "test_server",
        "--route shop.localhost/files,port=8000",
    );
    site.visitor(0, HTTPS_PORT)
        .wait_for("shop.localhost/files", "200");

    for version in [2, 3] {
        let port = 8000 + version;
        site.create(
            &format!("probe{version}"),
            &format!("test_egress{version}"),
            &format!("--mode global --egress none -p published={port},target=80,mode=host"),
        );

        for node in &site.cluster.nodes {
            eprintln!("WASI 0.{version} on {}", node.ip);
            wait_until("the probe answers", || node.http(port, "/").is_some());
            check(|command| node.http(port, &format!("/{command}")).unwrap().1);
        }
    }
}

fn check(ask: impl Fn(&str) -> String) {
    for (command, expected) in [
        ("get,https://shop.localhost/", "200 GET / on web-1"),
        ("get,https://shop.localhost:7443/files", "200 files-1"),
        ("get,https://a.apps.localhost/scheme", "Https"),
        (
            "get,https://shop.example.com/headers",
            "x-forwarded-for: 10.",
        ),
        (
            "post,https://shop.example.com/body,300000",
            "200 300000 bytes",
        ),
        (
            "put,https://shop.example.com/body,300000",
            "200 300000 bytes",
        ),
        ("tls,a.apps.localhost,443,0", "not found"),
        ("tls,shop.localhost,443,100000", "files-1 GET /files/tls"),
        ("tls,shop.localhost,7443,10", "files-1 GET /files/tls"),
        ("get,https://other.example.com/", "HttpRequestDenied"),
    ] {
        assert_contains(&format!("{command}: {}", ask(command)), expected);
    }

    // The name of a route opens no other port of its tasks.
    let answer = ask("get,http://shop.localhost:8000/files");
    assert!(!answer.starts_with("200"), "{answer}");
}
