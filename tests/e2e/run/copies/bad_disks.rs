//! Disks that block every write, or refuse it.
use rustix::process::{Pid, Signal, kill_process};

use super::{ask, copies, start_files, wait_for_copies, wait_for_successor};
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, guest, quote, wait_until};

/// One manager, and three workers whose data directories have a disk each.
struct Site {
    disks: Vec<SmallDisk>,
    cluster: Cluster,
    leader: usize,
    follower: usize,
}

/// Some kernels refuse to read a failed disk, so the cluster could not find the process of its node.
struct KillOnDrop(Pid);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = kill_process(self.0, Signal::KILL);
    }
}

impl Site {
    fn start() -> Option<Site> {
        let (mut cluster, mut disks) = (Cluster::new(), Vec::new());
        for number in 2..=4 {
            let data_dir = cluster.folder().join(format!("n{number}"));
            disks.push(SmallDisk::mount_image(&data_dir, 256)?);
            cluster.join("worker");
        }

        start_files(&cluster.nodes[0], ",copies=3");
        let leader = wait_for_copies(&cluster.nodes[0], 3);
        let follower = leader % 3 + 1;
        let site = Site {
            disks,
            cluster,
            leader,
            follower,
        };
        site.commit("/data/before");
        Some(site)
    }

    fn commit(&self, file: &str) {
        let manager = &self.cluster.nodes[0];
        assert_eq!(ask(manager, &format!("put {file} kept")), "ok");
        assert_eq!(ask(manager, "sync"), "ok");
    }

    fn assert_recovers(&self) {
        let manager = &self.cluster.nodes[0];
        wait_for_copies(manager, 3);
        for file in ["/data/before", "/data/meanwhile"] {
            assert_eq!(ask(manager, &format!("get {file}")), "kept");
        }

        let compared = manager.ok("volume verify data");
        assert!(compared.contains("the copies are equal"), "{compared}");
        assert_eq!(manager.ok("events --since 1h --until 0s -f event=down"), "");
    }
}

fn explains(manager: &Node, name: &str, sentence: &str) -> bool {
    let output = manager.cli(&format!("why --format json {name}"));
    String::from_utf8_lossy(&output.stdout).contains(sentence)
}

#[test]
fn new_tasks_avoid_a_node_for_as_long_as_its_disk_hangs() {
    let mut cluster = Cluster::new();
    let Some(disk) = SmallDisk::mount_image(&cluster.folder().join("n2"), 256) else {
        return;
    };
    cluster.join("worker");
    let manager = &cluster.nodes[0];
    let image = quote(guest("test-files"));
    manager.ok(&format!("service create --name web --replicas 2 {image}"));

    // One task hangs while its `/tmp` is made, and one while its image is stored.
    let frozen = disk.freeze();
    manager.ok("service scale -d web=4");
    manager.ok("service create -d --name other --replicas 2 hasher");
    wait_until("the other node runs the new tasks", || {
        let services = manager.ok("service ls");
        services.contains("4/4") && services.contains("2/2")
    });
    let tasks = manager.ok("service ps --no-trunc web");
    assert!(tasks.contains("the disk of the node hangs"), "{tasks}");
    assert!(explains(manager, "node2", "The disk of node node2 hangs"));
    let failed = tasks.lines().find(|line| line.contains("hangs")).unwrap();
    let id = failed.split_whitespace().next().unwrap();
    assert!(explains(manager, id, "Check the disk of that node"));
    let node = manager.ok("node inspect --pretty node2");
    assert!(node.contains("hangs"), "{node}");

    manager.ok("service create -d --name pinned --constraint node.hostname==node2 rng");
    wait_until("the task waits", || {
        explains(manager, "pinned", "1 without a working disk")
    });

    drop(frozen);
    wait_until("the node gets the task", || {
        manager.ok("service ls").contains("1/1")
    });
    let events = manager.ok("events --since 1h --until 0s -f type=node");
    let counts = ["disk_failed", "disk_recovered", "down"].map(|word| events.matches(word).count());
    assert_eq!(counts, [1, 1, 0], "{events}");
}

#[test]
fn another_copy_takes_over_from_a_leader_whose_disk_hangs() {
    let Some(site) = Site::start() else { return };

    let frozen = site.disks[site.leader - 1].freeze();
    site.commit("/data/meanwhile");
    wait_for_successor(&site.cluster.nodes[0], site.leader);

    drop(frozen);
    site.assert_recovers();
}

#[test]
fn another_copy_takes_over_from_a_leader_that_cannot_open_files() {
    let Some(site) = Site::start() else { return };
    let manager = &site.cluster.nodes[0];

    let _node = KillOnDrop(site.cluster.nodes[site.leader].pid().unwrap());
    site.disks[site.leader - 1].fail();
    wait_until("the task writes again", || ask(manager, "sync") == "ok");
    wait_for_successor(manager, site.leader);
    assert_eq!(ask(manager, "get /data/before"), "kept");

    let reason = format!("The disk of node{} has failed.", site.leader + 1);
    wait_until("the reason is known", || explains(manager, "data", &reason));
    assert_eq!(manager.ok("events --since 1h --until 0s -f event=down"), "");
}

#[test]
fn a_follower_whose_disk_hangs_falls_behind_and_its_node_continues() {
    let Some(site) = Site::start() else { return };
    let manager = &site.cluster.nodes[0];
    let constraint = format!("--constraint node.hostname==node{}", site.follower + 1);
    for name in ["stays -p 8001:80", "ends"] {
        manager.ok(&format!("service create --name {name} {constraint} rng"));
    }

    let frozen = site.disks[site.follower - 1].freeze();
    site.commit("/data/meanwhile");
    assert!(!copies(manager)[&site.follower]["behind_since_ms"].is_null());

    // The node logs the end of this task.
    manager.ok("service scale ends=0");
    assert_eq!(manager.http(8001, "/").map(|(status, _)| status), Some(200));

    drop(frozen);
    site.assert_recovers();
}

#[test]
fn a_successor_whose_disk_hangs_gives_way_to_the_next() {
    let Some(site) = Site::start() else { return };
    let manager = &site.cluster.nodes[0];

    // A node that has yet to store and compile the image would not become the successor.
    let constraint = format!("node.hostname==node{}", site.follower + 1);
    let image = quote(guest("test-files"));
    manager.ok(&format!(
        "service create -q --name other --constraint {constraint} {image}"
    ));

    // The copy stays in sync, because the task writes nothing.
    let frozen = site.disks[site.follower - 1].freeze();
    manager.ok(&format!(
        "service update -d --constraint-add {constraint} files"
    ));
    assert_eq!(wait_for_successor(manager, site.leader), site.follower);

    manager.ok(&format!(
        "service update -d --constraint-rm {constraint} files"
    ));
    site.commit("/data/meanwhile");

    drop(frozen);
    site.assert_recovers();
}

#[test]
fn a_node_whose_disk_hangs_continues_to_follow_the_cluster() {
    let mut cluster = Cluster::new();
    let Some(disk) = SmallDisk::mount_image(&cluster.folder().join("n2"), 256) else {
        return;
    };
    cluster.join("worker");
    let job = "--mode replicated-job --replicas 16 --constraint node.hostname==node2";
    cluster.nodes[0].ok(&format!("service create -d --name job {job} rng"));
    wait_until("the job runs", || {
        let tasks = cluster.nodes[0].rows("service ps job");
        tasks.len() == 16 && tasks.iter().all(|task| task["current_state"] == "running")
    });

    // The node has files for the names of images, for each task of a job, and for the managers.
    let frozen = disk.freeze();
    let mut tagging = cluster.nodes[1].command("tag rng mine").spawn().unwrap();
    cluster.nodes[0].ok("service rm job");
    cluster.join("manager");

    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok("service create --name web -p 8001:80 --constraint node.role==manager rng");
    wait_until("the node has the new route", || {
        matches!(worker.http(8001, "/"), Some((200, _)))
    });
    assert_eq!(manager.ok("events --since 1h --until 0s -f event=down"), "");

    drop(frozen);
    assert!(tagging.wait().unwrap().success());
}
