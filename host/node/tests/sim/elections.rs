//! Which faults replace the leader, and how soon.
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::state::{Availability, Role};
use minicloud_node_consensus::raft::Tuning;
use tokio::time::{Instant, advance, sleep};

use crate::chosen_faults::{leader, leads, wait_until};
use crate::seeds::in_own_processes;
use crate::sim::world::World;
use crate::{create_volume, simulate_with};

/// A cluster with this many workers has the longest slack.
const MANY: u8 = 100;

/// The leader can send, but not receive. As long as its heartbeats arrive, the other managers see no
/// reason for an election.
///
/// With five managers, some of the seeds split the votes between two candidates.
#[test]
fn a_leader_that_receives_nothing_is_replaced_soon() {
    const LONGEST: Duration = Duration::from_millis(1_500);

    in_own_processes(0..28, |seed| {
        let managers = if seed < 24 { 5 } else { 3 };
        let waited = simulate_with(async || {
            let mut world = World::create_cluster(seed, managers).await;
            let leader = (0..managers).find(|at| leads(&world, *at)).unwrap();
            let follower = world.cluster((leader + 1) % managers).unwrap();
            world.set_delay(Duration::from_millis(3));

            world.block_incoming(leader);
            let blocked = Instant::now();
            follower.propose(create_volume(1)).await.unwrap();
            blocked.elapsed()
        });
        assert!(
            waited <= LONGEST,
            "seed {seed} with {managers} managers: a write took {waited:?}"
        );
    });
}

#[test]
fn a_leader_is_replaced_sooner_if_its_port_is_closed() {
    const LIMIT: Duration = Duration::from_millis(500);

    in_own_processes(0..12, |seed| {
        let (managers, is_reported) = (3 + seed as usize % 2 * 2, seed < 8);
        let waited = simulate_with(async || {
            let mut world = World::create_cluster(seed, managers).await;
            let leader = leader(&world);
            let follower = world.cluster((leader + 1) % managers).unwrap();
            world.set_delay(Duration::from_millis(1));
            world.report_closed_ports(f64::from(is_reported));
            sleep(Duration::from_secs(1)).await;

            world.crash(leader);
            let crashed = Instant::now();
            follower.propose(create_volume(1)).await.unwrap();
            crashed.elapsed()
        });
        assert_eq!(
            waited <= LIMIT,
            is_reported,
            "seed {seed}: a write took {waited:?}"
        );
    });
}

#[test]
fn a_leader_that_is_late_stays_the_leader() {
    for (seed, workers, late_ms) in [(0, 0, 500), (1, 0, 500), (2, MANY, 2_500), (3, MANY, 2_500)] {
        simulate_with(async || {
            let mut world = cluster(seed, 3, workers).await;
            let at = leader(&world);
            let first = world.cluster(at).unwrap();
            let leadership = first.leadership();

            for element in 1..=5 {
                separate(&world, at, &[(at + 1) % 3, (at + 2) % 3]);
                sleep(Duration::from_millis(late_ms)).await;
                world.net.heal();

                first.propose(create_volume(element)).await.unwrap();
                sleep(Duration::from_secs(2)).await;
            }
            assert!(
                !leadership.has_changed().unwrap(),
                "seed {seed}: {:?}",
                *leadership.borrow()
            );

            // The followers still notice its end.
            world.crash(at);
            let follower = world.cluster((at + 1) % 3).unwrap();
            follower.propose(create_volume(6)).await.unwrap();
        });
    }
}

/// The clock jumps while nothing runs. Unlike on a broken network, the leader has no heartbeat under way.
#[test]
fn a_machine_that_stalls_for_longer_than_the_lease_keeps_its_leader() {
    simulate_with(async || {
        let world = cluster(0, 3, 0).await;
        let leadership = world.cluster(leader(&world)).unwrap().leadership();

        for _ in 0..5 {
            advance(Duration::from_millis(500)).await;
            sleep(Duration::from_secs(2)).await;
        }
        assert!(!leadership.has_changed().unwrap());
    });
}

#[test]
fn a_large_cluster_replaces_its_leader_before_a_write_fails() {
    let end_process = |world: &mut World, at| {
        world.report_closed_ports(1.0);
        world.crash(at);
    };
    let faults = [end_process, World::crash, World::block_incoming];

    for (fault, longest_ms) in faults.into_iter().zip([600, 4_500, 4_500]) {
        let waited = simulate_with(async || {
            let mut world = cluster(0, 3, MANY).await;
            let at = leader(&world);
            let follower = world.cluster((at + 1) % 3).unwrap();

            fault(&mut world, at);
            let failed = Instant::now();
            follower.propose(create_volume(1)).await.unwrap();
            failed.elapsed()
        });
        assert!(waited.as_millis() <= longest_ms, "a write took {waited:?}");
    }
}

/// One of five managers is down. Two others need the vote of the only one that the leader still reaches.
#[test]
fn a_leader_of_a_minority_releases_its_follower() {
    for (seed, workers, longest_s) in [(0, 0, 6), (1, 0, 6), (2, MANY, 12)] {
        let waited = simulate_with(async || {
            let mut world = cluster(seed, 5, workers).await;
            let at = leader(&world);
            let [down, bridge, second, third] = [1, 2, 3, 4].map(|step| (at + step) % 5);

            world.crash(down);
            separate(&world, at, &[second, third]);
            let separated = Instant::now();

            // Each read asks the leader for heartbeats.
            let reader = world.cluster(bridge).unwrap();
            let reading = async {
                loop {
                    let _ = reader.read().await;
                    sleep(Duration::from_millis(50)).await;
                }
            };
            let is_replaced = || [bridge, second, third].iter().any(|at| leads(&world, *at));
            tokio::select! {
                () = reading => unreachable!(),
                () = wait_until(is_replaced) => separated.elapsed(),
            }
        });
        assert!(waited.as_secs() < longest_s, "seed {seed}: {waited:?}");
    }
}

#[test]
fn a_leader_without_a_majority_is_replaced_with_long_election_timeouts() {
    let leave_minority = |world: &mut World, at| {
        world.crash((at + 1) % 5);
        separate(world, at, &[(at + 3) % 5, (at + 4) % 5]);
    };

    for fault in [leave_minority, World::block_incoming] {
        simulate_with(async || {
            let mut world = World::create_tuned_cluster(0, 5, long_timeouts()).await;
            world.report_closed_ports(0.0);
            let at = leader(&world);

            fault(&mut world, at);
            wait_until(|| (0..5).any(|other| other != at && leads(&world, other))).await;
        });
    }
}

/// The followers wait for the lease, the shortest timeout and the slack: 6.5 s from the last heartbeat.
#[test]
fn a_large_cluster_adds_its_slack_to_long_election_timeouts() {
    let waited = simulate_with(async || {
        let world = World::create_tuned_cluster(0, 3, long_timeouts()).await;
        let mut world = with_workers(world, MANY).await;
        let at = leader(&world);

        world.crash(at);
        let crashed = Instant::now();
        wait_until(|| (0..3).any(|other| other != at && leads(&world, other))).await;
        crashed.elapsed()
    });
    assert!((6_300..7_500).contains(&waited.as_millis()), "{waited:?}");
}

fn long_timeouts() -> Tuning {
    Tuning {
        election_timeout: (Duration::from_millis(1_500), Duration::from_secs(2)),
        ..Tuning::default()
    }
}

async fn cluster(seed: u64, managers: usize, workers: u8) -> World {
    with_workers(World::create_cluster(seed, managers).await, workers).await
}

/// The further workers are only rows of the state. No port is reported as closed.
async fn with_workers(world: World, workers: u8) -> World {
    world.set_delay(Duration::from_millis(1));
    world.report_closed_ports(0.0);

    let leader = world.cluster(leader(&world)).unwrap();
    for number in 1..=workers {
        let add = Command::AddNode {
            hostname: format!("further{number}"),
            role: Role::Worker,
            availability: Availability::Drain,
            address: ([192, 0, 2, number], 2377).into(),
        };
        leader.propose(add).await.unwrap();
    }
    sleep(Duration::from_secs(15)).await;
    world
}

fn separate(world: &World, at: usize, others: &[usize]) {
    let own = world.machines[at].address;
    for other in others {
        let other = world.machines[*other].address;
        world.net.block(own, other);
        world.net.block(other, own);
    }
}
