//! Tasks that attack their node through a volume.
use super::Target;
use crate::support::wait_until;

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_volume_with_deeply_nested_folders_is_removed() {
    let target = Target::with_descriptors(1_024);
    let node = target.node();
    let log = target.attack("deep", "nest 2000");
    assert!(log.contains("nested 2000 folders"), "{log}");

    node.ok("service rm deep");
    node.ok("volume rm --purge deep");
    wait_until("the data of the volume is removed", || {
        let volumes = std::fs::read_dir(node.data_dir.join("volumes"));
        volumes.unwrap().count() == 0
    });
    target.assert_unharmed();
}

#[test]
fn tasks_cannot_take_all_descriptors() {
    const LIMIT: usize = 1_024;

    let target = Target::with_descriptors(LIMIT);
    for attack in ["open", "streams", "listings"] {
        let log = target.attack(attack, &format!("{attack} {LIMIT}"));
        assert!(log.contains("the task cannot open more than"), "{log}");
    }

    let log = target.attack("modest", "open 10");
    assert!(log.contains("opened 10 files"), "{log}");
    target.assert_descriptors_below(LIMIT / 2);
    target.assert_unharmed();
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn unread_listings_do_not_block_the_files_of_other_tasks() {
    let target = Target::new();
    let log = target.attack("listings", "listings 100");
    assert!(log.contains("listed 200 entries"), "{log}");

    let log = target.attack("modest", "open 10");
    assert!(log.contains("opened 10 files"), "{log}");
    target.assert_unharmed();
}

/// A busy machine can only lower the CPU time of the node.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn file_system_calls_count_against_the_cpu_limit() {
    use std::time::{Duration, Instant};

    use super::cpu_time_of_guests;
    use crate::support::{Cluster, guest, quote};

    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name resolve --limit-cpu 0.1 --mount source=data,target=/data {} resolve 100",
        quote(guest("test_hostile"))
    ));
    let log = || node.ok("service logs --raw resolve");
    wait_until("the calls have started", || log().contains("started 100"));

    let (began, before) = (Instant::now(), cpu_time_of_guests(node));
    std::thread::sleep(Duration::from_secs(4));
    let used = cpu_time_of_guests(node).saturating_sub(before);

    let share = used.div_duration_f64(began.elapsed());
    assert!(share < 0.2, "the task used {share} of a core");
    assert!(!log().contains("error"), "{}", log());
    Target::in_cluster(cluster).assert_unharmed();
}

#[test]
#[ignore = "keeps a core busy; cargo xtask test --full runs it"]
fn a_volume_cannot_exceed_its_size() {
    let target = Target::new();
    let node = target.node();
    let attack = |name: &str, attack: &str| {
        let mount = format!("--mount source={name},target=/data,size=8m");
        target.attack_with(name, &mount, attack)
    };

    for (name, command) in [
        ("fill", "fill 20"),
        ("removed", "fill-removed 20"),
        ("scatter", "scatter 5000"),
        ("nest", "nest 5000"),
        ("length", "hole length 1000000"),
        ("offset", "hole write 1000000"),
    ] {
        let log = attack(name, command);
        assert!(log.contains("size limit of 8 MiB"), "{log}");
        assert!(log.contains("done: error"), "{log}");
    }

    let id = node.rows("volume ls --filter name=fill")[0]["id"].clone();
    let volume = node.data_dir.join("volumes").join(id.as_str().unwrap());
    let size = volume.join("file").metadata().unwrap().len();
    assert!((7 << 20..=8 << 20).contains(&size), "{size} bytes");

    let log = attack("rewrite", "rewrite 20");
    assert!(log.contains("wrote 20 MiB"), "{log}");
    target.assert_unharmed();
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_volume_keeps_its_size_until_a_mount_sets_another_one() {
    let target = Target::new();
    let node = target.node();
    let size_limit = || node.rows("volume ls")[0]["size_bytes"].as_u64().unwrap();
    node.ok("volume create data");
    assert_eq!(size_limit(), 10 << 30);

    for (size, limit_mib, outcome) in [
        (",size=2m", 2, "size limit of 2 MiB"),
        ("", 2, "size limit of 2 MiB"),
        (",size=16m", 16, "wrote 4 MiB"),
    ] {
        let mount = format!("--mount source=data,target=/data{size}");
        let log = target.attack_with("writer", &mount, "fill 4");
        assert!(log.contains(outcome), "{log}");
        assert_eq!(size_limit(), limit_mib << 20);
        node.ok("service rm writer");
    }
}
