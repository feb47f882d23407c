//! Backups: a cluster that has lost all managers continues from a backup, and a restored copy does
//! not disturb the original cluster.
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::s3::S3;
use crate::support::{Cluster, DNS_PORT, Node, guest, quote, wait_for, wait_until};
use crate::watch::why::says;

const PASSPHRASE: &str = "correct horse";

/// Writes the passphrase to a file, and returns the option that reads it.
pub(crate) fn passphrase(folder: &Path) -> String {
    let file = folder.join("passphrase");
    std::fs::write(&file, format!("{PASSPHRASE}\n")).unwrap();
    format!("--passphrase-file {}", quote(file))
}

fn restore(node: &Node, address: &Node, backup: &Path, options: &str) -> String {
    node.ok(&format!(
        "init --from-backup {} {options} --hostname restored --listen-addr {ip}:2377 \
         --dns-addr {ip}:{DNS_PORT}",
        quote(backup),
        ip = address.ip
    ))
}

fn set(node: &Node, port: u16, value: &str) {
    let mut redis = redis_at(node, port);
    redis::cmd("SET")
        .arg("key")
        .arg(value)
        .exec(&mut redis)
        .unwrap();
}

fn value(node: &Node, port: u16) -> Option<String> {
    let address = format!("redis://{}:{port}/", node.ip);
    let mut redis = redis::Client::open(address).ok()?.get_connection().ok()?;
    redis::cmd("GET").arg("key").query(&mut redis).ok()
}

pub(crate) fn redis_at(node: &Node, port: u16) -> redis::Connection {
    wait_for("redis answers", || {
        let address = format!("redis://{}:{port}/", node.ip);
        redis::Client::open(address).ok()?.get_connection().ok()
    })
}

/// A cluster of two managers and a worker, with a volume on a manager and another one on the
/// worker.
fn cluster_with_data() -> (Cluster, PathBuf) {
    let mut cluster = Cluster::with_managers(2);
    cluster.join("worker");
    let first = &cluster.nodes[0];
    first.ok(
        "service create --name near -p 6379:6379 --constraint node.hostname==node1 \
         --mount type=volume,source=near,target=/data redis",
    );
    first.ok(
        "service create --name far -p 6380:6379 --constraint node.hostname==node3 \
         --mount type=volume,source=far,target=/data redis",
    );
    set(first, 6379, "near");
    set(first, 6380, "far");
    first.ok("service update --constraint-rm node.hostname==node1 near");

    let backup = cluster.folder().join("cloud.backup");
    (cluster, backup)
}

#[test]
fn a_cluster_without_managers_continues_from_a_backup() {
    let (mut cluster, backup) = cluster_with_data();
    let options = passphrase(cluster.folder());
    let secret = cluster.folder().join("secret");
    std::fs::write(&secret, "hunter2").unwrap();
    let first = &cluster.nodes[0];
    first.ok(&format!("secret create password {}", quote(&secret)));
    first.ok("service create --name stateless --constraint node.hostname==node3 rng");
    first.ok(&format!(
        "backup create --all-volumes {options} {}",
        quote(&backup)
    ));

    // The restored cluster lacks later changes to volumes of managers, but not to those of workers.
    set(first, 6379, "later");
    set(first, 6380, "later");
    let tasks = ["far", "stateless"].map(|name| first.running(name)[0]["id"].clone());
    cluster.nodes[0].kill();
    cluster.nodes[1].kill();

    cluster.add_node();
    let [first, _, worker, new] = &cluster.nodes[..] else {
        panic!("the cluster has four nodes");
    };
    let output = restore(new, first, &backup, &options);
    assert!(output.contains("join"), "{output}");
    wait_until("the worker follows the new manager", || {
        new.sees("node3", "ready")
    });
    for (name, task) in ["far", "stateless"].iter().zip(&tasks) {
        assert_eq!(new.running(name)[0]["id"], *task, "{name} still runs");
    }
    wait_until("the service of the lost manager runs", || {
        value(first, 6379).as_deref() == Some("near")
    });
    assert_eq!(value(worker, 6380).as_deref(), Some("later"));

    // The new manager can decrypt the secret.
    new.ok("service create --name reader --secret password rng");
    assert_eq!(new.rows("node ls").len(), 2);
    let _ = cluster.nodes[1].cli("start");
    cluster.nodes[1].refused("volume create lost");

    // The same backup can be restored again. The worker follows the latest manager.
    new.kill();
    cluster.add_node();
    let again = &cluster.nodes[4];
    restore(again, &cluster.nodes[0], &backup, &options);
    wait_until("the worker follows the second manager", || {
        again.sees("node3", "ready")
    });
    assert_eq!(again.running("stateless")[0]["id"], tasks[1]);
}

#[test]
fn a_restored_copy_does_not_take_the_workers_of_the_original() {
    let (mut cluster, backup) = cluster_with_data();
    let options = passphrase(cluster.folder());

    let volume = fs::read_dir(cluster.nodes[2].data_dir.join("volumes"))
        .unwrap()
        .next();
    let volume = volume.unwrap().unwrap();
    fs::write(volume.path().join("file"), "linked").unwrap();
    fs::hard_link(volume.path().join("file"), volume.path().join("link")).unwrap();

    cluster.nodes[0].ok(&format!("backup create {options} {}", quote(&backup)));

    cluster.add_node();
    let copy = &cluster.nodes[3];
    restore(copy, copy, &backup, &format!("{options} --without-workers"));
    for (port, expected) in [(6379, "near"), (6380, "far")] {
        if port == 6380 {
            copy.ok("service update --constraint-rm node.hostname==node3 far");
        }
        wait_until("the service runs in the copy", || {
            value(copy, port).as_deref() == Some(expected)
        });
    }
    assert_eq!(copy.rows("node ls").len(), 1);

    let restored = copy.data_dir.join("volumes").join(volume.file_name());
    assert_eq!(restored.join("link").metadata().unwrap().nlink(), 2);

    let original = &cluster.nodes[0];
    set(original, 6380, "original");
    assert_eq!(value(copy, 6380).as_deref(), Some("far"));
    for hostname in ["node1", "node2", "node3"] {
        assert!(original.sees(hostname, "ready"), "{hostname}");
    }

    cluster.nodes[2].ok("stop");
    wait_until("the worker is down", || original.sees("node3", "down"));
    let error = original.refused(&format!("backup create {options} {}", quote(&backup)));
    assert!(
        error.contains("whose nodes are not available: far"),
        "{error}"
    );
}

#[test]
fn a_backup_is_complete_or_an_error() {
    let mut cluster = Cluster::new();
    let options = passphrase(cluster.folder());
    let backup = cluster.folder().join("cloud.backup");
    let first = &cluster.nodes[0];
    first.ok("service create --name cache --mount type=volume,source=cache,target=/data redis");

    // Unlike redis, this image is not a part of the binary.
    let component = cluster.folder().join("own.wasm");
    fs::copy(guest("test_http3"), &component).unwrap();
    first.ok(&format!(
        "service create --name own -p 8000:80 {}",
        quote(&component)
    ));
    fs::remove_file(&component).unwrap();
    first.ok("tag rng dice:v1");

    let create = format!("backup create {options} {}", quote(&backup));
    let output = first.cli(&format!("{create} --no-volumes"));
    let warnings = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{warnings}");
    assert!(
        warnings.contains("volumes: cache; use --volume"),
        "{warnings}"
    );

    // If a new backup fails, the earlier file does not change.
    let before = std::fs::read(&backup).unwrap();
    let error = first.refused(&format!("{create} --volume none"));
    assert!(error.contains("none"), "{error}");
    assert!(std::fs::read(&backup).unwrap() == before);

    let inspect = |file: &Path| format!("backup inspect {options} {}", quote(file));
    let summary = first.json(&inspect(&backup)).unwrap();
    assert_eq!(summary[0]["services"][0], "cache");
    assert_eq!(summary[0]["volumes"][0]["has_data"], false);

    let damaged = cluster.folder().join("damaged.backup");
    std::fs::write(&damaged, &before[..before.len() - 1]).unwrap();
    let error = first.refused(&inspect(&damaged));
    assert!(error.contains("incomplete or damaged"), "{error}");

    let wrong = cluster.folder().join("wrong");
    std::fs::write(&wrong, "another").unwrap();
    let wrong = format!("--passphrase-file {}", quote(wrong));
    cluster.add_node();
    let new = &cluster.nodes[1];
    let error = new.refused(&format!("init --from-backup {} {wrong}", quote(&backup)));
    assert!(error.contains("the passphrase is wrong"), "{error}");
    let error = new.refused(&format!(
        "init --from-backup {} {options} --listen-addr {}:2377",
        quote(&damaged),
        new.ip
    ));
    assert!(error.contains("incomplete or damaged"), "{error}");
    assert!(!new.data_dir.exists(), "a failed restore leaves no files");

    // A volume without its data waits, until the user gives it up.
    restore(new, new, &backup, &options);
    says(new, "", &["Volume cache has no data", "volume rm cache"]);
    wait_until("the task waits", || {
        new.ok("service ps --no-trunc cache")
            .contains("has no data")
    });
    assert!(new.running("cache").is_empty());
    new.ok("volume rm cache");
    new.ok("volume create cache");
    wait_until("the service runs", || new.running("cache").len() == 1);

    // The new node knows no other node, so it can have images only from the backup.
    let (status, _) = wait_for("the service with its own image answers", || {
        new.http(8000, "/")
    });
    assert_eq!(status, 200);
    new.ok("image inspect dice:v1");
}

#[test]
fn the_cluster_works_during_a_backup_and_an_incomplete_one_is_removed() {
    let cluster = Cluster::with_workers(1);
    let options = passphrase(cluster.folder());
    let [first, worker] = &cluster.nodes[..] else {
        panic!("the cluster has two nodes");
    };
    first.ok(
        "service create --name far -p 6379:6379 --constraint node.hostname==node2 \
         --mount type=volume,source=far,target=/data redis",
    );
    let volume = wait_for("the volume exists", || {
        fs::read_dir(worker.data_dir.join("volumes")).ok()?.next()
    });
    // To read this file takes much longer than the test.
    let large = fs::File::create(volume.unwrap().path().join("large")).unwrap();
    large.set_len(1 << 40).unwrap();

    let folder = cluster.folder().join("backups");
    fs::create_dir(&folder).unwrap();
    let files = || fs::read_dir(&folder).unwrap().flatten();
    let start = || {
        let backup = quote(folder.join("cloud.backup"));
        let mut command = first.command(&format!("backup create --all-volumes {options} {backup}"));
        let child = command.stderr(Stdio::piped()).spawn().unwrap();
        wait_until("the backup has begun", || {
            files().any(|file| file.metadata().is_ok_and(|file| file.len() > 0))
        });
        child
    };

    // A command that `nohup` has started ignores SIGHUP, and these tests may run under it.
    for signal in [Signal::TERM, Signal::INT] {
        let child = start();
        kill_process(Pid::from_child(&child), signal).unwrap();
        let output = child.wait_with_output().unwrap();
        assert!(!output.status.success());
        assert_eq!(files().count(), 0, "{signal:?}");
    }

    // The backup does not delay changes to the cluster, nor to a volume that is being copied.
    let mut child = start();
    first.ok("volume create new");
    first.ok("service create --name new rng");
    set(first, 6379, "new");
    let ended = child.try_wait().unwrap();
    assert_eq!(ended, None, "the backup is still being created");

    worker.kill();
    let output = child.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(
        error.contains("cannot read volume 'far' on node2"),
        "{error}"
    );
    assert_eq!(files().count(), 0);
}

#[test]
fn a_backup_can_be_in_a_bucket() {
    let mut cluster = Cluster::new();
    let Some(server) = S3::start(&cluster) else {
        return;
    };

    let options = passphrase(cluster.folder());
    let run = |node: &Node, command: &str| {
        let output = server.run(node, &format!("{command} {options}"));
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        (output.status.success(), errors)
    };

    let first = &cluster.nodes[0];
    first.ok("volume create kept");
    let (created, errors) = run(first, "backup create s3://backups/daily/cloud");
    assert!(created, "{errors}");
    let (_, errors) = run(first, "backup create s3://absent/cloud");
    assert!(
        errors.contains("the bucket or the object does not exist"),
        "{errors}"
    );

    cluster.add_node();
    let new = &cluster.nodes[1];
    let (restored, errors) = run(
        new,
        &format!(
            "init --from-backup s3://backups/daily/cloud --listen-addr {ip}:2377 \
             --dns-addr {ip}:{DNS_PORT}",
            ip = new.ip
        ),
    );
    assert!(restored, "{errors}");
    assert!(new.ok("volume ls -q").contains("kept"));
}
