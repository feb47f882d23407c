//! Volumes with several copies on real nodes: failover, repair, moves and recovery.
mod bad_disks;
pub(crate) mod client;
mod events;
#[cfg(target_os = "linux")]
mod idle;
#[cfg(target_os = "linux")]
mod large;
pub(crate) mod lost_disks;
mod replacement;

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use redis::Commands;
use rustix::process::{Signal, kill_process};
use serde_json::Value;

use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};
use client::{LineClient, PORT};

/// Runs the guest `test-files` on a worker, with the volume `data`.
pub(crate) fn start_files(manager: &Node, mount_options: &str) {
    manager.ok(&format!(
        "service create --name files -p {PORT}:{PORT} --constraint node.role==worker \
         --mount source=data,target=/data{mount_options} {}",
        quote(guest("test-files"))
    ));
}

/// Repeats a command until a task answers.
pub(crate) fn ask(node: &Node, command: &str) -> String {
    wait_for(command, || {
        LineClient::connect(node).ok()?.ask(command).ok()
    })
}

pub(crate) fn inspect(manager: &Node) -> Value {
    let volumes = manager.json("volume inspect data").unwrap();
    volumes.get(0).unwrap_or(&volumes).clone()
}

/// The state of each copy by the index of its node.
pub(crate) fn copies(manager: &Node) -> BTreeMap<usize, Value> {
    let volume = inspect(manager);
    let by_index = |copy: &Value| {
        let number: usize = copy["node"].as_str().unwrap()["node".len()..]
            .parse()
            .unwrap();
        (number - 1, copy.clone())
    };
    volume["copy_details"]
        .as_array()
        .unwrap()
        .iter()
        .map(by_index)
        .collect()
}

/// Waits until so many copies exist and are in sync. Returns the index of the leading one.
pub(crate) fn wait_for_copies(manager: &Node, count: usize) -> usize {
    wait_for("the copies are in sync", || {
        let copies = copies(manager);
        let is_good = |copy: &Value| copy["behind_since_ms"].is_null() && copy["problem"].is_null();
        let leader = copies.iter().find(|(_, copy)| copy["state"] == "leading")?;
        (copies.len() == count && copies.values().all(is_good)).then_some(*leader.0)
    })
}

pub(crate) fn volume_files(node: &Node) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(node.data_dir.join("volumes"))
        .into_iter()
        .flatten();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// The number of names of each entry, which a task cannot see.
fn link_counts(top: &Path, relative: &Path, counts: &mut BTreeMap<PathBuf, u64>) {
    for entry in std::fs::read_dir(top.join(relative))
        .unwrap()
        .map(Result::unwrap)
    {
        let path = relative.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            link_counts(top, &path, counts);
        }
        counts.insert(path, entry.metadata().unwrap().nlink());
    }
}

#[test]
fn each_successor_has_exactly_the_files_that_random_calls_have_left() {
    let cluster = Cluster::with_workers(3);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=3");
    let id = inspect(manager)["id"].as_str().unwrap().to_owned();
    let links = |leader: usize| {
        let (top, mut counts) = (
            cluster.nodes[leader].data_dir.join("volumes"),
            BTreeMap::new(),
        );
        link_counts(&top.join(&id), Path::new(""), &mut counts);
        counts
    };

    for round in 0..3 {
        let leader = wait_for_copies(manager, 3);
        let successes = ask(manager, &format!("random {round} 1500"));
        assert!(round > 0 || !successes.contains(" 0,"), "{successes}");
        assert_eq!(ask(manager, "write /data/large 5 9000000 1"), "ok");
        assert_eq!(ask(manager, "sync"), "ok");
        let before = (ask(manager, "list"), links(leader));
        assert!(before.1.len() > 8, "{before:?}");

        cluster.nodes[leader].kill();
        let after = (
            ask(manager, "list"),
            links(wait_for_successor(manager, leader)),
        );
        assert_eq!(before, after, "round {round}");

        // Its node gets only the block that has changed, and the hashes.
        assert_eq!(ask(manager, "write /data/large 70000 100 2"), "ok");
        cluster.nodes[leader].ok("start");
        wait_for_copies(manager, 3);
        let traffic = copies(manager)[&leader]["repair_traffic_bytes"].as_u64();
        assert!(traffic.is_some_and(|bytes| bytes < 100_000), "{traffic:?}");
    }

    let events = manager.ok("events --since 1h --until 0s --filter type=volume");
    for action in ["copy_added", "copy_in_sync", "copy_behind", "promoted"] {
        assert!(events.contains(action), "{action}: {events}");
    }
    manager.ok("service rm files");
    wait_until("the volume is removed", || {
        manager.cli("volume rm --purge data").status.success()
    });
    wait_until("all copies are deleted", || {
        cluster
            .nodes
            .iter()
            .all(|node| volume_files(node).is_empty())
    });
}

pub(crate) fn wait_for_successor(manager: &Node, old: usize) -> usize {
    wait_for("another copy leads", || {
        let mut copies = copies(manager).into_iter();
        let leader = copies.find(|(_, copy)| copy["state"] == "leading")?.0;
        (leader != old).then_some(leader)
    })
}

#[test]
fn a_single_copy_moves_with_its_task_and_no_connection_fails() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    manager.ok(
        "service create --name redis -p 6379:6379 --constraint node.role==worker \
         --mount source=data,target=/data redis --appendonly yes --appendfsync always",
    );
    let old = wait_for_copies(manager, 1);
    let client = redis::Client::open(format!("redis://{}", manager.ip)).unwrap();
    wait_for("redis answers", || {
        client
            .get_connection()
            .ok()?
            .set::<_, _, ()>("count", 0)
            .ok()
    });

    let has_moved = AtomicBool::new(false);
    let (acknowledged, interrupted) = std::thread::scope(|scope| {
        let counting = scope.spawn(|| {
            let (mut acknowledged, mut interrupted) = (0, 0);
            while !has_moved.load(Ordering::Relaxed) && interrupted < 10 {
                match client
                    .get_connection()
                    .and_then(|mut redis| redis.incr("count", 1))
                {
                    Ok(count) => acknowledged = count,
                    Err(_) => interrupted += 1,
                }
            }
            (acknowledged, interrupted)
        });

        let moved = std::panic::catch_unwind(|| {
            manager.ok(&format!("node update --availability drain node{}", old + 1));
            wait_for_successor(manager, old);
            wait_until("the task runs again", || {
                manager.running("redis").len() == 1
            });
        });
        has_moved.store(true, Ordering::Relaxed);
        moved.unwrap();
        counting.join().unwrap()
    });

    // Only a connection that is open when the old task stops can break.
    let count: u64 = client.get_connection().unwrap().get("count").unwrap();
    assert!(
        interrupted <= 1 && acknowledged > 0,
        "{interrupted} failures"
    );
    assert!((acknowledged..=acknowledged + interrupted).contains(&count));
    wait_until("the old copy is deleted", || {
        volume_files(&cluster.nodes[old]).is_empty()
    });
}

#[test]
fn a_copy_that_is_behind_leads_only_if_the_user_accepts_the_loss() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    ask(manager, "put /data/text old");
    let task = manager.running("files")[0]["id"].clone();

    manager.ok("volume update --copies 2 data");
    let leader = wait_for_copies(manager, 2);
    let follower = 3 - leader;
    assert_eq!(manager.running("files")[0]["id"], task);
    assert!(manager.ok("volume ls").contains("2/2"));
    assert!(
        manager
            .refused("volume recover data")
            .contains("needs no recovery")
    );

    cluster.nodes[follower].kill();
    ask(manager, "put /data/text new");
    assert_eq!(ask(manager, "sync"), "ok");
    cluster.nodes[leader].ok("stop");
    cluster.nodes[follower].ok("start");
    wait_until("the task says why it waits", || {
        manager
            .ok("service ps --no-trunc files")
            .contains("minicloud volume recover data")
    });

    let loss = format!("node{} may lack the changes of the last", follower + 1);
    wait_until("the loss is named", || {
        manager.refused("volume recover data").contains(&loss)
    });
    let advice = format!("make sure that node node{} is off", leader + 1);
    assert!(manager.refused("volume recover data").contains(&advice));
    manager.ok("volume recover --accept-data-loss data");
    assert_eq!(ask(manager, "get /data/text"), "old");

    cluster.nodes[leader].ok("start");
    assert_eq!(wait_for_copies(manager, 2), follower);

    // The better copy was not overwritten.
    let snapshot = manager.ok("volume snapshot ls -q data").trim().to_owned();
    let why = String::from_utf8(manager.cli("why").stdout).unwrap();
    assert!(
        why.contains(&format!("became the snapshot {snapshot}")),
        "{why}"
    );

    cluster.nodes[follower].kill();
    assert_eq!(ask(manager, "get /data/text"), "old");
    manager.ok(&format!("volume restore --force {snapshot}"));
    wait_until("the data is back", || {
        ask(manager, "get /data/text") == "new"
    });
}

#[test]
fn a_task_does_not_answer_after_a_pause_in_which_it_was_replaced() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");
    let old = &cluster.nodes[wait_for_copies(manager, 2)];
    ask(manager, "put /data/text old");
    ask(manager, "sync");

    let mut client = wait_for("the task answers", || {
        let mut client = LineClient::connect(old).ok()?;
        client.ask("sync").ok().map(|_| client)
    });

    // A request that arrives before the signal has taken effect gets an answer that is still right.
    let threads = format!("/proc/{}/task", old.pid().unwrap().as_raw_nonzero());
    kill_process(old.pid().unwrap(), Signal::STOP).unwrap();
    wait_until("the node is paused", || {
        let mut threads = std::fs::read_dir(&threads).unwrap().flatten();
        threads.all(|thread| {
            let status = std::fs::read_to_string(thread.path().join("status"));
            status.is_ok_and(|status| status.contains("(stopped)"))
        })
    });

    client.send("get /data/text").unwrap();
    assert_eq!(ask(manager, "put /data/text new"), "ok");

    kill_process(old.pid().unwrap(), Signal::CONT).unwrap();
    assert!(client.receive().is_err());
}

#[test]
fn a_full_disk_takes_only_its_copy_out_of_sync() {
    let cluster = Cluster::with_workers(2);
    let mut disks = BTreeMap::new();
    for index in [1, 2] {
        let Some(disk) = SmallDisk::mount(&cluster.nodes[index].data_dir.join("volumes"), 64)
        else {
            return;
        };
        disks.insert(index, disk);
    }
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=2");

    for is_leader in [false, true] {
        let leader = wait_for_copies(manager, 2);
        let full = if is_leader { leader } else { 3 - leader };
        let filler = disks[&full].fill();
        assert_eq!(ask(manager, &format!("put /data/text {is_leader}")), "ok");
        assert_eq!(ask(manager, "sync"), "ok");
        wait_until("the copy names its problem", || {
            copies(manager)[&full]["problem"] == "its disk is full"
        });

        assert_eq!(ask(manager, "get /data/text"), is_leader.to_string());
        std::fs::remove_file(filler).unwrap();
    }
    wait_for_copies(manager, 2);
}

#[test]
fn settings_of_copies_are_checked_and_come_from_the_cluster_or_from_compose() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    for (command, message) in [
        ("volume create --copies 0 data", "use 1 to 7"),
        (
            "volume create --copies 2 --min-copies 3 data",
            "use at most that many",
        ),
        ("volume create --spread zone data", "node.labels.zone"),
        ("volume update --copies 2 data", "no such volume"),
        ("update --volume-copies 99", "use 1 to 7"),
        (
            "service create --mount type=bind,source=/a,target=/a,copies=2 rng",
            "use a volume",
        ),
    ] {
        let error = node.refused(command);
        assert!(error.contains(message), "{command}: {error}");
    }
    assert_eq!(node.rows("volume ls").len(), 0);

    node.ok("update --volume-copies 2");
    node.ok("volume create data");
    assert_eq!(inspect(node)["copies"], 2);

    let file = cluster.folder().join("compose.yml");
    let text = "services: {db: {image: redis, volumes: ['data:/data']}}
volumes: {data: {external: true, x-minicloud: {copies: 3}}}";
    std::fs::write(&file, text).unwrap();
    node.ok(&format!("stack deploy -d -c {} app", quote(&file)));
    wait_until("the task says why it waits", || {
        node.ok("service ps --no-trunc app_db")
            .contains("it needs 2 copies in sync, and has 1")
    });
    node.ok("volume update --min-copies 1 data");
    wait_until("the task runs", || node.running("app_db").len() == 1);

    let warning = String::from_utf8(node.cli("volume update --copies 1 data").stderr).unwrap();
    assert!(
        warning.contains("app_db mounts the volume with copies=3"),
        "{warning}"
    );
}
