//! `cargo install` from the last commit of this repository.
use std::fs;
use std::path::Path;

use crate::support::laptop::Laptop;
use crate::support::programs::in_target;
use crate::support::{Cluster, deploy_dockercoins, quote, wait_until};

#[test]
#[ignore = "makes a release build; cargo xtask test --full runs it"]
fn cargo_installs_a_binary_that_runs_dockercoins() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .unwrap();
    let mut cluster = Cluster::empty();
    let root = cluster.folder().join("installed");

    // The dependencies stay for the next run. Cargo would also reuse our own packages from another commit.
    let target = in_target("installed");
    for entry in fs::read_dir(target.join("release/.fingerprint"))
        .into_iter()
        .flatten()
    {
        let entry = entry.unwrap();
        if entry.file_name().to_string_lossy().starts_with("minicloud") {
            fs::remove_dir_all(entry.path()).unwrap();
        }
    }

    let url = quote(format!("file://{}", repository.display()));
    let line = format!(
        "HOME={} cargo install --locked --git {url} --root {} --target-dir {} minicloud",
        quote(std::env::var("HOME").unwrap()),
        quote(&root),
        quote(&target)
    );
    Laptop::new(None).ok(&line);

    cluster.add_node();
    let node = &mut cluster.nodes[0];
    node.program = root.join("bin/minicloud");
    node.ok(&format!("init --listen-addr {} --dns-addr off", node.ip));
    deploy_dockercoins(node);
    wait_until("DockerCoins mines", || {
        node.http(8000, "/json").is_some_and(super::shows_coins)
    });
}
