//! Tasks that attack their node through a volume.
use super::Target;
use crate::support::wait_until;

#[test]
fn a_volume_with_deeply_nested_folders_is_removed() {
    let target = Target::with_descriptors(1_024);
    let node = target.node();
    let log = target.attack("deep", "nest 2000");
    assert!(log.contains("nested 2000 folders"), "{log}");

    node.ok("service rm deep");
    node.ok("volume rm deep");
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
fn unread_listings_do_not_block_the_files_of_other_tasks() {
    let target = Target::new();
    let log = target.attack("listings", "listings 100");
    assert!(log.contains("listed 200 entries"), "{log}");

    let log = target.attack("modest", "open 10");
    assert!(log.contains("opened 10 files"), "{log}");
    target.assert_unharmed();
}

#[test]
fn a_volume_cannot_exceed_its_size() {
    let target = Target::new();
    let node = target.node();
    let attack = |name: &str, attack: &str| {
        let mount = format!("--mount source={name},target=/data,size=8m");
        target.attack_with(name, &mount, attack)
    };

    for (name, count) in [
        ("fill", 20),
        ("fill-removed", 20),
        ("scatter", 5_000),
        ("nest", 5_000),
    ] {
        let log = attack(name, &format!("{name} {count}"));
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
