//! Buckets that lose objects, are busy, or refuse uploads.
mod proxy;

use std::fs;

use super::while_counting;
use crate::operate::backup_recovery::{
    START, URL, backup, cluster_with, curl, fails, objects, read, run, upload, wait_until_saved,
    write,
};
use crate::run::copies::client::PORT;
use crate::support::s3::S3;
use crate::support::{guest, quote, wait_for, wait_until};
use crate::watch::why::says;
use proxy::{Fault, Proxy};

/// The objects of the newest run whose names contain this text.
fn newest(s3: &S3, part: &str) -> Vec<String> {
    let last = objects(s3, "/run-").pop().unwrap();
    let mut names = objects(s3, last.split('/').nth(1).unwrap());
    names.retain(|name| name.contains(part));
    names
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn the_node_replaces_what_is_missing_or_damaged() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    run(&s3.endpoint, node, START).unwrap();
    let garbage = cluster.folder().join("garbage");
    fs::write(&garbage, "garbage").unwrap();

    // The volume is idle, so that no regular base hides the damage.
    for (part, is_removed) in [
        ("/base-", true),
        ("/pieces-", true),
        ("/pieces-", false),
        ("/", true),
    ] {
        wait_until_saved(node);
        let damaged_at = backup(node)["damaged_at_ms"].as_u64();
        match part {
            "/" => objects(&s3, "")
                .iter()
                .for_each(|name| _ = curl(&s3, "-X DELETE", name)),
            _ if is_removed => _ = curl(&s3, "-X DELETE", &newest(&s3, part)[0]),
            _ => upload(&s3, &garbage, &newest(&s3, part)[0]),
        }
        wait_until("the node has noticed it", || {
            backup(node)["damaged_at_ms"].as_u64() > damaged_at
        });
        wait_until("the backup can be restored", || {
            node.cli("volume restore --from data trial")
                .status
                .success()
        });
        assert_eq!(read(node, "trial"), "first", "{part}");
    }
    wait_until_saved(node);
    run(&s3.endpoint, node, "volume backup verify data").unwrap();
    says(node, "data", &["was missing or damaged"]);
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_verification_finds_a_gap_and_a_file_that_the_backup_lacks() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    let verify = || run(&s3.endpoint, node, "volume backup verify data");
    fails(verify(), "has no backup");
    let start = format!("volume update --backup {URL} --backup-interval 1s data");
    run(&s3.endpoint, node, &start).unwrap();

    for text in ["second", "third"] {
        wait_until_saved(node);
        write(node, text);
    }
    wait_until_saved(node);
    curl(&s3, "-X DELETE", &newest(&s3, "/log/").pop().unwrap());
    fails(verify(), "a part of the log is missing");
    wait_until_saved(node);
    verify().unwrap();

    // Another program changes the folder, so the log lacks this.
    fs::write(super::folder(node, node, "data").join("text"), "THIRD").unwrap();
    fails(verify(), "differs: text");
    wait_until_saved(node);

    node.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --mount source=data,target=/data {}",
        quote(guest("test-files"))
    ));
    let verified = while_counting(node, |_| verify()).unwrap();
    assert!(verified.contains("it equals the volume"), "{verified}");
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_key_that_the_node_cannot_repair_is_reported_and_written_by_the_command() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    let proxy = Proxy::start(&s3);
    run(&proxy.endpoint, node, START).unwrap();
    wait_until_saved(node);

    let garbage = cluster.folder().join("garbage");
    fs::write(&garbage, "garbage").unwrap();
    upload(&s3, &garbage, "data/key.age");
    says(
        node,
        "",
        &["The backup of volume data fails.", "key.age has changed"],
    );
    assert!(backup(node)["saved_at_ms"].is_null());

    proxy.set(Fault::Quota);
    curl(&s3, "-X DELETE", "data/key.age");
    says(
        node,
        "",
        &[
            "key.age is missing",
            "(QuotaExceeded: The bucket's quota is used up)",
        ],
    );
    let restore = format!("volume restore --from {URL} new");
    fails(run(&s3.endpoint, node, &restore), "key.age is missing");
    node.ok("volume create other");
    let other = format!("volume update --backup {URL} other");
    fails(
        run(&s3.endpoint, node, &other),
        "a new key could not open that",
    );

    // The node still cannot write, and the command reaches the server directly.
    run(&s3.endpoint, node, START).unwrap();
    wait_until_saved(node);
    run(&s3.endpoint, node, &restore).unwrap();
    assert_eq!(read(node, "new"), "first");
}

#[test]
fn a_writer_that_ignores_the_owner_is_reported() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    run(&s3.endpoint, node, START).unwrap();
    wait_until_saved(node);

    let base = cluster.folder().join("base");
    fs::write(&base, "of a cluster of version 0.4").unwrap();
    upload(&s3, &base, "data/run-000009-1-5/base-0-5");
    says(
        node,
        "",
        &["has ended. Another volume writes its backup to"],
    );
    assert!(backup(node)["saved_at_ms"].is_null());
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn all_backups_work_with_a_locked_bucket_and_a_restore_with_a_busy_one() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    let proxy = Proxy::start(&s3);
    let run = |command: &str| run(&proxy.endpoint, node, command);
    proxy.set(Fault::Region);
    fails(
        run(START),
        "400 (AuthorizationHeaderMalformed: The region is wrong)",
    );

    proxy.set(Fault::Lock);
    run(&format!("volume update --backup {URL} data")).unwrap();
    wait_until_saved(node);
    run("backup create s3://backups/cluster.backup").unwrap();

    // This backup has several parts.
    let large = cluster.folder().join("large");
    let mut random = std::io::Read::take(fs::File::open("/dev/urandom").unwrap(), 17 << 20);
    std::io::copy(&mut random, &mut fs::File::create(&large).unwrap()).unwrap();
    node.ok("volume create large");
    node.ok(&format!("volume cp {} large:large", quote(&large)));
    run("backup schedule --all-volumes @yearly s3://backups/cloud").unwrap();
    let last = node.json("backup schedule").unwrap()["last"]["url"].clone();
    run(&format!("backup inspect {}", last.as_str().unwrap())).unwrap();

    // Each object is refused more often than the library tries by itself.
    proxy.set(Fault::Busy);
    run(&format!("volume restore --from {URL} new")).unwrap();
    assert_eq!(read(node, "new"), "first");
}

#[test]
fn a_scheduled_backup_that_the_bucket_has_lost_is_made_again() {
    let cluster = cluster_with("first");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    let schedule = "backup schedule --retention 10s @yearly s3://backups/cloud";
    run(&s3.endpoint, node, schedule).unwrap();
    curl(&s3, "-X DELETE", &objects(&s3, "cloud/")[0]);

    let name = wait_for("a new backup", || objects(&s3, "cloud/").pop());
    run(
        &s3.endpoint,
        node,
        &format!("backup inspect s3://backups/{name}"),
    )
    .unwrap();
}
