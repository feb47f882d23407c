//! Faults on real nodes under load, in the manner of Jepsen.
//!
//! Seven nodes run in separate network namespaces. Clients write and read registers, and send HTTP
//! requests to a published port. Meanwhile, a scenario kills nodes, cuts the network, fills disks
//! or changes roles.
//!
//! After the faults, all nodes must become ready again, and all managers must have the same state.
//! The history of each register must be linearizable: no acknowledged write is lost, and no read
//! returns an old value.
//!
//! The tests here take about a minute each, and belong to `cargo xtask test --full`, except for one.
//! `cargo xtask nemesis` also runs those in `slow`, and prints the time from each fault to the next
//! successful write.
mod bank;
mod history;
mod load;
mod slow;
mod testbed;

use std::time::Duration;

use rustix::process::Signal;

use testbed::{MANAGERS, NODES, Testbed};

/// How long a fault lasts.
const FAULT: Duration = Duration::from_secs(5);

fn others(than: &[usize]) -> Vec<usize> {
    NODES.filter(|number| !than.contains(number)).collect()
}

#[test]
#[ignore = "keeps two cores busy; cargo xtask test --full runs it"]
fn killed_and_paused_managers_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };

    for _ in 0..2 {
        let leader = bed.leader();
        let since = bed.now();
        bed.signal(leader, Signal::KILL);
        bed.wait_for_write("leader killed", since, &others(&[leader]));
        bed.node(leader).ok("start");
        bed.settle();
    }

    let leader = bed.leader();
    let since = bed.now();
    bed.signal(leader, Signal::STOP);
    bed.wait_for_write("leader paused", since, &others(&[leader]));
    std::thread::sleep(FAULT);
    bed.signal(leader, Signal::CONT);
    bed.settle();

    for number in NODES {
        bed.node(number).kill();
    }
    let since = bed.now();
    for number in NODES {
        bed.node(number).ok("start");
    }
    bed.wait_for_write("all nodes killed", since, &others(&[]));
    bed.finish();
}

#[test]
#[ignore = "keeps two cores busy; cargo xtask test --full runs it"]
fn a_leader_that_is_cut_off_loses_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };

    for (fault, sends, receives) in [
        ("leader isolated", false, false),
        ("leader only sends", true, false),
        ("leader only receives", false, true),
    ] {
        let leader = bed.leader();
        let others = others(&[leader]);
        let since = bed.now();
        if !sends {
            bed.cut(&[leader], &others);
        }
        if !receives {
            bed.cut(&others, &[leader]);
        }

        bed.wait_for_write(fault, since, &others);
        std::thread::sleep(FAULT);
        bed.machines.heal();
        bed.settle();
    }
    bed.finish();
}

#[test]
fn a_divided_network_loses_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };

    // The leader is in the smaller part, with another manager and a worker.
    let leader = bed.leader();
    let mut managers = MANAGERS.filter(|number| *number != leader);
    let [one, two, three, four] = std::array::from_fn(|_| managers.next().expect("five managers"));
    let minority = [leader, one, 6];
    let majority = [two, three, four, 7];
    let since = bed.now();
    bed.cut(&minority, &majority);
    bed.cut(&majority, &minority);
    bed.wait_for_write("network divided", since, &majority);
    std::thread::sleep(FAULT);
    bed.machines.heal();
    bed.settle();

    // The two halves cannot reach each other, but the remaining manager can reach both.
    let (left, right) = ([one, two, 6], [three, four, 7]);
    let since = bed.now();
    bed.cut(&left, &right);
    bed.cut(&right, &left);
    bed.wait_for_write("one manager connects two halves", since, &others(&[]));
    std::thread::sleep(FAULT);
    bed.machines.heal();
    bed.finish();
}

#[test]
#[ignore = "keeps two cores busy; cargo xtask test --full runs it"]
fn changes_of_roles_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };

    for _ in 0..4 {
        let leader = bed.leader();
        let other = if leader == 1 { 2 } else { 1 };
        let since = bed.now();
        bed.node(other).ok(&format!("node demote node{leader}"));
        bed.node(other).ok(&format!("node promote node{leader}"));
        bed.wait_for_write("leader demoted and promoted", since, &others(&[]));
    }
    bed.finish();
}
