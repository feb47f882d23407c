//! The command line of one version with a node of another.
use super::{V0_2, V0_3, V0_4, old_node, old_program};
use crate::support::programs::{Background, minicloud};
use crate::support::{Cluster, Node, guest, quote, wait_for};

#[test]
#[ignore = "needs the old versions; cargo xtask test --full builds them and runs this"]
fn an_old_command_line_works_with_this_node() {
    for version in [V0_2, V0_3, V0_4] {
        let Some(old) = old_program(version) else {
            continue;
        };
        let mut cluster = Cluster::new();
        let node = &mut cluster.nodes[0];
        node.ok("update --http-port 8080 --https-port 8443");
        node.ok("service create --name web --route web.localhost --egress none rng");
        wait_for("a certificate is issued", || {
            node.ok("events --since 1h --until 0s").find("certificate")
        });

        node.program = old;
        let mut events = Background::start(node.command("events --since 1h --until 0s"));
        events.line_with("web");
        assert_eq!(events.code(), Some(0), "{version}");

        use_the_usual_commands(node);
        node.ok("leave --force");
        assert!(!node.data_dir.exists(), "{version}");
    }
}

#[test]
#[ignore = "needs the old versions; cargo xtask test --full builds them and runs this"]
fn this_command_line_works_with_an_old_node() {
    for version in [V0_2, V0_3, V0_4] {
        let Some(old) = old_program(version) else {
            continue;
        };
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.program = minicloud().into();
        node.ok("service create --name web rng");

        use_the_usual_commands(node);
        if version == V0_2 {
            let error = node.refused("run --rm -i rng");
            assert!(error.contains("--interactive needs version 0.3"), "{error}");
        }
        node.ok("leave --force");
    }
}

#[test]
#[ignore = "needs version 0.2.0; cargo xtask test --full builds it and runs this"]
fn run_works_while_another_manager_has_version_0_2() {
    let Some(old) = old_program(V0_2) else { return };
    let mut cluster = old_node(&old);
    let new = cluster.join("manager");
    run_a_task(&cluster.nodes[new]);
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
