//! Gigabytes of writes on a disk that all copies share.
use std::time::Duration;

use super::client::LineClient;
use super::{ask, start_files, wait_for_copies};
use crate::support::Cluster;

const FILE_BYTES: u64 = 1 << 30;
const WRITE_TIMEOUT: Duration = Duration::from_secs(10 * 60);

#[test]
#[ignore = "needs an idle disk; cargo xtask test --full runs it"]
fn followers_stay_connected_during_large_writes_and_their_snapshot() {
    let cluster = Cluster::with_workers(3);
    let manager = &cluster.nodes[0];
    start_files(manager, ",copies=3");
    let leader = &cluster.nodes[wait_for_copies(manager, 3)];
    assert_eq!(ask(leader, "sync"), "ok");
    let log = || std::fs::read_to_string(leader.data_dir.join("minicloud.log")).unwrap();
    let start = log().len();

    let mut client = LineClient::connect(leader).unwrap();
    client.with_timeout(WRITE_TIMEOUT);
    for file in ["/data/first", "/data/second"] {
        let write = format!("write {file} 0 {FILE_BYTES} 1");
        assert_eq!(client.ask(&write).unwrap(), "ok");
        assert_eq!(client.ask(&format!("sync {file}")).unwrap(), "ok");
    }
    manager.ok("volume snapshot create data");

    let log = &log()[start..];
    assert!(!log.contains("cannot reach a copy"), "{log}");
    let compared = manager.ok("volume verify data");
    assert!(compared.contains("the copies are equal"), "{compared}");
}
