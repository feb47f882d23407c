//! What a task learns about a request, and what a client learns about a broken task.
use super::site::{ON_NODE1, Site, VERSIONS, Visitor, assert_contains};

const CLIENT: &str = "127.9.9.9";
const FORGED: &str = "-H 'X-Forwarded-For: forged' -H 'x-forwarded-for: forged, forged' \
    -H 'X-Forwarded-Proto: forged' -H 'X-Forwarded-Host: forged' -H 'Forwarded: for=forged' \
    -H 'Connection: x-forwarded-for, x-forwarded-proto, x-forwarded-host'";
const COMPONENTS: [&str; 4] = [
    "two.localhost",
    "three.localhost",
    "two-h2c.localhost",
    "three-h2c.localhost",
];

#[test]
fn only_the_node_sets_the_scheme_and_the_forwarded_headers() {
    let Some(site) = Site::start(2) else { return };
    for (name, component, port) in [("two", "test_http2", 8002), ("three", "test_http3", 8003)] {
        let routes = format!("--route {name}.localhost --route {name}-h2c.localhost,protocol=h2c");
        site.create(
            name,
            component,
            &format!("{ON_NODE1} -p {port}:80 {routes}"),
        );
    }
    let route = "--route socket.localhost,port=8000";
    site.create("socket", "test_server", &format!("{ON_NODE1} {route}"));
    site.serving(&["socket.localhost"]);

    for visitor in site.serving(&COMPONENTS) {
        for version in VERSIONS {
            for host in COMPONENTS {
                check_headers(&visitor, version, host, "authority");
                assert_contains(
                    &visitor.get(&format!("{version} {FORGED} {host}/scheme")),
                    "Https",
                );
            }
            check_headers(&visitor, version, "socket.localhost", "host");
        }

        // HTTP/1.1 allows only one such header (RFC 9113, 8.2.3).
        let head = visitor.get("--http2 -H cookie:a=1 -H cookie:b=2 socket.localhost");
        assert_contains(&head, "cookie: a=1; b=2");
    }

    // The client of a published port cannot pretend to be a node.
    let pretence = "-H x-forwarded-proto:https --request-target https://two.localhost/scheme";
    for (index, port) in [(0, 8002), (0, 8003), (1, 8003)] {
        let scheme = site
            .visitor(index, port)
            .get(&format!("{pretence} http://two.localhost"));
        assert_contains(&scheme, "Http)");
    }
}

fn check_headers(visitor: &Visitor, version: &str, host: &str, host_field: &str) {
    let head = visitor.get(&format!(
        "{version} --interface {CLIENT} {FORGED} {host}:7443/headers"
    ));
    assert!(!head.contains("forged"), "{head}");

    for (name, value) in [
        (host_field, format!("{host}:7443").as_str()),
        ("x-forwarded-host", &format!("{host}:7443")),
        ("x-forwarded-for", CLIENT),
        ("x-forwarded-proto", "https"),
    ] {
        let lines: Vec<_> = head.lines().filter(|line| line.starts_with(name)).collect();
        assert_eq!(lines, [format!("{name}: {value}")], "{version}: {head}");
    }
}

#[test]
fn a_broken_response_does_not_look_complete() {
    let Some(site) = Site::start(2) else { return };
    let flags = "--replicas 3 --route socket.localhost,port=8000";
    site.create("socket", "test_server", &format!("{ON_NODE1} {flags}"));
    site.create(
        "two",
        "test_http2",
        &format!("{ON_NODE1} --route two.localhost"),
    );

    for visitor in site.serving(&["socket.localhost", "two.localhost"]) {
        for version in VERSIONS {
            let status = visitor.status(&format!("{version} socket.localhost/garbage"));
            assert_eq!(status, "502");

            for url in ["socket.localhost/cut", "two.localhost/trap-in-body"] {
                assert_contains(&visitor.get(&format!("{version} --fail {url}")), "curl: (");
            }
        }
    }

    // A task may close a kept connection at any time.
    for visitor in site.serving(&[]) {
        visitor.h2load(200, "https://socket.localhost/last");
    }
}
