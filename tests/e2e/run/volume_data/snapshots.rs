//! Snapshots, clones and restores, and the backup of a cluster that uses snapshots.
use std::sync::atomic::Ordering;

use super::{LARGE_BYTES, check_counters, counters, folder, read, shell, while_counting};
use crate::run::copies::{ask, start_files, volume_files, wait_for_copies};
use crate::support::programs::installed;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, quote, wait_until};

#[test]
fn every_copy_of_a_running_volume_belongs_to_one_instant() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    start_files(manager, "");

    while_counting(manager, |count| {
        for (command, result) in [
            ("snapshot create data s", "data@s"),
            ("clone data other", "other"),
        ] {
            let before = count.load(Ordering::Relaxed);
            assert_eq!(manager.ok(&format!("volume {command}")).trim(), result);
            check_counters(&counters(manager, result), before);
        }

        let socket = quote(minicloud_client::socket::path(&manager.data_dir));
        let backup = format!(
            r#"curl -sf --unix-socket {socket} -d '{{"all_volumes": true}}' http://node/v1/backup"#
        );
        let id = folder(manager, manager, "data")
            .file_name()
            .unwrap()
            .display()
            .to_string();
        for unpack in [
            "minicloud volume export data | tar x".to_owned(),
            format!("{backup} | tar x; cd volumes/{id}"),
        ] {
            let before = count.load(Ordering::Relaxed);
            check_counters(
                &shell(manager, &format!("{unpack}; stat -c %s a z")),
                before,
            );
        }
    });
    assert_eq!(manager.ok("volume ls -q"), "data\nother\n");
    assert_eq!(volume_files(&cluster.nodes[1]).len(), 3);
}

#[test]
fn a_backup_fails_if_a_volume_leaves_its_node_meanwhile() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    assert_eq!(
        ask(manager, &format!("write /data/m 0 {LARGE_BYTES} 1")),
        "ok"
    );
    let node = manager.running("files")[0]["node"]
        .as_str()
        .unwrap()
        .to_owned();

    // The archive is larger than all buffers, so the backup waits for its reader.
    let socket = quote(minicloud_client::socket::path(&manager.data_dir));
    let backup = format!(
        r#"curl -sf --unix-socket {socket} -d '{{"all_volumes": true}}' http://node/v1/backup"#
    );
    let drain = format!("minicloud node update --availability drain {node}");
    let moved = format!("while minicloud volume ls | grep -q {node}; do sleep 0.1; done");
    let reader = format!("{{ head -c 1; {drain}; {moved}; cat; }} > /dev/null");
    let status = shell(manager, &format!("{backup} | {reader} || echo incomplete"));

    assert_eq!(status, "incomplete\n");
    manager.log_with("was moved, restored or removed");
}

#[test]
fn a_snapshot_survives_its_node_and_replaces_the_data_of_a_running_task() {
    let cluster = Cluster::with_workers(3);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=3");
    let leader = wait_for_copies(manager, 3);
    ask(manager, "random 1 600");
    assert_eq!(ask(manager, "put /data/text old"), "ok");
    let before = ask(manager, "list");

    manager.ok("volume snapshot create data good");
    let again = manager.refused("volume snapshot create data good");
    assert!(
        again.contains("snapshot 'data@good' already exists"),
        "{again}"
    );
    wait_until("the snapshot has its copies", || {
        manager.ok("volume snapshot ls data").contains("3/3")
    });
    let tasks = manager.ok("service ps files");
    assert!(
        tasks.contains("leading") && tasks.matches("in sync").count() == 2,
        "{tasks}"
    );

    assert_eq!(ask(manager, "put /data/text new"), "ok");
    assert_eq!(ask(manager, "sync"), "ok");
    cluster.nodes[leader].kill();
    assert_eq!(ask(manager, "get /data/text"), "new");
    let in_use = manager.refused("volume restore data@good");
    assert!(in_use.contains("in use by service files"), "{in_use}");
    wait_until("the snapshot has another leader", || {
        manager.cli("volume files data@good").status.success()
    });

    manager.ok("volume restore --force data good");
    wait_until("the task has the old files", || {
        ask(manager, "list") == before
    });
    wait_for_copies(manager, 2);

    manager.ok("service rm files");
    wait_until("the volume is removed", || {
        manager.cli("volume rm --purge data").status.success()
    });
    manager.ok("volume restore data@good");
    assert_eq!(read(manager, "data:text"), "old");
    manager.ok("volume snapshot rm --purge data@good");
    assert_eq!(manager.ok("volume snapshot ls -q"), "");
    let survivors = cluster.nodes.iter().filter(|node| node.is_running());
    let logs = String::from_iter(
        survivors.map(|node| shell(node, &format!("cat {}/*.log", quote(&node.data_dir)))),
    );
    assert!(!logs.contains("still needs this copy"), "{logs}");
}

#[test]
fn a_disk_without_room_for_a_snapshot_leaves_nothing_behind_and_can_still_be_exported() {
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    let Some(_disk) = SmallDisk::mount(&worker.data_dir.join("volumes"), 56) else {
        return;
    };
    start_files(manager, "");
    assert_eq!(
        ask(manager, &format!("write /data/m 0 {LARGE_BYTES} 1")),
        "ok"
    );

    let full = manager.refused("volume snapshot create data s");
    assert!(full.contains("has no room"), "{full}");
    wait_until("the snapshot is gone", || {
        manager.ok("volume snapshot ls -q").is_empty()
    });
    assert_eq!(volume_files(worker).len(), 1);
    let length = shell(manager, "minicloud volume export data | tar xO m | wc -c");
    assert_eq!(length.trim(), LARGE_BYTES.to_string());

    // The slow reader makes sure that the task writes meanwhile.
    let export = "minicloud volume export data 2> errors | (head -c 1; sleep 1; cat) > /dev/null || cat errors";
    let changed = while_counting(manager, |_| shell(manager, export));
    assert!(
        changed.contains("it has changed while it was read"),
        "{changed}"
    );
}

#[test]
fn a_cluster_from_an_older_backup_takes_no_missing_folder_for_an_empty_volume() {
    let mut cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    assert_eq!(ask(manager, "put /data/text old"), "ok");
    manager.ok("volume snapshot create data s");
    shell(
        manager,
        "echo sesame > phrase; minicloud backup create --passphrase-file phrase backup",
    );

    let old = [
        folder(manager, &cluster.nodes[1], "data"),
        folder(manager, &cluster.nodes[1], "data@s"),
    ];
    manager.ok("volume restore --force --purge data@s");
    manager.ok("volume snapshot rm --purge data@s");
    wait_until("the old folders are gone", || {
        old.iter().all(|folder| !folder.exists())
    });
    manager.kill();

    let ip = manager.ip;
    let manager = cluster.add_node();
    let init = format!(
        "minicloud init --from-backup backup --passphrase-file phrase --listen-addr {ip}:2377 --dns-addr off"
    );
    shell(manager, &init);
    wait_until("the task waits", || {
        manager
            .ok("service ps --no-trunc files")
            .contains("volume recover data")
    });
    manager.refused("volume files data@s");
    manager.refused("volume restore --force data@s");
    assert!(old.iter().all(|folder| !folder.exists()));
}
