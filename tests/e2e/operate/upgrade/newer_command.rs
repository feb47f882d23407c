//! After an upgrade that could not replace the installed binary, that binary passes commands on to the new one.
use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::connect::routes::site::assert_contains;
use crate::support::programs::{output, skip};
use crate::support::{Cluster, Node, quote};

/// A program in the data directory that prints its arguments.
fn leave_program(node: &Node, mark: &str) {
    let folder = node.data_dir.join("programs/1");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("minicloud"), "#!/bin/sh\necho newer \"$@\"\n").unwrap();
    fs::set_permissions(folder.join("minicloud"), fs::Permissions::from_mode(0o700)).unwrap();
    fs::write(folder.join("version"), "99.0.0").unwrap();
    fs::write(folder.join(mark), "").unwrap();
}

#[test]
fn the_kept_program_runs_the_commands() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    leave_program(node, "trial");
    assert!(!node.refused("service ls").contains("newer"));

    let folder = node.data_dir.join("programs/1");
    fs::rename(folder.join("trial"), folder.join("kept")).unwrap();
    let printed = node.ok("later-command --later-flag");
    assert!(
        printed.starts_with("newer") && printed.ends_with(" later-command --later-flag\n"),
        "{printed}"
    );
    assert!(!node.refused("stop").contains("newer"));

    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
    assert_eq!(node.cli("service ls").stdout, b"");
}

#[test]
fn root_does_not_run_the_program_of_another_user() {
    if !rustix::process::geteuid().is_root() {
        return skip("only root can give files to another user");
    }
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    leave_program(node, "kept");
    output(&format!("chown -R 65534:65534 {}", quote(&node.data_dir)));

    let ran = node.cli("service ls");
    assert_eq!(ran.stdout, b"");
    assert_contains(
        &String::from_utf8(ran.stderr).unwrap(),
        "install that version",
    );
}
