//! Redirects, lists of addresses, passwords, and the health endpoint of a node.
use super::site::{HTTP_PORT, HTTPS_PORT, Site, assert_contains};
use crate::support::programs::run_with_input;
use crate::support::quote;

#[test]
fn a_private_route_admits_only_its_addresses_and_users() {
    let Some(site) = Site::start(2) else { return };
    let hash = format!(
        "{} hash-password ops",
        quote(&site.cluster.nodes[0].program)
    );
    let user = run_with_input(&hash, "\u{feff}ses:äme\r\n".as_bytes()).out;
    let (friend, stranger) = (site.cluster.address(50), site.cluster.address(51));

    let routes = format!(
        "--route shop.localhost --route www.shop.localhost,redirect=shop.localhost \
         --route shop.localhost/headers,{} --route *.team.localhost,allow={friend}",
        user.trim()
    );
    site.create("web", "test_http3", &routes);

    // A new release without the rules exposes nothing.
    site.create(
        "next",
        "test_http3",
        "--route shop.localhost/headers --weight 100",
    );

    for visitor in site.serving(&["shop.localhost"]) {
        visitor.wait_for("www.shop.localhost", "308");
        let location = visitor.variable("redirect_url", "www.shop.localhost:7443/a?b");
        assert_eq!(location, "https://shop.localhost:7443/a?b");

        let from = |address| {
            format!("--interface {address} -H 'X-Forwarded-For: {friend}' a.team.localhost")
        };
        visitor.wait_for(&from(friend), "200");
        assert_eq!(visitor.status(&from(stranger)), "403");

        assert_contains(
            &visitor.get("-i shop.localhost/headers"),
            "www-authenticate: Basic",
        );
        for (request, status) in [
            ("-u ops:ses:äme shop.localhost/headers", "200"),
            ("-u ops:ses shop.localhost/headers", "401"),
            ("-u other:ses:äme shop.localhost/headers", "401"),
            ("-H 'Authorization: Basic !' shop.localhost/headers", "401"),
            ("shop.localhost/%68eaders", "400"),
        ] {
            assert_eq!(visitor.status(request), status, "{request}");
        }
    }

    // Guessing is limited, and does not lock out those who know the password.
    let visitor = site.visitor(0, HTTPS_PORT);
    visitor.wait_for("-u ops:guess shop.localhost/headers", "429");
    let right = "-u ops:ses:äme shop.localhost/headers";
    assert_eq!(visitor.status(right), "200");

    // The answer to a guess beyond the limit says nothing about the password. A client gets a new
    // attempt every few seconds, which can happen between its two requests.
    let is_refused = |number| {
        let from = format!("--interface {}", site.cluster.address(number));
        let wrong = format!("{from} -u ops:guess shop.localhost/headers");
        visitor.wait_for(&wrong, "429");
        visitor.status(&format!("{from} {right}")) == "429"
    };
    assert!((51..54).any(is_refused));
}

#[test]
fn the_health_endpoint_of_a_node_reports_its_drain() {
    let Some(site) = Site::start(2) else { return };
    site.create("web", "test_http3", "--route shop.localhost");
    let visitors = site.serving(&["shop.localhost"]);

    let path = "/.well-known/minicloud/health";
    let (by_name, by_address) = (
        format!("shop.localhost{path}"),
        format!("http://192.0.2.1{path}"),
    );
    let plain = site.visitor(1, HTTP_PORT);
    assert_eq!(visitors[1].get(&by_name), "ok\n");
    assert_eq!(
        plain.get(&format!("--http1.0 -H Host: {by_address}")),
        "ok\n"
    );

    site.ok("node update --availability drain node2");
    plain.wait_for(&by_address, "503");
    assert_eq!(visitors[1].get(&by_name), "draining\n");
    assert_eq!(visitors[0].status(&by_name), "200");
    visitors[1].wait_for("shop.localhost", "200");

    site.ok("node update --availability active node2");
    plain.wait_for(&by_address, "200");
}
