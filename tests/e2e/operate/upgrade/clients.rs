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
#[ignore = "needs version 0.4.0; cargo xtask test --full builds it and runs this"]
fn data_that_an_old_manager_cannot_keep_is_not_deleted_in_silence() {
    let Some(old) = old_program(V0_4) else { return };
    let mut cluster = old_node(&old);
    let new = cluster.join("manager");
    cluster.nodes[0].program = minicloud().into();

    let folder = cluster.folder().join("shop");
    let file = "services: {web: {image: rng, volumes: ['data:/data']}}\nvolumes: {data: {}}";
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("compose.yml"), file).unwrap();

    for node in [&cluster.nodes[0], &cluster.nodes[new]] {
        let warns = |command: &str| {
            let output = node.command(command).current_dir(&folder).output().unwrap();
            let text = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{command}: {text}");
            text.contains("the data of 'shop_data' is deleted for good")
        };

        warns("compose up -d --wait");
        warns("volume snapshot create shop_data first");
        assert!(warns("volume restore --force shop_data@first"));
        assert!(!warns("volume restore --force --purge shop_data@first"));
        assert!(warns("compose down -v"));

        for (command, is_warned) in [
            ("volume rm shop_data", true),
            ("volume prune --all", true),
            ("volume rm --purge shop_data", false),
        ] {
            assert!(!warns("volume restore shop_data@first"));
            assert_eq!(warns(command), is_warned, "{command}");
        }
        warns("volume snapshot rm shop_data@first");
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

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --full builds it and runs this"]
fn both_command_lines_deploy_to_both_nodes() {
    let Some(old) = old_program(V0_4) else { return };
    for (mut cluster, program) in [
        (old_node(&old), minicloud().into()),
        (Cluster::new(), old.clone()),
    ] {
        let path = cluster.folder().join("compose.yml");
        let node = &mut cluster.nodes[0];
        node.program = program;
        let write = |settings: &str| {
            std::fs::write(
                &path,
                format!("{{name: shop, services: {{web: {{image: rng, {settings}}}}}}}"),
            )
            .unwrap();
            quote(&path)
        };

        node.ok(&format!("stack deploy -c {} shop", write("")));
        let deployed = node.ok(&format!("deploy -f {}", write("environment: {A: 1}")));
        assert!(deployed.contains("Service shop_web  updated"), "{deployed}");
        let stuck = write("deploy: {placement: {constraints: [node.hostname==none]}}");
        let error = node.refused(&format!("deploy --timeout 8s -f {stuck}"));
        assert!(
            error.contains("the deployment of shop was rolled back"),
            "{error}"
        );
        node.ok("stack rm shop");
    }
}

#[test]
#[ignore = "needs version 0.4.0; cargo xtask test --full builds it and runs this"]
fn an_old_command_line_leaves_a_running_deployment_alone() {
    let Some(old) = old_program(V0_4) else { return };
    let mut cluster = Cluster::new();
    let path = cluster.folder().join("compose.yml");
    let (node, deploy) = (&mut cluster.nodes[0], format!("deploy -f {}", quote(&path)));
    let file = "{name: shop, services: {web: {image: rng}}}";
    std::fs::write(&path, file).unwrap();
    node.ok(&deploy);

    let stuck = "rng, deploy: {placement: {constraints: [node.hostname==none]}}";
    std::fs::write(&path, file.replace("rng", stuck)).unwrap();
    let running = Background::start(node.command(&deploy));
    running.line_with("Service shop_web  updated");

    node.program = old;
    let error = node.refused(&deploy);
    assert!(
        error.contains("deployment 2 of shop has not ended"),
        "{error}"
    );
    assert!(
        node.ok("service inspect shop_web")
            .contains("node.hostname")
    );
    node.program = minicloud().into();
    assert_eq!(node.rows("stack history shop")[1]["state"], "running");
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
