//! A follower that is away or unusable: it returns, or another node gets a copy.
use super::{ask, copies, start_files, wait_for_copies};
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, wait_until};

fn follower(manager: &Node) -> usize {
    let leader = wait_for_copies(manager, 2);
    copies(manager)
        .into_keys()
        .find(|node| *node != leader)
        .unwrap()
}

#[test]
fn a_follower_fetches_what_differs_unless_it_stays_away() {
    let cluster = Cluster::with_workers(3);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");
    let away = follower(manager);
    assert_eq!(ask(manager, "write /data/large 0 9000000 1"), "ok");
    assert_eq!(ask(manager, "sync"), "ok");

    cluster.nodes[away].kill();
    assert_eq!(ask(manager, "write /data/large 70000 100 2"), "ok");
    assert_eq!(ask(manager, "sync"), "ok");
    let list = manager.ok("volume ls");
    let row = [
        "data".to_owned(),
        format!("node{}", away + 1),
        "behind".to_owned(),
        "since".to_owned(),
    ];
    let is_row = |line: &str| line.split_whitespace().take(4).eq(&row);
    assert!(list.contains("1/2") && list.lines().any(is_row), "{list}");

    cluster.nodes[away].ok("start");
    assert_eq!(follower(manager), away);
    let traffic = copies(manager)[&away]["repair_traffic_bytes"].as_u64();
    assert!(traffic.is_some_and(|bytes| bytes < 100_000), "{traffic:?}");
    assert_eq!(manager.ok("volume ls").lines().count(), 2);

    manager.ok("update --volume-replace-after 2s");
    cluster.nodes[away].kill();
    wait_until("the copy is replaced", || {
        !copies(manager).contains_key(&away)
    });
    assert_ne!(follower(manager), away);
}

#[test]
fn a_follower_that_the_task_needs_is_replaced_if_its_disk_is_full() {
    let cluster = Cluster::with_workers(3);
    let mount = |node: &Node| SmallDisk::mount(&node.data_dir.join("volumes"), 64);
    let Some(disks) = cluster.nodes.iter().map(mount).collect::<Option<Vec<_>>>() else {
        return;
    };
    let manager = &cluster.nodes[0];
    manager.ok("volume create --copies 2 --min-copies 2 data");
    start_files(manager, "");

    let full = follower(manager);
    disks[full].fill();
    assert_eq!(ask(manager, "put /data/text new"), "ok");
    assert_eq!(ask(manager, "sync"), "ok");
    assert_ne!(follower(manager), full);
    let events = manager.ok("events --since 1h --until 0s --filter type=volume");
    assert!(events.contains("copy_missed"), "{events}");
}
