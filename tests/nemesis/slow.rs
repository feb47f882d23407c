//! Scenarios that take minutes. `cargo xtask nemesis` runs them.
use std::time::Duration;

use crate::support::programs::{LIBFAKETIME, skip};
use crate::support::small_disk::SmallDisk;
use crate::support::wait_until;

use super::testbed::{MANAGERS, NODES, Testbed, join};
use super::{FAULT, others};

/// A generator of pseudo-random numbers. Each run has the same faults, but not the same timing.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) as usize % limit
    }
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn many_short_partitions_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    let mut random = Random(1);

    for _ in 0..15 {
        let mut side = Vec::new();
        for number in NODES {
            if random.below(3) == 0 {
                side.push(number);
            }
        }
        let rest = others(&side);
        let direction = random.below(3);
        if direction != 0 {
            bed.cut(&side, &rest);
        }
        if direction != 1 {
            bed.cut(&rest, &side);
        }
        std::thread::sleep(Duration::from_millis(1_000 + random.below(3_000) as u64));
        bed.machines.heal();
        std::thread::sleep(Duration::from_secs(1));
    }
    bed.finish();
}

/// Reports the times against their goal. It does not fail if they miss the goal, because they
/// depend on the load of the machine. The simulation checks the goal on virtual time.
#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn a_leader_that_only_sends_is_replaced_every_time() {
    const ROUNDS: usize = 21;
    const GOAL: Duration = Duration::from_millis(1_500);

    let Some(bed) = Testbed::new() else {
        return;
    };
    let mut times = Vec::new();
    for _ in 0..ROUNDS {
        let leader = bed.leader();
        let others = others(&[leader]);
        bed.cut(&others, &[leader]);
        times.push(bed.wait_for_write("leader only sends", bed.now(), &others));
        bed.machines.heal();
        bed.settle();
    }

    times.sort();
    let missed = times.iter().filter(|time| **time > GOAL).count();
    let (median, longest) = (times[ROUNDS / 2], times[ROUNDS - 1]);
    eprintln!("median {median:?}, longest {longest:?}; {missed} of {ROUNDS} above {GOAL:?}");
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn lost_packets_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    for percent in [5, 20] {
        for number in NODES {
            bed.machines.lose_packets(number, percent);
        }
        let since = bed.now();
        bed.wait_for_write(&format!("{percent} % of packets lost"), since, &others(&[]));
        std::thread::sleep(Duration::from_secs(30));
        bed.machines.heal();
        bed.settle();
    }
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn a_rolling_restart_loses_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    for number in NODES {
        let since = bed.now();
        bed.node(number).ok("stop");
        bed.wait_for_write("node stopped", since, &others(&[number]));
        bed.node(number).ok("start");
        bed.settle();
    }
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn a_full_disk_loses_no_write() {
    // Node 1 is the first leader. Node 3 is a follower.
    for number in [1, 3] {
        let mut disk = None;
        let bed = Testbed::with(|cluster| {
            disk = SmallDisk::mount(&cluster.nodes[number - 1].data_dir, 96);
        });
        let (Some(bed), Some(disk)) = (bed, disk) else {
            return;
        };

        let since = bed.now();
        let filler = disk.fill();
        bed.wait_for_write("disk full", since, &others(&[number]));
        std::thread::sleep(FAULT);
        std::fs::remove_file(filler).unwrap();
        bed.finish();
    }
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn lost_managers_are_replaced_without_a_lost_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    for number in [4, 5] {
        bed.node(number).kill();
    }
    for number in [4, 5] {
        let lost = bed.node(number);
        std::fs::remove_dir_all(&lost.data_dir).unwrap();
        bed.node(1).ok(&format!("node demote node{number}"));
        wait_until("the lost node can be removed", || {
            let removed = bed.node(1).cli(&format!("node rm node{number}"));
            removed.status.success()
        });
        join(bed.node(1), lost, number, "manager");
    }

    // The cluster has a majority without two of the old managers only if the new ones vote.
    let since = bed.now();
    for number in [2, 3] {
        bed.node(number).kill();
    }
    bed.wait_for_write("two of the old managers killed", since, &[1, 4, 5]);
    for number in [2, 3] {
        bed.node(number).ok("start");
    }
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn wrong_clocks_lose_no_write() {
    if !std::path::Path::new(LIBFAKETIME).exists() {
        skip("libfaketime is not installed");
        return;
    }
    for offset in ["+600s", "-600s"] {
        let bed = Testbed::with(|cluster| cluster.nodes[0].clock_offset = Some(offset));
        let Some(bed) = bed else {
            return;
        };

        // Only node 1 has a wrong clock. It starts the update as the leader, and the next leader
        // must continue it.
        let update = "service update --detach --force --update-delay 500ms web";
        bed.node(1).ok(update);
        let since = bed.now();
        bed.node(1).kill();
        bed.wait_for_write("leader with a wrong clock killed", since, &others(&[1]));
        wait_until("the update continues", || {
            let services = bed.node(2).json("service inspect web");
            services.is_some_and(|services| services[0]["update"]["state"] == "completed")
        });
        bed.node(1).ok("start");
        bed.finish();
    }
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn nodes_that_join_and_leave_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    let guest = bed.node(7);
    for round in 0..20 {
        guest.ok("leave --force");
        wait_until("the node that left can be removed", || {
            bed.node(1).cli("node rm node7").status.success()
        });
        let role = if round % 4 == 0 { "manager" } else { "worker" };
        join(bed.node(1), guest, 7, role);
        if role == "manager" {
            bed.node(1).ok("node demote node7");
        }
    }
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn random_changes_of_roles_lose_no_write() {
    let Some(bed) = Testbed::new() else {
        return;
    };
    let mut random = Random(2);
    let mut managers: Vec<usize> = MANAGERS.collect();

    for _ in 0..60 {
        let number = 1 + random.below(*NODES.end());
        let asked = managers.iter().find(|manager| **manager != number);
        let asked = bed.node(*asked.expect("there are several managers"));
        if !managers.contains(&number) {
            if asked
                .cli(&format!("node promote node{number}"))
                .status
                .success()
            {
                managers.push(number);
            }
        } else if managers.len() > 3
            && asked
                .cli(&format!("node demote node{number}"))
                .status
                .success()
        {
            managers.retain(|manager| *manager != number);
        }
    }

    let asked = managers[0];
    for number in MANAGERS.filter(|number| !managers.contains(number)) {
        bed.node(asked).ok(&format!("node promote node{number}"));
    }
    bed.finish();
}

#[test]
#[ignore = "takes minutes; cargo xtask nemesis runs it"]
fn a_bank_survives_200_faults() {
    super::bank::run(200);
}
