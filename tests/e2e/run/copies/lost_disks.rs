//! Disks that are emptied, not mounted, or put back from an older image.
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::client::PORT;
use super::{ask, copies, inspect, start_files, volume_files, wait_for_copies};
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

/// More than a file of the journal, so that the followers apply what came before.
const LARGE: &str = "write /data/large 0 9000000 1";

fn commit(manager: &Node, command: &str) {
    // A task that loses its volume ends before it confirms the change.
    wait_until(command, || {
        let task = manager
            .running("files")
            .first()
            .map(|task| task["id"].clone());
        let answers = [ask(manager, command), ask(manager, "sync")];
        answers == ["ok"; 2]
            && manager.running("files").first().map(|now| &now["id"]) == task.as_ref()
    });
}

pub(crate) fn empty_volumes(node: &Node) {
    for path in volume_files(node) {
        // The node can create a file meanwhile.
        fs::remove_dir_all(path).ok();
    }
}

/// Copies a folder of the node like the snapshot of a virtual machine.
pub(crate) fn take_image(node: &Node, folder: &Path, image: &Path) {
    let signal = |signal| rustix::process::kill_process(node.pid().unwrap(), signal).unwrap();
    signal(rustix::process::Signal::STOP);
    let copied = Command::new("cp").arg("-a").args([folder, image]).status();
    signal(rustix::process::Signal::CONT);
    assert!(copied.unwrap().success());
}

/// Its node must not run.
pub(crate) fn put_back(folder: &Path, image: &Path) {
    fs::remove_dir_all(folder).unwrap();
    fs::rename(image, folder).unwrap();
}

/// Waits until the disk of the leader says that all copies have more than the image.
fn wait_for_note(leader: &Node, manager: &Node, image: &Path) {
    let name = format!("volumes/{}.copy", inspect(manager)["id"].as_str().unwrap());
    let position = || {
        let state: Value =
            serde_json::from_slice(&fs::read(leader.data_dir.join(&name).join("state")).ok()?)
                .ok()?;
        state["note"]["mark"]["position"].as_u64()
    };
    assert!(image.join(&name).exists());

    // A note can be from before the image, but not the second one.
    for _ in 0..2 {
        let before = position();
        commit(manager, "put /data/text new");
        // Version 0.4 has no notes.
        wait_until("the leader notes its position", || {
            position() > before || position().is_none()
        });
    }
}

fn why(manager: &Node, part: &str) -> String {
    wait_for(part, || {
        let text = String::from_utf8(manager.cli("why").stdout).unwrap();
        text.contains(part).then_some(text)
    })
}

#[test]
fn an_emptied_follower_is_repaired_and_destroys_no_other_copy() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    commit(manager, "put /data/text old");
    manager.ok("volume update --copies 2 data");
    let leader = wait_for_copies(manager, 2);

    empty_volumes(&cluster.nodes[3 - leader]);
    commit(manager, "write /data/text 3 1 0");
    let before = ask(manager, "list");
    cluster.nodes[leader].ok("stop");
    cluster.nodes[leader].ok("start");

    assert_eq!(ask(manager, "list"), before);
    wait_for_copies(manager, 2);
    assert!(
        manager
            .ok("volume verify data")
            .ends_with("the copies are equal\n")
    );
}

#[test]
fn the_old_leader_returns_if_its_successor_has_no_data() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");
    let leader = wait_for_copies(manager, 2);
    commit(manager, "put /data/text old");

    // Both fail at once. Otherwise the successor takes over, and the old leader is rightly behind.
    cluster.nodes[1..]
        .iter()
        .for_each(Node::kill_without_waiting);
    cluster.nodes[1..].iter().for_each(Node::kill);
    empty_volumes(&cluster.nodes[3 - leader]);
    cluster.nodes[3 - leader].ok("start");
    why(manager, "its folder is missing");

    cluster.nodes[leader].ok("start");
    assert_eq!(ask(manager, "get /data/text"), "old");
    assert_eq!(wait_for_copies(manager, 2), leader);
}

#[test]
fn a_leader_that_has_lost_files_confirms_no_write_and_hands_over() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");
    wait_for_copies(manager, 2);
    commit(manager, LARGE);
    let id = inspect(manager)["id"].as_str().unwrap().to_owned();
    let file_on = |index: usize| {
        cluster.nodes[index]
            .data_dir
            .join(format!("volumes/{id}/text"))
    };

    let cut = |file: &Path| fs::write(file, "x").unwrap();
    let empty = |file: &Path| fs::write(file, "").unwrap();
    let delete = |file: &Path| fs::remove_file(file).unwrap();
    let delete_all = |file: &Path| fs::remove_dir_all(file.parent().unwrap()).unwrap();
    for damage in [cut, empty, delete, delete_all] {
        let leader = wait_for_copies(manager, 2);
        commit(manager, "put /data/text old");
        damage(&file_on(leader));

        commit(manager, "write /data/text 3 1 0");
        wait_until("the other copy leads", || {
            copies(manager)[&(3 - leader)]["state"] == "leading"
        });
        assert!(fs::read(file_on(3 - leader)).unwrap().starts_with(b"old"));
    }
}

#[test]
fn a_follower_from_an_old_image_does_not_take_over_after_a_power_cut() {
    let cluster = Cluster::with_workers(2);
    let (manager, image) = (&cluster.nodes[0], cluster.folder().join("image"));
    start_files(manager, ",copies=2");
    commit(manager, "put /data/text old");
    let leader = wait_for_copies(manager, 2);
    let follower = &cluster.nodes[3 - leader];
    take_image(follower, &follower.data_dir, &image);
    assert_eq!(wait_for_copies(manager, 2), leader);
    wait_for_note(&cluster.nodes[leader], manager, &image);

    cluster.nodes.iter().for_each(Node::kill_without_waiting);
    cluster.nodes.iter().for_each(Node::kill);
    put_back(&follower.data_dir, &image);
    for index in [leader, 3 - leader, 0] {
        cluster.nodes[index].ok("start");
    }

    assert_eq!(ask(manager, "get /data/text"), "new");
    wait_for_copies(manager, 2);
}

#[test]
fn a_task_waits_for_a_disk_that_is_not_mounted() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let (volumes, away) = (node.data_dir.join("volumes"), cluster.folder().join("away"));
    node.ok(&format!(
        "service create --name files -p {0}:{0} --mount source=data,target=/data {1}",
        PORT,
        quote(guest("test-files"))
    ));
    commit(node, "put /data/text old");

    // A volume with a backup has roles in the cluster, and so has one that was deleted.
    for has_roles in [false, true] {
        if has_roles {
            node.ok("service scale files=0");
            node.ok("service update --mount-rm /data files");
            wait_until("the volume is removed", || {
                node.cli("volume rm data").status.success()
            });
            node.ok("volume undelete data");
            node.ok("service update --mount-add source=data,target=/data --replicas 1 files");
        }
        node.ok("stop");
        fs::rename(&volumes, &away).unwrap();
        node.ok("start");

        let text = why(node, "its folder is missing");
        assert!(text.contains("Volume data"), "{text}");
        node.refused("volume files data");
        node.refused("volume snapshot create data");

        assert!(!volumes.exists());
        fs::rename(&away, &volumes).unwrap();
        assert_eq!(ask(node, "get /data/text"), "old");
    }
}
