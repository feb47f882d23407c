//! What `minicloud events` shows of a repair.
use super::{ask, start_files, wait_for_copies};
use crate::support::{Cluster, wait_for};

#[test]
fn events_show_the_progress_of_a_repair_and_how_long_the_copy_was_behind() {
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    start_files(manager, "");
    let follower = format!("data on node{}: ", 4 - wait_for_copies(manager, 1));
    let events = |action| manager.ok(&format!("events --since 1h --until 0s -f event={action}"));

    // A hole needs no space, but its repair takes time.
    let last = (4_u64 << 30) - 1;
    assert_eq!(ask(manager, &format!("write /data/large {last} 1 1")), "ok");
    manager.ok("volume update --copies 2 data");
    let progress = wait_for("an event shows the repair", || {
        Some(events("copy_repairing")).filter(|lines| !lines.is_empty())
    });
    for part in [&follower, " % of 4 GiB compared, ", " sent; behind for "] {
        assert!(progress.contains(part), "{progress}");
    }

    assert_eq!(ask(manager, "put /data/large small"), "ok");
    wait_for_copies(manager, 2);
    let end = events("copy_in_sync");
    let expected = format!("{follower}2 of 2 copies in sync; it was behind for ");
    assert!(end.contains(&expected), "{end}");
}
