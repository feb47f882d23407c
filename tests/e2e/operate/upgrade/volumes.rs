//! Volumes that an earlier release has written.
use super::{TOO_OLD, V0_5, old_cluster, old_node, old_program};
use crate::operate::backups::passphrase;
use crate::run::copies::client::PORT;
use crate::run::copies::lost_disks::empty_volumes;
use crate::run::copies::{ask, wait_for_copies};
use crate::support::programs::minicloud;
use crate::support::{guest, quote, wait_until};

#[test]
#[ignore = "needs the old versions; cargo xtask test --part upgrade builds them and runs this"]
fn a_volume_opens_unchanged_and_then_gains_a_copy_and_moves() {
    for version in TOO_OLD {
        let Some(old) = old_program(version) else {
            continue;
        };
        let mut cluster = old_node(&old);
        let node = &mut cluster.nodes[0];
        node.ok(&format!(
            "service create --name files -p {PORT}:{PORT} --mount source=data,target=/data {}",
            quote(guest("test-files"))
        ));
        ask(node, "random 1 500");
        assert_eq!(ask(node, "write /data/large 5 2000000 1"), "ok");
        let before = ask(node, "list");
        node.ok("stop");

        node.program = minicloud().into();
        node.ok("start");
        assert_eq!(ask(node, "list"), before, "{version}");

        cluster.join("worker");
        let node = &cluster.nodes[0];
        node.ok("volume update --copies 2 data");
        wait_until("both copies are in sync", || {
            node.ok("volume ls").contains("2/2")
        });
        node.ok("node update --availability drain self");
        assert_eq!(ask(node, "list"), before, "{version}");
    }
}

#[test]
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn copies_and_snapshots_of_version_0_5_survive_each_step_of_an_upgrade() {
    let Some(old) = old_program(V0_5) else { return };
    let mut cluster = old_cluster(&old);
    let first = &cluster.nodes[0];
    first.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --constraint node.role==manager \
         --mount source=data,target=/data,copies=3 {}",
        quote(guest("test-files"))
    ));
    ask(first, "put /data/text first");
    first.ok("volume snapshot create data first");

    for index in 0..cluster.nodes.len() {
        wait_for_copies(&cluster.nodes[0], 3);
        let node = &mut cluster.nodes[index];
        ask(node, &format!("random {index} 200"));
        assert_eq!(ask(node, "sync"), "ok");
        let before = ask(node, "list");

        node.ok("stop");
        node.program = minicloud().into();
        node.ok("start");
        assert_eq!(ask(node, "list"), before, "node{}", index + 1);
    }

    let first = &cluster.nodes[0];
    let (leader, before) = (wait_for_copies(first, 3), ask(first, "list"));
    empty_volumes(&cluster.nodes[leader]);
    wait_until("another copy leads", || wait_for_copies(first, 3) != leader);
    assert_eq!(ask(first, "list"), before);

    wait_until("the snapshot is restored", || {
        first
            .cli("volume restore --force data@first")
            .status
            .success()
    });
    wait_until("the task has it", || {
        ask(first, "get /data/text") == "first"
    });
}

#[test]
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn a_backup_of_a_node_of_version_0_5_has_its_volumes() {
    let Some(old) = old_program(V0_5) else { return };
    let mut cluster = old_node(&old);
    let (options, file) = (
        passphrase(cluster.folder()),
        cluster.folder().join("backup"),
    );
    let node = &mut cluster.nodes[0];
    node.ok("service create --name cache --mount source=keys,target=/data redis");

    node.program = minicloud().into();
    let created = node.cli(&format!("backup create {options} {}", quote(file)));
    let report = String::from_utf8_lossy(&[created.stdout, created.stderr].concat()).into_owned();
    assert!(
        created.status.success() && !report.contains("use --volume"),
        "{report}"
    );
}
