//! Tasks that send requests to routes. `guests/test/egress2` lists the commands of the probes.
use super::site::{HTTPS_PORT, ON_NODE1, Site, assert_contains};
use crate::support::machines::Machines;
use crate::support::{Cluster, wait_until};

#[test]
fn tasks_reach_routes_without_egress_and_on_nodes_without_keys() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let Some(site) = Site::start_with(|| start_nodes(&machines)) else {
        return;
    };
    machines.hub.enter(|| visit_from_tasks(&site));
}

/// The probes ask for public names. Even if a node let them out, the machines have no route and no name server.
fn start_nodes(machines: &Machines) -> Cluster {
    for number in [1, 2] {
        machines
            .machine(number)
            .set_resolver("nameserver 127.0.0.1\n");
    }

    let cluster = machines.prepare_nodes();
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok(&format!(
        "init --listen-addr {}:2377 --hostname node1",
        manager.ip
    ));

    let token = manager.ok("join-token -q worker");
    worker.ok(&format!(
        "join --listen-addr {}:2377 --hostname node2 --token {} {}:2377",
        worker.ip,
        token.trim(),
        manager.ip
    ));
    cluster
}

fn visit_from_tasks(site: &Site) {
    site.ok("update --route-nodes node.hostname==node1");

    // The last name has neither an address in the DNS nor a certificate.
    let routes = "--route shop.localhost --route *.apps.localhost --route shop.example.com --route team.localhost,allow=10.0.0.0/8";
    site.create("web", "test_http3", &format!("{ON_NODE1} {routes}"));
    site.create(
        "files",
        "test_server",
        "--route shop.localhost/files,port=8000",
    );
    site.visitor(0, HTTPS_PORT)
        .wait_for("shop.localhost/files", "200");

    // These ranges contain the addresses of the tasks, but concern only clients outside.
    site.ok(
        "update --route-rate-limit 1/h --proxy-protocol 10.0.0.0/8 --trusted-proxies 10.0.0.0/8",
    );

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
        ("get,https://team.localhost/", "403 "),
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
