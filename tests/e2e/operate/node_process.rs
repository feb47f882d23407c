//! How `start` and `stop` recognise the process of a node.
#![cfg(target_os = "linux")]
use std::process::Command;

use crate::support::Cluster;

#[test]
fn a_node_whose_binary_was_renamed_can_be_stopped() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("stop");

    // If this process wrote the copy, the child of another test could keep it open, and so busy.
    let (start, copy) = (
        node.command("start"),
        cluster.folder().join("minicloud-copy"),
    );
    let copied = Command::new("cp")
        .arg(start.get_program())
        .arg(&copy)
        .status();
    assert!(copied.unwrap().success());

    let variables = start
        .get_envs()
        .filter_map(|(name, value)| Some((name, value?)));
    let started = Command::new(&copy)
        .args(start.get_args())
        .envs(variables)
        .output()
        .unwrap();
    assert!(started.status.success(), "{started:?}");

    std::fs::rename(copy, cluster.folder().join("previous")).unwrap();
    node.ok("stop");
    assert!(!node.is_running());
}

/// After a power cut, the nodes of a machine can get each other's process IDs.
#[test]
fn a_node_is_not_mistaken_for_another_that_has_its_old_process_id() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    worker.kill();
    let file = "minicloud.pid";
    std::fs::copy(manager.data_dir.join(file), worker.data_dir.join(file)).unwrap();

    let stopped = worker.cli("stop");
    assert!(manager.is_running());
    assert!(!stopped.status.success(), "{stopped:?}");

    worker.ok("start");
    assert_ne!(worker.pid(), manager.pid());
}
