//! Full disks: the volume of a registry, the images of a node, and the whole data directory. Each
//! disk is a small file system that the test mounts, which needs root.
use std::path::{Path, PathBuf};

use crate::support::programs::{Background, output};
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, DNS_PORT, Node, guest, quote, wait_for, wait_until};

/// The amount of data in a program that is too large for the small disks of registries and images.
const LARGE_BYTES: usize = 6 << 20;

const REGISTRY: &str = "service create --name registry --publish 5000:5000 registry";

/// Builds an image whose program contains this many bytes of incompressible data. Returns the path
/// of the source.
fn build(cluster: &Cluster, image: &str, data_bytes: usize) -> PathBuf {
    let path = write_program(cluster.folder(), data_bytes);
    cluster.nodes[0].ok(&format!("build -q -t {image} {}", quote(&path)));
    path
}

fn write_program(folder: &Path, data_bytes: usize) -> PathBuf {
    let letter = |at: u64| char::from(b'a' + (at.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 60) as u8);
    let data: String = (0..data_bytes as u64).map(letter).collect();
    let pages = data_bytes / 65_536 + 1;
    let text = format!(
        r#"(module
  (import "wasi_snapshot_preview1" "proc_exit" (func (param i32)))
  (memory (export "memory") {pages})
  (data (i32.const 0) "{data}")
  (func (export "_start")))"#
    );
    let path = folder.join("program.wat");
    std::fs::write(&path, text).unwrap();
    path
}

#[test]
#[ignore = "builds large images; cargo xtask test --full runs it"]
fn a_registry_reports_a_full_volume_and_frees_the_space_of_a_failed_push() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let Some(_disk) = SmallDisk::mount(&node.data_dir.join("volumes"), 4) else {
        return;
    };
    node.ok(REGISTRY);
    wait_for("the registry answers", || node.http(5000, "/v2/"));

    build(&cluster, "127.0.0.1:5000/large:v1", LARGE_BYTES);
    let error = node.refused("push 127.0.0.1:5000/large:v1");
    assert!(
        error.contains("127.0.0.1:5000") && error.contains("the volume of the registry is full"),
        "{error}"
    );

    build(&cluster, "127.0.0.1:5000/half:v1", LARGE_BYTES / 3);
    wait_until("there is space for a smaller image", || {
        node.cli("push 127.0.0.1:5000/half:v1").status.success()
    });
    let (_, catalog) = node.http(5000, "/v2/_catalog").unwrap();
    assert_eq!(catalog, r#"{"repositories":["half"]}"#);
    assert_eq!(node.running("registry").len(), 1);
}

#[test]
fn a_node_reports_a_full_disk_and_keeps_no_part_of_an_image() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(REGISTRY);
    wait_for("the registry answers", || node.http(5000, "/v2/"));
    let large = build(&cluster, "127.0.0.1:5000/large:v1", LARGE_BYTES);
    node.ok("push 127.0.0.1:5000/large:v1");
    node.ok("image rm 127.0.0.1:5000/large:v1");

    let images = node.data_dir.join("images");
    let Some(_disk) = SmallDisk::mount(&images, 3) else {
        return;
    };
    for folder in ["sha256", "unfinished"] {
        std::fs::create_dir(images.join(folder)).unwrap();
    }

    let full = "the disk of this node is full; free some space";
    let error = node.refused("pull 127.0.0.1:5000/large:v1");
    assert!(error.contains(full), "{error}");
    let error = node.refused(&format!("build -t large {}", quote(&large)));
    assert!(
        error.contains("program.wat") && error.contains(full),
        "{error}"
    );

    // The node may store the image of the running registry again.
    let registry = node.json("image inspect registry").unwrap().to_string();
    wait_until("no part of the large image is left", || {
        let find = format!("find {} -type f -size +1k -printf '%f '", quote(&images));
        let files = output(&find);
        files.split_whitespace().all(|name| registry.contains(name))
    });
    assert!(!node.ok("images").contains("large"));

    build(&cluster, "small", 1_024);
    assert!(
        node.http(5000, "/v2/").is_some(),
        "the service keeps running"
    );
}

#[test]
fn a_node_with_a_full_disk_keeps_all_acknowledged_changes() {
    let Some((disk, cluster)) = node_on_small_disk(32) else {
        return;
    };
    let node = &cluster.nodes[0];
    node.ok("service create --name rng -p 8001:80 rng");

    let filler = disk.fill();
    let (acknowledged, error) = create_volumes_until_refused(node);
    assert!(
        error.lines().count() == 1 && error.contains("is almost full; free some space"),
        "{error}"
    );
    wait_for("the service still answers", || node.http(8001, "/"));

    // The node can start even while the disk is full.
    node.kill();
    node.ok("start");
    node.ok("stop");
    node.ok("start");
    wait_for("the service answers again", || node.http(8001, "/"));

    std::fs::remove_file(filler).unwrap();
    let volumes = node.ok("volume ls -q");
    for name in &acknowledged {
        assert!(
            volumes.lines().any(|volume| volume == name),
            "{name} is lost: {volumes}"
        );
    }
    wait_until("the cluster accepts changes again", || {
        node.cli("volume create another").status.success()
    });
}

/// Tasks must leave an eighth of a small disk free, but changes of the cluster only a sixteenth.
#[test]
fn tasks_cannot_write_when_changes_are_still_accepted() {
    let Some((disk, cluster)) = node_on_small_disk(96) else {
        return;
    };
    let node = &cluster.nodes[0];
    let write = format!(
        "run --rm --mount source=data,target=/data {} write /data/note text",
        quote(guest("test-cli2"))
    );
    node.ok(&write);

    let filler = disk.fill_until_free(0.1);
    let refused = node.cli(&write.replace("--rm", "--name refused"));
    let error = String::from_utf8_lossy(&refused.stderr);
    assert_eq!(refused.status.code(), Some(1), "{error}");
    assert!(error.contains("No space left on device"), "{error}");

    let log = node.cli("service logs --raw refused");
    let log = String::from_utf8([log.stdout, log.stderr].concat()).unwrap();
    assert!(
        log.contains("the disk of this node is almost full"),
        "{log}"
    );
    node.ok("volume create another");

    std::fs::remove_file(filler).unwrap();
    node.ok(&write);
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_disk_counts_as_full_only_when_it_is() {
    let Some((disk, cluster)) = node_on_small_disk(40) else {
        return;
    };
    let node = &cluster.nodes[0];

    let label = "x".repeat(100_000);
    let mut created = 0;
    let error = loop {
        let create = format!("service create -q --replicas 0 --name s{created} -l x={label} rng");
        let output = node.cli(&create);
        if !output.status.success() {
            break String::from_utf8_lossy(&output.stderr).into_owned();
        }
        created += 1;
    };

    assert!(error.contains("full; free some space"), "{error}");
    let free = disk.free_share();
    assert!(
        error.contains("is almost full") || free < 0.1,
        "after {created} services, {free} of the disk is free: {error}"
    );
}

#[test]
fn a_node_runs_although_it_cannot_write_its_log() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("stop");

    // Every write to this file fails, as on a full disk.
    let full = std::fs::File::options().write(true).open("/dev/full");
    let mut command = node.command("start --foreground");
    command.stderr(full.unwrap());
    let _process = Background::start(command);
    wait_until("the node accepts changes", || {
        node.cli("volume create kept").status.success()
    });
}

#[test]
fn a_worker_with_a_full_disk_returns_after_a_crash_and_explains_a_failed_upgrade() {
    let mut cluster = Cluster::new();
    let Some(disk) = SmallDisk::mount(&cluster.add_node().data_dir, 8) else {
        return;
    };
    // The cluster must be dropped before the disk, which has the process id of the worker.
    let (disk, cluster) = (disk, cluster);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    let token = manager.ok("join-token -q worker");
    worker.ok(&format!(
        "join --listen-addr {} --dns-addr off --hostname small --token {} {}",
        worker.ip,
        token.trim(),
        manager.ip
    ));

    disk.fill();
    worker.kill();
    worker.ok("start");
    wait_until("the worker is ready", || manager.sees("small", "ready"));

    let newer = cluster.folder().join("newer");
    std::fs::write(&newer, "#!/bin/sh\necho minicloud 99.0.0\n").unwrap();
    let output = manager.cli(&format!("upgrade {}", quote(&newer)));
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(
        error.contains("on small, the program cannot be stored") && error.contains("free space"),
        "{error}"
    );
}

/// Starts a node whose data directory is on a disk of this size in MiB. Returns `None` if the test
/// must be skipped.
///
/// The cluster comes after the disk, so that it is dropped first. To stop the node, it needs the file
/// with the process id, which is on the disk.
fn node_on_small_disk(size_mib: u32) -> Option<(SmallDisk, Cluster)> {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let node = &cluster.nodes[0];
    let disk = SmallDisk::mount(&node.data_dir, size_mib)?;

    node.ok(&format!(
        "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
        ip = node.ip
    ));
    Some((disk, cluster))
}

/// Returns the names of the volumes that were created, and the error.
fn create_volumes_until_refused(node: &Node) -> (Vec<String>, String) {
    let mut created = Vec::new();
    for number in 0..2_000 {
        let name = format!("volume-{number}");
        let output = node.cli(&format!("volume create {name}"));
        if !output.status.success() {
            let error = String::from_utf8_lossy(&output.stderr).into_owned();
            return (created, error);
        }
        created.push(name);
    }
    panic!("a full disk accepts no more changes")
}
