//! What volumes without tasks cost their node.
use std::fs;

use crate::support::{Cluster, quote};

const VOLUMES: usize = 150;

#[test]
#[ignore = "needs an idle machine; cargo xtask test --full runs it"]
fn reports_do_not_start_a_thread_for_each_volume() {
    let cluster = Cluster::with_workers(1);
    let (manager, file) = (&cluster.nodes[0], cluster.folder().join("file"));
    let folder = format!("/proc/{}/task", manager.pid().unwrap().as_raw_nonzero());
    let threads = || fs::read_dir(&folder).unwrap().count();
    let before = threads();

    fs::write(&file, "text").unwrap();
    for number in 0..VOLUMES {
        manager.ok(&format!("volume create --copies 2 v{number}"));
        manager.ok(&format!("volume cp {} v{number}:", quote(&file)));
    }
    for _ in 0..10 {
        manager.cli("why");
    }

    let after = threads();
    assert!(after < before + VOLUMES / 10, "from {before} to {after}");
}
