//! A removed volume can be brought back, until its time is over or its disk needs the space.
use std::fs;

use crate::run::copies::volume_files;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, quote, wait_until};

fn put(cluster: &Cluster, volume: &str, content: impl AsRef<[u8]>) {
    let file = cluster.folder().join("text");
    fs::write(&file, content).unwrap();
    cluster.nodes[0].ok(&format!("volume cp {} {volume}:", quote(&file)));
}

fn create(cluster: &Cluster, volume: &str, content: impl AsRef<[u8]>) {
    cluster.nodes[0].ok(&format!("volume create {volume}"));
    put(cluster, volume, content);
}

fn get(cluster: &Cluster, volume: &str) -> String {
    let file = cluster.folder().join("found");
    cluster.nodes[0].ok(&format!("volume cp {volume}:text {}", quote(&file)));
    fs::read_to_string(file).unwrap()
}

/// Returns what the command says on standard error.
fn notes(node: &Node, command: &str) -> String {
    let output = node.cli(command);
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{command}: {notes}");
    notes
}

fn deleted(node: &Node) -> Vec<String> {
    let names = node.ok("volume ls --deleted --format '{{.Name}}'");
    names.lines().map(str::to_owned).collect()
}

#[test]
fn each_removal_can_be_undone() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create(&cluster, "data", "first");
    node.ok("volume snapshot create data s");

    let said = notes(node, "volume rm data");
    assert!(
        said.contains("kept for 24 hours") && said.contains("'minicloud volume undelete data'"),
        "{said}"
    );
    assert_eq!(node.ok("volume ls -q"), "");
    assert_eq!(node.ok("volume snapshot ls -q"), "data@s\n");

    // The name is free at once.
    create(&cluster, "data", "second");
    assert!(node.refused("volume undelete data").contains("--force"));
    assert!(
        node.refused("volume undelete --name 'a b' data")
            .contains("invalid volume name")
    );
    node.ok("volume undelete --name first data");
    assert_eq!(
        [get(&cluster, "first"), get(&cluster, "data")],
        ["first", "second"]
    );

    assert!(notes(node, "volume restore --force data@s").contains("undelete --force data"));
    assert_eq!(get(&cluster, "data"), "first");
    node.ok("volume undelete --force data");
    assert_eq!(get(&cluster, "data"), "second");

    node.ok("volume snapshot rm data@s");
    assert_eq!(node.ok("volume prune"), "");
    assert_eq!(node.ok("volume prune --all"), "data\nfirst\n");
    assert_eq!(deleted(node), ["data", "data", "data@s", "first"]);

    node.ok("stop");
    node.ok("start");
    node.ok("volume undelete data");
    node.ok("volume undelete data@s");
    assert_eq!(
        [get(&cluster, "data"), get(&cluster, "data@s")],
        ["second", "first"]
    );
    assert!(
        node.refused("volume undelete other")
            .contains("no such deleted volume: other")
    );

    node.ok("volume rm --purge data data@s");
    node.ok(&format!(
        "volume rm --purge {}",
        node.ok("volume ls --deleted -q").replace('\n', " ")
    ));
    assert_eq!((deleted(node), volume_files(node)), (vec![], vec![]));
}

#[test]
fn the_data_is_deleted_when_its_time_is_over() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("update --volume-keep-deleted 2s --volume-copies 2");
    create(&cluster, "data", "text");
    crate::run::copies::wait_for_copies(node, 2);

    assert!(notes(node, "volume rm data").contains("kept for 2 seconds"));
    wait_until("the data is deleted", || {
        cluster
            .nodes
            .iter()
            .all(|node| volume_files(node).is_empty())
    });
    assert_eq!(deleted(node), [""; 0]);
    let events = node.ok("events --since 1h --until 0s --filter type=volume");
    assert!(events.contains("purged"), "{events}");

    node.ok("update --volume-keep-deleted 0s --volume-copies 1");
    create(&cluster, "data", "text");
    assert_eq!(notes(node, "volume rm data"), "");
    assert!(volume_files(node).is_empty());
}

#[test]
fn a_disk_that_gets_full_drops_the_oldest_first() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let Some(_disk) = SmallDisk::mount(&node.data_dir.join("volumes"), 60) else {
        return;
    };
    for name in ["older", "newer"] {
        create(&cluster, name, vec![1; 14 << 20]);
        node.ok(&format!("volume rm {name}"));
    }
    assert_eq!(deleted(node), ["newer", "older"]);

    create(&cluster, "present", vec![1; 14 << 20]);
    wait_until("the older one is dropped", || deleted(node) == ["newer"]);
    let events =
        node.ok("events --since 1h --until 0s --filter type=volume --filter event=dropped");
    assert!(
        events.contains("older") && events.contains("nearly full"),
        "{events}"
    );

    wait_until("its files are gone", || volume_files(node).len() <= 3);
    node.ok("volume undelete newer");
}

#[test]
fn the_node_of_a_project_stays_until_its_removed_volumes_expire() {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let (node, file) = (&cluster.nodes[0], cluster.folder().join("compose.yml"));
    let text = "services: {db: {image: redis, volumes: ['data:/data']}}\nvolumes: {data: {}}";
    fs::write(&file, text).unwrap();
    let compose = |command: &str| {
        notes(
            node,
            &format!("compose -p shop -f {} {command}", quote(&file)),
        )
    };

    compose(&format!("up -d --address {}", node.ip));
    put(&cluster, "shop_data", "precious");
    assert!(compose("down -v").contains("volume undelete shop_data"));
    assert!(!node.is_running());

    assert_eq!(deleted(node), ["shop_data"]);
    node.ok("volume undelete shop_data");
    assert!(!node.is_running());
    compose("up -d");
    assert_eq!(get(&cluster, "shop_data"), "precious");

    node.ok("update --volume-keep-deleted 5s");
    compose("down -v");
    wait_until("the next command removes the node", || {
        compose("down");
        !node.data_dir.exists()
    });
}
