//! `volume verify` finds and repairs bits that have flipped on a disk.
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::{LARGE_BYTES, folder, while_counting};
use crate::run::copies::{ask, start_files, wait_for_copies, wait_for_successor};
use crate::support::{Cluster, wait_for};

fn flip(path: &Path, offset: u64) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let (mut byte, modified) = ([0], file.metadata().unwrap().modified().unwrap());
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 4], offset).unwrap();
    file.set_modified(modified).unwrap();
}

/// The file of a follower that has the content of `m`.
fn data_file(cluster: &Cluster, index: usize) -> PathBuf {
    let store = folder(&cluster.nodes[0], &cluster.nodes[index], "data").with_extension("copy");
    wait_for("the follower has applied its journal", || {
        let mut paths = fs::read_dir(&store)
            .ok()?
            .flatten()
            .map(|entry| entry.path());
        paths.find(|path| {
            let is_data = path
                .file_name()
                .unwrap()
                .to_string_lossy()
                .contains("-data-");
            // The follower has then forgotten the first part of its journal.
            is_data && path.metadata().is_ok_and(|status| status.len() > 18 << 20)
        })
    })
}

#[test]
fn the_majority_repairs_a_bit_of_each_copy_while_the_task_writes() {
    let cluster = Cluster::with_workers(3);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=3");
    let leader = wait_for_copies(manager, 3);
    let followers = Vec::from_iter((1..=3).filter(|index| *index != leader));

    while_counting(manager, |_| {
        assert!(
            manager
                .ok("volume verify data")
                .ends_with("the copies are equal\n")
        );
        flip(
            &folder(manager, &cluster.nodes[leader], "data").join("m"),
            LARGE_BYTES - 1,
        );
        flip(&data_file(&cluster, followers[0]), 5);
        flip(&data_file(&cluster, followers[1]), 70_000);

        let report = manager.ok("volume verify data");
        for (index, offset) in [
            (followers[0], 0),
            (followers[1], 69_632),
            (leader, LARGE_BYTES - 4_096),
        ] {
            let expected = format!("m {offset} 1 repaired on node{}", index + 1);
            let mut rows = report
                .lines()
                .map(|row| Vec::from_iter(row.split_whitespace()).join(" "));
            assert!(rows.any(|row| row == expected), "{expected}: {report}");
        }
        assert!(
            manager
                .ok("volume verify data")
                .ends_with("the copies are equal\n")
        );
    });

    let write_again = format!("write /data/again 0 {LARGE_BYTES} 1");
    assert_eq!(
        [ask(manager, &write_again), ask(manager, "sync")],
        ["ok"; 2]
    );
    cluster.nodes[leader].kill();
    ask(manager, "sync");
    let top = folder(
        manager,
        &cluster.nodes[wait_for_successor(manager, leader)],
        "data",
    );
    assert!(fs::read(top.join("m")).unwrap() == fs::read(top.join("again")).unwrap());
}

#[test]
fn two_copies_that_differ_need_the_choice_of_the_user() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");
    let leader = wait_for_copies(manager, 2);
    assert_eq!(ask(manager, "put /data/text abc"), "ok");
    flip(
        &folder(manager, &cluster.nodes[leader], "data").join("text"),
        0,
    );

    assert!(
        manager
            .refused("volume verify data")
            .contains("--trust NODE")
    );
    assert_eq!(ask(manager, "get /data/text"), "ebc");
    assert!(
        manager
            .refused("volume verify --trust node1 data")
            .contains("has no copy")
    );
    manager.ok(&format!("volume verify --trust node{} data", 4 - leader));
    assert_eq!(ask(manager, "get /data/text"), "abc");
}
