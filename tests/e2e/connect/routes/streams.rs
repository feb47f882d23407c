//! gRPC, upgrades, server-sent events and long bodies, with tasks on the same node and on another one.
use super::site::{ON_NODE1, Site, VERSIONS, Visitor};
use crate::support::programs::Background;
use crate::support::quote;

const LONG_BODY_BYTES: usize = 8 << 20;

/// Creates the services that the Python programs expect.
pub(super) fn deploy(site: &Site) -> Vec<Visitor<'_>> {
    let routes = "--route socket.localhost,port=8000 --route socket.localhost/test.Echo,port=9000 \
        --route socket.localhost/h2c,port=9000,protocol=h2c";
    site.create("socket", "test_server", &format!("{ON_NODE1} {routes}"));
    site.create(
        "web",
        "test_streams",
        &format!("{ON_NODE1} --route web.localhost"),
    );
    site.serving(&["socket.localhost", "web.localhost"])
}

#[test]
fn grpc_has_trailers_and_streams_in_both_directions() {
    let Some(site) = Site::start(2) else { return };
    for visitor in deploy(&site) {
        visitor.python("calls.py");

        for version in VERSIONS {
            let echo = visitor.get(&format!("{version} --data hello socket.localhost/h2c"));
            assert_eq!(echo, "hello");
        }
    }
}

#[test]
fn websocket_and_other_upgrades_reach_a_socket() {
    let Some(site) = Site::start(2) else { return };
    for visitor in deploy(&site) {
        visitor.python("upgrades.py");
    }
}

#[test]
fn events_and_long_bodies_are_not_buffered() {
    let Some(site) = Site::start(2) else { return };
    let body = "0123456789a".repeat(LONG_BODY_BYTES / 11);
    std::fs::write(site.file("body"), &body).unwrap();
    let upload = format!("--upload-file {}", quote(site.file("body")));

    for visitor in deploy(&site) {
        for version in VERSIONS {
            // This response ends only after an hour.
            let events = format!("{version} --no-buffer web.localhost/events?ms=3600000");
            Background::start(visitor.curl(&events)).line_with("data: first");

            let echo = visitor.get(&format!("{version} {upload} web.localhost/echo"));
            assert!(echo == body, "{version}: {} bytes", echo.len());
        }
        visitor.python("bodies.py");
    }
}
