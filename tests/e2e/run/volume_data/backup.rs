//! The continuous backup of a volume in an S3 server.
use std::time::{SystemTime, UNIX_EPOCH};

use rustix::process::Signal;
use serde_json::Value;

use super::{read, shell};
use crate::run::copies::{ask, inspect, start_files, wait_for_copies, wait_for_successor};
use crate::support::s3::S3;
use crate::support::{Cluster, Node, quote, wait_until};

const URL: &str = "s3://backups/of/data";

fn now_ms() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_millis() as u64
}

fn backup(manager: &Node) -> Value {
    inspect(manager)["backup"].clone()
}

/// Returns a time at which the volume had this text.
fn save(manager: &Node, text: &str) -> String {
    assert_eq!(ask(manager, &format!("put /data/text {text}")), "ok");
    let now = now_ms() + 1;
    wait_until("the bucket has the change", || {
        backup(manager)["saved_at_ms"].as_u64() > Some(now)
    });
    format!("{}.{:03}5", now / 1_000, now % 1_000)
}

/// Returns the standard error, and whether the command has succeeded.
fn run(server: &S3, node: &Node, command: &str, passphrase: &str) -> (String, bool) {
    let file = node.data_dir.with_extension("passphrase");
    std::fs::write(&file, passphrase).unwrap();
    let output = server.run(
        node,
        &format!("volume {command} --passphrase-file {}", quote(file)),
    );
    (
        String::from_utf8(output.stderr).unwrap(),
        output.status.success(),
    )
}

#[test]
fn a_backup_continues_after_a_failover_and_restores_any_time_into_any_cluster() {
    let cluster = Cluster::with_workers(2);
    let (Some(server), manager) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    start_files(manager, ",copies=2");
    let leader = wait_for_copies(manager, 2);
    ask(manager, "random 1 500");
    assert_eq!(ask(manager, "write /data/large 0 1000000 1"), "ok");

    let (errors, is_started) = run(
        &server,
        manager,
        &format!("update --backup {URL} data"),
        "sesame",
    );
    assert!(is_started, "{errors}");
    wait_until("the first upload is complete", || {
        backup(manager)["saved_at_ms"].is_u64()
    });
    let first = save(manager, "first-plain-text");

    // The task does not wait for the bucket.
    server.process.signal(Signal::STOP);
    ask(manager, "random 2 500");
    assert_eq!(ask(manager, "sync"), "ok");
    cluster.nodes[leader].kill();
    let successor = &cluster.nodes[wait_for_successor(manager, leader)];
    assert_eq!(ask(manager, "sync"), "ok");
    server.process.signal(Signal::CONT);
    wait_until("the successor has uploaded", || {
        backup(manager)["saved_at_ms"].is_u64()
    });
    let second = save(manager, "second");
    let files = ask(manager, "list");
    save(manager, "third");

    manager.ok(&format!("volume restore --at {first} --from data earlier"));
    assert_eq!(read(manager, "earlier:text"), "first-plain-text");
    assert!(!manager.ok("volume inspect earlier").contains(URL));
    let early = manager.refused("volume restore --force --at 1d data");
    assert!(early.contains("the backup begins at"), "{early}");
    manager.ok(&format!("volume restore --force --at {second} data"));
    wait_until("the task has the old files", || {
        ask(manager, "list") == files
    });

    // A node that stops uploads its last changes.
    save(manager, "fourth");
    assert_eq!(ask(manager, "put /data/text last"), "ok");
    successor.ok("stop");

    let fresh = Cluster::new();
    let restore = format!("restore --from {URL} data");
    let (errors, _) = run(&server, &fresh.nodes[0], &restore, "barley");
    assert!(errors.contains("the passphrase is wrong"), "{errors}");
    let (errors, is_restored) = run(&server, &fresh.nodes[0], &restore, "\u{feff}sesame\r\n");
    assert!(is_restored, "{errors}");
    assert_eq!(read(&fresh.nodes[0], "data:text"), "last");

    let curl = "curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u key:secret";
    let objects = format!(
        "{curl} {0}/backups | grep -o '<Key>[^<]*' | cut -c6- > names; while read name; do {curl} {0}/backups/$name; done < names > objects; \
         grep -c /log/ names; grep -rlaE 'first-plain-text' objects || grep -rla the-secret-of-the-bucket . || true",
        server.endpoint
    );
    let found = shell(manager, &objects);
    assert!(
        found.trim().parse::<u32>().is_ok_and(|logs| logs >= 3),
        "{found}"
    );
}

#[test]
fn the_settings_of_a_backup_are_checked() {
    let cluster = Cluster::new();
    let (Some(server), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    node.ok("volume create data");
    node.ok("volume create other");
    assert!(
        run(
            &server,
            node,
            &format!("update --backup {URL}/ data"),
            "sesame"
        )
        .1
    );
    node.ok("volume update --backup-retention 30d data");
    assert!(
        node.ok("volume inspect --pretty data")
            .contains("s3://backups/of/data, kept for 4 weeks")
    );

    for (command, expected) in [
        (
            "update --backup s3://backups/of/data other",
            "has the backup of volume 'data'",
        ),
        ("update --backup s3://absent/path other", "does not exist"),
        ("update --backup s3://backups other", "use s3://BUCKET/PATH"),
        (
            "update --backup s3://backups/a/../b other",
            "use s3://BUCKET/PATH",
        ),
        ("update --backup-retention 1s data", "too short"),
        ("update --backup-retention 1d other", "has no backup"),
        ("restore --at 2999-01-01 data", "in the future"),
        ("restore --at 1m other", "has no backup"),
        (
            "restore --from s3://backups/nothing new",
            "has no backup of a volume",
        ),
        (
            "restore --from s3://backups/of/data new",
            "no complete backup",
        ),
    ] {
        let (error, has_succeeded) = run(&server, node, command, "sesame");
        assert!(
            !has_succeeded && error.contains(expected),
            "{command}: {error}"
        );
    }
    node.ok("volume update --backup none data");
    assert!(backup(node).is_null());
    wait_until("no volume is left over", || {
        node.ok("volume ls -q") == "data\nother\n"
    });
}
