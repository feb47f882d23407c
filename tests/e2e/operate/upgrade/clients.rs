//! The command line of one version with a node of another.
use std::path::Path;

use super::{TOO_OLD, V0_5, old_node, old_program};
use crate::connect::routes::site::assert_contains;
use crate::support::programs::minicloud;
use crate::support::{Cluster, DNS_PORT, Node, guest, quote};

#[test]
#[ignore = "needs the old versions; cargo xtask test --part upgrade builds them and runs this"]
fn an_old_command_line_is_refused_and_a_private_route_stays_private() {
    let mut cluster = Cluster::new();
    let file = cluster.folder().join("compose.yml");
    let node = &mut cluster.nodes[0];
    node.ok("update --http-port 8080 --https-port 8443");
    node.ok("service create --name shop_web --route web.localhost,allow=192.0.2.7 rng");
    let before = node.rows("service inspect shop_web")[0]["spec"].clone();
    std::fs::write(&file, "services: {web: {image: rng}}").unwrap();

    for old in TOO_OLD.into_iter().filter_map(old_program) {
        node.program = old;
        assert_contains(
            &node.refused(&format!("stack deploy -c {} shop", quote(&file))),
            "this command line is too old",
        );
    }
    node.program = minicloud().into();
    assert_eq!(node.rows("service inspect shop_web")[0]["spec"], before);
}

#[test]
#[ignore = "needs the old versions; cargo xtask test --part upgrade builds them and runs this"]
fn this_command_line_only_stops_an_old_node() {
    for old in TOO_OLD.into_iter().filter_map(old_program) {
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.program = minicloud().into();
        for command in ["service create rng", "compose -p shop down -v"] {
            assert_contains(&node.refused(command), "stop all nodes");
        }

        node.ok("stop");
        node.ok("start");
        node.ok("service create rng");
    }
}

#[test]
#[ignore = "needs the old versions; cargo xtask test --part upgrade builds them and runs this"]
fn an_old_node_cannot_join() {
    let mut cluster = Cluster::new();
    let (token, manager) = (
        cluster.nodes[0].ok("join-token -q worker"),
        cluster.nodes[0].ip,
    );
    let ip = cluster.add_node().ip;

    for old in TOO_OLD.into_iter().filter_map(old_program) {
        cluster.nodes[1].program = old;
        let error = cluster.nodes[1].refused(&format!(
            "join --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT} --token {} {manager}:2377",
            token.trim()
        ));
        assert_contains(&error, "accepts no node older than minicloud 0.5");
    }
}

#[test]
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn the_previous_release_works_as_the_command_line_and_as_the_node() {
    let Some(old) = old_program(V0_5) else { return };
    for (mut cluster, program) in [
        (old_node(&old), minicloud().into()),
        (Cluster::new(), old.clone()),
    ] {
        let path = cluster.folder().join("compose.yml");
        let node = &mut cluster.nodes[0];
        node.program = program;
        node.ok("service create --name web rng");
        use_the_usual_commands(node);
        deploy(node, &path);
        node.ok("leave --force");
    }
}

fn use_the_usual_commands(node: &Node) {
    for command in [
        "version",
        "info",
        "node ls",
        "node inspect self",
        "node ps",
        "network create back",
        "network inspect back",
        "volume create data",
        "volume ls",
        "images",
        "image inspect rng",
        "service update --network-add back --env-add A=1 web",
        "service scale web=2",
        "service rollback web",
        "service ls",
        "service ps web",
        "service inspect --pretty web",
        "service logs web",
        "stats --no-stream",
        "service rm web",
    ] {
        node.ok(command);
    }
    run_a_task(node);
}

fn deploy(node: &Node, path: &Path) {
    let write = |settings: &str| {
        let file = format!("{{name: shop, services: {{web: {{image: rng, {settings}}}}}}}");
        std::fs::write(path, file).unwrap();
        quote(path)
    };

    node.ok(&format!("stack deploy -c {} shop", write("")));
    let deployed = node.ok(&format!("deploy -f {}", write("environment: {A: 1}")));
    assert_contains(&deployed, "Service shop_web  updated");
    node.ok("stack rm shop");
}

fn run_a_task(node: &Node) {
    let program = quote(guest("test-cli2"));
    let printed = node.ok(&format!("run --rm {program} hello"));
    assert!(printed.contains("hello"), "{printed}");
    assert_eq!(
        node.cli(&format!("run --rm {program} exit 1"))
            .status
            .code(),
        Some(1)
    );
}
