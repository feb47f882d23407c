//! Tasks that attack their node through a volume.
use super::Target;
use crate::support::wait_until;

#[test]
fn a_volume_with_deeply_nested_folders_is_removed() {
    let target = Target::new();
    let node = target.node();
    let log = target.attack("deep", "nest 25000");
    assert!(log.contains("nested 25000 folders"), "{log}");

    node.ok("service rm deep");
    node.ok("volume rm deep");
    wait_until("the data of the volume is removed", || {
        let volumes = std::fs::read_dir(node.data_dir.join("volumes"));
        volumes.unwrap().count() == 0
    });
    target.assert_unharmed();
}
