//! Which nodes open which ports, and when.
use std::net::TcpListener;

use super::site::{HTTP_PORT, HTTPS_PORT, Site, assert_contains};
use crate::support::namespace::Namespace;
use crate::support::programs::{installed, output};
use crate::support::{Cluster, quote, wait_until};

const PORTS: [u16; 2] = [HTTP_PORT, HTTPS_PORT];
const UNPRIVILEGED: &str = "setpriv --bounding-set -net_bind_service --inh-caps -net_bind_service";

#[test]
fn ports_are_open_only_on_selected_nodes_and_while_a_route_exists() {
    let Some(site) = Site::start(2) else { return };
    site.create("web", "test_streams", "");
    wait_until_closed(&site, 0, PORTS);

    let printed = site.ok("service update --route-add shop.localhost web");
    assert_contains(&printed, "https://shop.localhost:7443");
    wait_until_open(&site, 0, PORTS);
    wait_until_open(&site, 1, PORTS);

    site.ok("node update --label-add edge=yes node2");
    site.ok("update --route-nodes edge=yes");
    wait_until_closed(&site, 0, PORTS);
    wait_until_open(&site, 1, PORTS);

    site.ok("node update --label-rm edge node2");
    wait_until_closed(&site, 1, PORTS);

    assert_contains(
        &site.ok("update --route-nodes edge=typo"),
        "no node answers",
    );
    site.ok("update --route-nodes all");
    wait_until_open(&site, 0, PORTS);
    wait_until_open(&site, 1, PORTS);

    let _other_program = TcpListener::bind((site.cluster.nodes[1].ip, 7555)).unwrap();
    assert_contains(
        &site.ok("update --https-port 7555"),
        "on node2, port 7555 is not open",
    );

    // One port changes its protocol.
    site.ok("update --http-port 7443 --https-port 7444");
    wait_until_open(&site, 1, [7443, 7444]);
    wait_until_closed(&site, 1, [HTTP_PORT]);

    site.ok("service rm web");
    wait_until_closed(&site, 0, [7443, 7444]);
    wait_until_closed(&site, 1, [7443, 7444]);
}

#[test]
fn a_service_keeps_port_80_until_it_leaves_it_to_the_routes() {
    let Some((_machine, site)) = on_own_machine("env") else {
        return;
    };
    let node = &site.cluster.nodes[0];
    site.create("legacy", "test_streams", "-p 80:80");

    let error = node.refused("service create --name web --route shop.localhost hasher");
    assert_contains(&error, "port 80/tcp, which service 'legacy' publishes");
    site.visitor(0, 80).wait_for("http://shop.localhost", "200");

    let printed = site.ok("service update --publish-rm 80 --route-add shop.localhost legacy");
    assert!(!printed.contains("ACME"), "{printed}");
    wait_until_open(&site, 0, [80, 443]);
    assert_eq!(redirect(&site, 80), "https://shop.localhost/");

    let error = node.refused("service create --name late -p 443:80 hasher");
    assert_contains(&error, "service 'legacy'");
}

#[test]
fn an_unprivileged_node_uses_8080_and_8443_and_says_so() {
    let Some((_machine, site)) = on_own_machine(UNPRIVILEGED) else {
        return;
    };

    let node = &site.cluster.nodes[0];
    site.create("early", "test_streams", "-p 8443:80");
    site.ok("service update --publish-rm 80 early");

    let printed = site.create("web", "test_streams", "--route shop.localhost");
    for part in ["https://shop.localhost:8443", "8080", "ACME"] {
        assert_contains(&printed, part);
    }
    wait_until_open(&site, 0, [8080, 8443]);
    assert_eq!(redirect(&site, 8080), "https://shop.localhost:8443/");
    assert_contains(&site.ok("info"), "8443 instead of 443");

    for command in [
        "service create --name late -p 8443:80 hasher",
        "service rollback early",
    ] {
        let error = node.refused(command);
        assert_contains(&error, "the routes of service 'web' use port 8443/tcp");
    }

    site.ok("service rm web");
    site.create("legacy", "test_streams", "-p 8080:80");
    let printed = site.create("web", "test_streams", "--route shop.localhost");
    assert_contains(&printed, "legacy");
    site.visitor(0, 8443).wait_for("shop.localhost", "200");
    assert_eq!(
        site.visitor(0, 8080).get("http://shop.localhost"),
        "legacy-1 /"
    );

    site.ok("service rm legacy");
    wait_until_open(&site, 0, [8080, 8443]);
}

/// Starts a node with the default ports, through the program `launcher`.
fn on_own_machine(launcher: &str) -> Option<(Namespace, Site)> {
    if !installed(&["curl", "setpriv"]) {
        return None;
    }
    let machine = Namespace::create("routes")?;
    let mut cluster = Cluster::empty();
    cluster.add_node();

    let node = &mut cluster.nodes[0];
    node.namespace = Some(machine.name().to_owned());
    output(&format!(
        "ip netns exec {} {launcher} {} --data-dir {} init --listen-addr {}:2377",
        machine.name(),
        quote(&node.program),
        quote(&node.data_dir),
        node.ip
    ));
    Some((machine, Site::of(cluster)))
}

fn redirect(site: &Site, port: u16) -> String {
    let url = format!("http://shop.localhost:{port}");
    site.visitor(0, port).variable("redirect_url", &url)
}

#[track_caller]
fn wait_until_open(site: &Site, index: usize, [http, https]: [u16; 2]) {
    site.visitor(index, http)
        .wait_for("http://shop.localhost", "308");
    site.visitor(index, https).wait_for("shop.localhost", "200");
}

#[track_caller]
fn wait_until_closed(site: &Site, index: usize, ports: impl IntoIterator<Item = u16>) {
    for port in ports {
        let visitor = site.visitor(index, port);
        wait_until(&format!("port {port} is closed"), || !visitor.can_connect());
    }
}
