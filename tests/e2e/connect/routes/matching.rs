//! Which service gets a request, and what the node answers if there is none.
use super::site::{HTTP_PORT, Site, VERSIONS, Visitor};
use crate::support::wait_until;

#[test]
fn the_longest_match_gets_the_request() {
    let Some(site) = Site::start(1) else { return };
    for (name, flags) in [
        ("api", "--route shop.localhost/api --route api.localhost/v1"),
        ("web", "--route shop.localhost --route www.apps.localhost"),
        ("admin", "--route shop.localhost/api/admin"),
        ("apps", "--route *.apps.localhost"),
    ] {
        site.create(name, "test_streams", flags);
    }
    let urls = ["shop.localhost", "api.localhost/v1", "a.apps.localhost"];
    let visitor = &site.serving(&urls)[0];

    for version in VERSIONS {
        check_matches(visitor, version);
        check_misses(visitor, version);
    }

    let plain = site.visitor(0, HTTP_PORT);
    let url = "http://shop.localhost:7080/api/a%20b?c=d";
    assert_eq!(plain.status(&format!("--data order {url}")), "308");
    assert_eq!(
        plain.variable("redirect_url", url),
        "https://shop.localhost:7443/api/a%20b?c=d"
    );
    assert_eq!(plain.status("http://evil.example.com/"), "404");

    // Browsers assume `http` if an address has a port.
    assert_eq!(
        visitor.variable("redirect_url", "http://shop.localhost:7443/a"),
        "https://shop.localhost:7443/a"
    );

    site.ok("service scale admin=0");
    visitor.wait_for("shop.localhost/api/admin", "503");

    site.ok("service update --route-rm shop.localhost/api api");
    wait_until("the shorter route applies", || {
        visitor.get("shop.localhost/api") == "web-1 /api"
    });
}

fn check_matches(visitor: &Visitor, version: &str) {
    let used = visitor.variable("http_version", &format!("{version} shop.localhost"));
    assert_eq!(format!("--http{used}"), version);

    for (host, path, service) in [
        ("shop.localhost", "/", "web"),
        ("shop.localhost", "/apis", "web"),
        ("shop.localhost", "//a%2Fb/.well-known", "web"),
        ("shop.localhost", "/api?next=/../admin", "api"),
        ("shop.localhost", "/api/a%20b", "api"),
        ("shop.localhost", "/api/admin/users", "admin"),
        ("SHOP.localhost:7443", "/api/", "api"),
        ("shop.localhost.", "/api", "api"),
        ("a.apps.localhost", "/", "apps"),
        ("www.apps.localhost", "/", "web"),
    ] {
        let answer = visitor.get(&format!("{version} {host}{path}"));
        assert_eq!(answer, format!("{service}-1 {path}"), "{version} {host}");
    }
}

fn check_misses(visitor: &Visitor, version: &str) {
    for (request, status) in [
        ("api.localhost/v2", "404"),
        ("-H host:other.localhost shop.localhost", "404"),
        ("-H host:apps.localhost shop.localhost", "404"),
        ("-H host:a.b.apps.localhost shop.localhost", "404"),
        ("api.localhost/v1/../private", "400"),
        ("api.localhost/v1/%2e%2E/private", "400"),
        ("api.localhost/v1/..%2fprivate", "400"),
        ("shop.localhost/%61pi", "400"),
        ("shop.localhost//api/x", "400"),
        ("shop.localhost/x/../api", "400"),
        ("shop.localhost/x%2Fy/../api", "400"),
        ("shop.localhost/api/./admin", "400"),
        ("shop.localhost/api/admin;x", "400"),
    ] {
        let request = format!("{version} {request}");
        assert_eq!(visitor.status(&request), status, "{request}");
    }
}
