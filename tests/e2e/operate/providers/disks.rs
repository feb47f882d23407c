//! Disks that are full, or mounted with `noexec`.
use crate::support::programs::output;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, quote};

#[test]
fn a_full_disk_is_named_before_the_cluster_records_the_node() {
    let mut cluster = Cluster::new();
    let Some(disk) = SmallDisk::mount(&cluster.add_node().data_dir, 1) else {
        return;
    };
    let (_disk, cluster) = (disk, cluster);
    let (manager, node) = (&cluster.nodes[0], &cluster.nodes[1]);

    let token = manager.ok("join-token -q manager");
    for command in [
        format!("join --token {token} {}", manager.ip),
        "init".to_owned(),
    ] {
        let error = node.refused(&format!("{command} --listen-addr {}", node.ip));
        assert!(error.contains("is full: only 1024 KiB"), "{error}");
    }
    assert_eq!(manager.rows("node ls").len(), 1);
}

#[test]
fn noexec_is_named_in_an_upgrade() {
    let mut cluster = Cluster::empty();
    let Some(disk) = SmallDisk::mount(&cluster.add_node().data_dir, 64) else {
        return;
    };
    let (_disk, cluster) = (disk, cluster);
    let node = &cluster.nodes[0];
    output(&format!(
        "mount -o remount,noexec {}",
        quote(&node.data_dir)
    ));
    output(&format!("chmod 700 {}", quote(&node.data_dir)));
    node.ok(&format!("init --listen-addr {} --dns-addr off", node.ip));

    let newer = cluster.folder().join("newer");
    std::fs::write(&newer, "#!/bin/sh\necho minicloud 99.0.0\n").unwrap();
    let error = node.refused(&format!("upgrade {}", quote(&newer)));
    assert!(error.contains("is mounted with noexec"), "{error}");
}
