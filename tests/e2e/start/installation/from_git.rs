//! The binary that `cargo xtask test --full` has installed with `cargo install --git`.
use crate::support::programs::{DEVELOPMENT_BUILD, minicloud, skip};
use crate::support::{Cluster, deploy_dockercoins, wait_until};

#[test]
#[ignore = "needs a release build; cargo xtask test --full runs it"]
fn cargo_installs_a_binary_that_runs_dockercoins() {
    if minicloud() == DEVELOPMENT_BUILD {
        return skip("run 'cargo xtask test --full', which installs the binary");
    }

    let mut cluster = Cluster::empty();
    cluster.add_node();
    let node = &cluster.nodes[0];
    node.ok(&format!("init --listen-addr {} --dns-addr off", node.ip));
    deploy_dockercoins(node);
    wait_until("DockerCoins mines", || {
        node.http(8000, "/json").is_some_and(super::shows_coins)
    });
}
