//! The command or the leader dies while a preview is created or removed.

use super::{Project, objects, volumes_with};
use crate::connect::routes::site::Site;
use crate::support::programs::Background;
use crate::support::{Cluster, Node, wait_for, wait_until};

const COMPOSE: &str = "
services:
  web: {image: ./web.wasm, x-routes: [shop.test], volumes: [data:/data], secrets: [token], configs: [settings]}
volumes: {data: {}}
secrets: {token: {content: a}}
configs: {settings: {content: b}}
";
const CONTENT: &str = "the content of production";

/// `pauses` are the times in milliseconds between the start of the work and the kills.
fn kill_during_creation_and_removal(pauses: &[u64]) {
    let Some(site) = Site::start_with(|| Cluster::with_managers(3)) else {
        return;
    };
    let (shop, nodes) = (Project::new(&site, COMPOSE), &site.cluster.nodes);
    shop.ok("deploy");
    shop.write("data", &CONTENT.repeat(1 << 20));
    shop.ok("volume cp data shop_data:/data");
    let copies = || {
        nodes
            .iter()
            .map(|node| volumes_with(node, CONTENT))
            .sum::<usize>()
    };
    let in_production = copies();

    let state = |node: &Node| {
        Some(
            node.json("preview ls")?[0]["state"]
                .as_str()
                .unwrap_or("none")
                .to_owned(),
        )
    };
    for pause_ms in pauses {
        for (command, before) in [
            ("deploy --preview pr-1 --with-data", "none"),
            ("preview rm shop-pr-1", "open"),
        ] {
            let leader = wait_for("a leader", || site.cluster.leader(0));
            let other = &nodes[(leader + 1) % 3];
            let running = Background::start(shop.command(other, command));
            while state(other).is_none_or(|now| now == before) && running.pending_line().is_none() {
            }
            std::thread::sleep(std::time::Duration::from_millis(*pause_ms));
            nodes[leader].kill();
            drop(running);
            nodes[leader].ok("start");

            if before == "none" {
                wait_until("the cluster has completed the preview", || {
                    other.running("shop-pr-1_web").len() == 1
                });
                assert_eq!(
                    other.ok("volume ls -q --filter name=pr-1"),
                    "shop-pr-1_data\n"
                );
                wait_until("the clone has the data", || copies() == in_production + 1);
            } else {
                wait_until("the cluster has removed the preview", || {
                    state(other).is_some_and(|now| now == "none")
                });
                assert_eq!(objects(other, "pr-1"), [""; 0]);
                wait_until("the clone is purged", || copies() == in_production);
            }
        }
    }
}

#[test]
fn the_cluster_completes_what_a_killed_command_and_leader_have_begun() {
    kill_during_creation_and_removal(&[0]);
}

#[test]
#[ignore = "kills the leader twelve times; cargo xtask test --full runs it"]
fn it_does_so_at_any_moment() {
    kill_during_creation_and_removal(&[10, 30, 60, 120, 250, 500]);
}
