//! The folders `volumes` of a leader and of a follower, as version 0.4 has written them. They never change.
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use minicloud_core::copies::CopySet;
use minicloud_core::copies::protocol::{CopyState, Data};
use minicloud_core::id::NodeId;

use super::real_task::list;
use crate::disk::{Disk, RealDisk, UsedVolumes};
use crate::store::Store;

const VOLUME: &str = "eedbl3lnwtiz";
const SNAPSHOT: &str = "l7gdccta7zjk";

fn golden(role: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("golden/v0.4")
        .join(role)
}

/// Opening a copy can change its files.
fn copy_of(role: &str) -> (tempfile::TempDir, PathBuf) {
    let top = tempfile::tempdir().unwrap();
    let volumes = top.path().join("volumes");
    let copied = Command::new("cp")
        .arg("-r")
        .args([&golden(role), &volumes])
        .status();
    assert!(copied.unwrap().success());
    (top, volumes)
}

fn disk(volumes: &Path, id: &str) -> Arc<RealDisk> {
    Arc::new(RealDisk::new(volumes, id.parse().unwrap(), |_| true))
}

#[test]
fn a_follower_with_data_files_and_a_journal_becomes_the_folder_of_its_leader() {
    let (_top, volumes) = copy_of("follower");
    let mut store = Store::new(disk(&volumes, VOLUME));
    let Data::Complete {
        committed,
        position,
    } = store.current_state().unwrap().data
    else {
        panic!("the copy is not complete");
    };
    assert!(position > committed);

    store.promote(2).unwrap();
    let folder = volumes.join(VOLUME);
    assert_eq!(list(&folder), list(&golden("leader").join(VOLUME)));
    assert_eq!(fs::read(folder.join("kept")).unwrap(), b"from the repair");
    assert_eq!(
        fs::read(folder.join("changed")).unwrap(),
        b"from the journal"
    );
}

#[test]
fn a_leader_and_a_snapshot_are_whole_and_are_missed_when_they_are_gone() {
    let (_top, volumes) = copy_of("leader");
    UsedVolumes::beside(&volumes).add_existing();

    for (id, epoch, entries) in [(VOLUME, 1, 5), (SNAPSHOT, 0, 4)] {
        let (disk, roles) = (disk(&volumes, id), CopySet::new(NodeId(1), 1));
        let copy = Store::new(disk.clone()).current_state().unwrap();
        assert_eq!(copy, CopyState::new(epoch, Data::Folder));
        assert_eq!(copy.loss(NodeId(1), &roles), None);
        assert_eq!(disk.scan().unwrap().0.entry_count(), entries);

        fs::remove_dir_all(volumes.join(id)).unwrap();
        assert!(disk.scan().is_err() && !volumes.join(id).exists());
    }
}
