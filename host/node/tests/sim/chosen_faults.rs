//! Tests the control plane in a simulation with chosen faults instead of random ones. The seed only
//! determines the timing.
use std::time::Duration;

use minicloud_core::command::Command;
use tokio::time::{Instant, sleep, timeout};

use crate::sim::world::{World, set_role};
use crate::{create_volume, elements, simulate_with};

/// A new leader needs a manager that was down, and that lacks large entries. On this network, each of
/// them takes longer than the interval between two heartbeats.
#[test]
fn a_manager_catches_up_over_a_slow_network() {
    const BYTES_PER_MS: u32 = 200;
    const LONGEST: Duration = Duration::from_secs(20);

    for seed in 0..4 {
        let waited = simulate_with(async || {
            let mut world = World::create_cluster(seed, 3).await;
            let first = leader(&world);
            let (late, next) = ((first + 1) % 3, (first + 2) % 3);

            world.crash(late);
            let cluster = world.cluster(next).unwrap();
            for element in 1..=5 {
                cluster.propose(create_large_volume(element)).await.unwrap();
            }

            world.set_bandwidth(BYTES_PER_MS);
            world.crash(first);
            world.start(late).await;
            let started = Instant::now();
            while started.elapsed() < LONGEST {
                if cluster.propose(create_volume(6)).await.is_ok() {
                    break;
                }
            }
            started.elapsed()
        });
        assert!(waited < LONGEST, "seed {seed}: a write took {waited:?}");
    }
}

/// A manager misses that both others were demoted. One of them is promoted again, and has received
/// only a part of the log when the leader fails. The two must not continue from the old entries.
#[test]
fn a_manager_that_was_promoted_again_does_not_vote_for_an_outdated_one() {
    const BYTES_PER_MS: u32 = 200;

    for seed in 0..4 {
        simulate_with(async || {
            let mut world = World::create_cluster(seed, 3).await;
            let first = leader(&world);
            let (outdated, again) = ((first + 1) % 3, (first + 2) % 3);
            let again_id = world.machines[again].node();
            let cluster = world.cluster(first).unwrap();
            for element in 1..=5 {
                cluster.propose(create_large_volume(element)).await.unwrap();
            }
            world.wait_until_settled().await;

            world.crash(outdated);
            let outdated_id = world.machines[outdated].node();
            set_role(&cluster, outdated_id, false).await.unwrap();
            set_role(&cluster, again_id, false).await.unwrap();
            wait_until(|| world.cluster(again).is_none()).await;
            cluster.propose(create_volume(6)).await.unwrap();

            world.set_bandwidth(BYTES_PER_MS);
            set_role(&cluster, again_id, true).await.unwrap();
            wait_until(|| world.cluster(again).is_some()).await;
            world.crash(first);
            world.start(outdated).await;
            sleep(Duration::from_secs(10)).await;
            for at in [outdated, again] {
                assert!(!leads(&world, at), "seed {seed}: m{at} leads");
            }

            world.settle().await;
            for cluster in world.clusters() {
                assert!(elements(&cluster.state()).contains(&6), "seed {seed}");
            }
        });
    }
}

/// One manager has a full disk when the leader fails. It cannot store a vote, so the third manager must
/// wait until there is space.
#[test]
fn a_manager_with_a_full_disk_grants_no_vote_until_there_is_space() {
    for seed in 0..4 {
        simulate_with(async || {
            let mut world = World::create_cluster(seed, 3).await;
            let first = leader(&world);
            let (full, other) = ((first + 1) % 3, (first + 2) % 3);
            world.wait_until_settled().await;

            world.machines[full].set_disk_full(true);
            world.crash(first);
            sleep(Duration::from_secs(10)).await;
            for at in [full, other] {
                assert!(!leads(&world, at), "seed {seed}: m{at} leads");
            }

            world.machines[full].set_disk_full(false);
            wait_until(|| leads(&world, full) || leads(&world, other)).await;
        });
    }
}

/// The other two managers have full disks. The user of the third one cannot see their disks.
#[test]
fn a_manager_without_a_quorum_names_the_managers_with_full_disks() {
    for seed in 0..4 {
        simulate_with(async || {
            let mut world = World::create_cluster(seed, 3).await;
            let first = leader(&world);
            let full = [(first + 1) % 3, (first + 2) % 3];
            for at in full {
                world.machines[at].set_disk_full(true);
            }

            let cluster = world.cluster(first).unwrap();
            let write = cluster.propose(create_volume(1)).await.unwrap_err();

            // Without a leader, reads fail too.
            drop(cluster);
            world.crash(first);
            world.start(first).await;
            let read = world.cluster(first).unwrap().read().await.unwrap_err();

            for error in [write.to_string(), read.to_string()] {
                let names_both = full
                    .iter()
                    .all(|at| error.contains(&world.machines[*at].hostname));
                assert!(names_both, "seed {seed}: {error}");
            }
        });
    }
}

/// A manager is demoted and promoted while it is off. Another manager may know only the demotion,
/// and refuses a certificate from before.
#[test]
fn a_manager_that_did_not_notice_its_demotion_gets_a_new_certificate() {
    simulate_with(async || {
        let mut world = World::create_cluster(0, 3).await;
        let first = leader(&world);
        let away = (first + 1) % 3;
        let (cluster, node) = (world.cluster(first).unwrap(), world.machines[away].node());

        world.crash(away);
        set_role(&cluster, node, false).await.unwrap();
        set_role(&cluster, node, true).await.unwrap();
        let promoted = cluster.state().nodes[&node].role_version;

        world.settle().await;
        let issued = || {
            let running = world.machines[away].running.as_ref().unwrap();
            running.member.certificate_index_and_renewal().unwrap().0
        };
        wait_until(|| issued() >= promoted).await;
    });
}

/// An entry of 100 KB.
fn create_large_volume(element: u64) -> Command {
    let mut create = create_volume(element);
    if let Command::CreateVolume { spec, .. } = &mut create {
        spec.labels.insert("text".into(), "x".repeat(100_000));
    }
    create
}

/// Waits for a condition for at most a minute.
pub(crate) async fn wait_until(condition: impl Fn() -> bool) {
    let met = timeout(Duration::from_secs(60), async {
        while !condition() {
            sleep(Duration::from_millis(1)).await;
        }
    });
    assert!(met.await.is_ok(), "not within a minute");
}

/// Returns the position of the leader.
pub(crate) fn leader(world: &World) -> usize {
    (0..3).find(|at| leads(world, *at)).unwrap()
}

pub(crate) fn leads(world: &World, at: usize) -> bool {
    let cluster = world.cluster(at);
    cluster.is_some_and(|cluster| cluster.leadership().borrow().leading)
}
