//! A simulation of the copies of one volume on virtual time, with the real senders, stores and leases.
//!
//! A task makes random changes and compares each volume that it gets with a model. Meanwhile nodes crash and
//! lose unsynced writes, links are cut, disks fill, and the volume moves. Then `losses` deletes
//! files and puts back old images, on one disk at a time. `faults`, `store` and `replaced` test single cases.
//! `snapshots` and `backups` use a real folder and real threads.
mod authority;
mod backups;
mod disk;
mod faults;
mod golden;
mod losses;
mod real_task;
pub(crate) mod replaced;
mod snapshots;
mod store;
mod task;
mod world;

use std::num::NonZero;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use minicloud_core::id::NodeId;
use tokio::time::{Instant, sleep};

use world::{NODES, World};

const FAULTS_DURATION: Duration = Duration::from_secs(12);
const LOSSES: usize = 2;
const HEALING_MAX: Duration = Duration::from_secs(60);

#[test]
fn no_seed_loses_a_change() {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let first = number("MINICLOUD_SIM_FROM").unwrap_or(0);
    run_seeds(first..first + number("MINICLOUD_SIM_SEEDS").unwrap_or(40));
}

fn run_seeds(seeds: Range<u64>) {
    let (next, takeovers) = (AtomicU64::new(seeds.start), AtomicU64::new(0));
    let work = || {
        minicloud_node_base::env::block_this_thread();
        while let seed = next.fetch_add(1, Ordering::Relaxed)
            && seeds.contains(&seed)
        {
            let mut builder = tokio::runtime::Builder::new_current_thread();
            let runtime = builder.enable_time().start_paused(true).build().unwrap();
            let world = runtime.block_on(simulate(seed));
            drop(runtime);

            if let Some(report) = world.failure() {
                next.store(seeds.end, Ordering::Relaxed);
                panic!("seed {seed} has failed:\n{report}");
            }
            takeovers.fetch_add(world.roles().epoch - 1, Ordering::Relaxed);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(work);
        }
    });
    assert!(takeovers.into_inner() >= 2 * (seeds.end - seeds.start));
}

async fn simulate(seed: u64) -> Arc<World> {
    let world = World::start(seed);
    let until = Instant::now() + FAULTS_DURATION;
    let mut old_images = losses::images(&world);
    while Instant::now() < until {
        sleep(world.millis(50..2_000)).await;
        cause_fault(&world);
        if world.random(0..6) == 0 {
            old_images = losses::images(&world);
        }
    }

    world.heal();
    if world.roles().history.is_kept {
        for _ in 0..LOSSES {
            losses::cause_loss(&world, &old_images).await;
        }
    }

    // Each follower must be able to take over at the end.
    for _ in 0..world.copies {
        settle(&world).await;
        world.lose_power(world.roles().leader);
    }
    settle(&world).await;
    world.stop();
    world
}

fn cause_fault(world: &Arc<World>) {
    let any = || NodeId(world.random(1..NODES + 1));
    let node = if world.random(0..3) == 0 {
        world.roles().leader
    } else {
        any()
    };

    match world.random(0..13) {
        0 => world.kill(node),
        1 => world.lose_power(node),
        2 | 3 => world.lose_power_soon(node),
        4 => (1..=NODES).for_each(|node| world.lose_power(NodeId(node))),
        5 => world.isolate(node),
        6 => world.cut(node, any()),
        7 => world.cut(node, authority::NODE),
        8 => world.fill_disk(node),
        9 | 10 => match any() {
            node if node == world.roles().leader => authority::discard_spare(world),
            node => authority::move_volume(world, node),
        },
        _ => world.heal(),
    }
}

/// Waits until all copies are in sync, and the task has completed an `fsync` with them.
async fn settle(world: &World) {
    let deadline = Instant::now() + HEALING_MAX;
    while world.failure().is_none() {
        let (before, syncs) = (world.roles(), world.history.lock().syncs);
        sleep(Duration::from_millis(500)).await;

        let is_whole = before.in_sync.len() >= world.copies && before == world.roles();
        if is_whole && world.history.lock().syncs > syncs + 1 {
            return;
        }
        if Instant::now() > deadline {
            world.fail(format!("the volume does not recover: {before:?}"));
        }
    }
}
