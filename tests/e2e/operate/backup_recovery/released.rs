//! The continuous backup that version 0.4 has written. The folder `v0.4` has its objects, and never changes.
//!
//! Its passphrase is `sesame`. It has two runs, because its node was restarted, and both have a log.
use std::fs;
use std::path::Path;

use super::{URL, curl, fails, objects, read, run, upload, wait_until_saved, write};
use crate::support::s3::S3;
use crate::support::{Cluster, Node, quote};

fn upload_folder(s3: &S3, folder: &Path, name: &str) {
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = format!("{name}/{}", entry.file_name().display());
        match entry.path().is_dir() {
            true => upload_folder(s3, &entry.path(), &name),
            false => upload(s3, &entry.path(), &name),
        }
    }
}

fn check_other_files(node: &Node, volume: &str) {
    let top = node.data_dir.with_extension(volume);
    node.ok(&format!("volume cp {volume}:tree {}", quote(&top)));
    assert_eq!(
        fs::read(top.join("large")).unwrap(),
        b"large\n".repeat(50_000)
    );
    assert_eq!(fs::read(top.join("folder/small")).unwrap(), b"small\n");
    assert_eq!(fs::read(top.join("empty")).unwrap(), b"");
    assert_eq!(
        fs::read_link(top.join("link")).unwrap(),
        Path::new("folder/small")
    );
}

#[test]
fn a_backup_of_version_0_4_is_restored_and_continued() {
    let cluster = Cluster::new();
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    let run = |command: &str| run(&s3.endpoint, node, command);
    let folder =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/e2e/operate/backup_recovery/v0.4");
    upload_folder(&s3, &folder, "data");

    run(&format!("volume restore --from {URL} data")).unwrap();
    assert_eq!(read(node, "data"), "third");
    check_other_files(node, "data");

    // The path names no owner, but it is in use.
    let start = format!("volume update --backup {URL} --backup-retention 36500d data");
    fails(run(&start), "add --take-over");
    run(&format!("{start} --take-over")).unwrap();
    write(node, "fourth");
    wait_until_saved(node);

    node.ok("volume restore --from data last");
    assert_eq!(read(node, "last"), "fourth");
    check_other_files(node, "last");

    // A restore by time would depend on the clock of this machine.
    node.ok("volume update --backup none data");
    for name in objects(&s3, "/run-") {
        if !name.contains("/run-000001-") {
            curl(&s3, "-X DELETE", &name);
        }
    }
    run(&format!("volume restore --from {URL} earlier")).unwrap();
    assert_eq!(read(node, "earlier"), "second");
    check_other_files(node, "earlier");
}
