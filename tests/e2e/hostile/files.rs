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
