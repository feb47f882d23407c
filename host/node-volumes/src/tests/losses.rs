//! Disks that lose what they have synced: files are deleted or cut short, or an older image is put back.
//!
//! One disk at a time loses data, while all copies are in sync. Other faults come at the same moment, so that
//! the damaged copy is asked to lead.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use minicloud_core::copies::CopyStep;
use minicloud_core::id::NodeId;
use tokio::time::sleep;

use super::disk::Platter;
use super::faults::until;
use super::world::{NODES, TICK, World};
use super::{HEALING_MAX, authority, settle};
use crate::limits::{CONFIRM_INTERVAL, NOTE_INTERVAL, PATROL_INTERVAL};

type Images = BTreeMap<NodeId, Platter>;

/// A seed for two copies, of which one is enough.
const TWO_COPIES: u64 = 2;

pub(super) fn images(world: &World) -> Images {
    let platters = world.platters.iter();
    platters
        .map(|(node, platter)| (*node, platter.lock().clone()))
        .collect()
}

pub(super) async fn cause_loss(world: &Arc<World>, old_images: &Images) {
    // A power failure that is still due would be a second fault.
    for platter in world.platters.values() {
        platter.lock().calls_left.take_if(|calls| *calls > 0);
    }
    settle(world).await;
    let recent_images = images(world);
    settle(world).await;

    // Only the cluster can expose an image while the leader is away.
    let is_leader_away = world.random(0..8) == 0;
    if is_leader_away {
        sleep(CONFIRM_INTERVAL + 2 * TICK).await;
        settle(world).await;
    }
    let kind = world.random(0..if is_leader_away { 4 } else { 5 });
    wait_for_note(world).await;
    // A late request can have evicted a follower meanwhile.
    while world.roles().in_sync.len() < world.copies && world.failure().is_none() {
        world.is_task_idle.store(false, Ordering::Relaxed);
        sleep(CONFIRM_INTERVAL + 2 * TICK).await;
        settle(world).await;
        wait_for_note(world).await;
    }

    let roles = world.roles();
    let victim = *pick(world, roles.in_sync.iter()).unwrap();
    world.note(format!("the disk of {victim} has loss {kind}"));
    match kind {
        0 => put_back(world, victim, &old_images[&victim]),
        1 => put_back(world, victim, &recent_images[&victim]),
        2 => world.platters[&victim].lock().empty(),
        3 => delete_file(world, victim),
        _ => cut_file(world, victim),
    }
    world.is_task_idle.store(false, Ordering::Relaxed);

    match world.random(0..5) {
        _ if is_leader_away && victim != roles.leader => world.isolate(roles.leader),
        0 => world.kill(victim),
        1 => world.lose_power(roles.leader),
        2 => (1..=NODES).for_each(|node| world.lose_power(NodeId(node))),
        3 => authority::move_volume(world, victim),
        _ => {}
    }
    sleep(PATROL_INTERVAL + 2 * TICK).await;
    world.heal();
    settle(world).await;
}

/// The loss of the very last changes is not noticed if their leader crashes before it has noted them.
async fn wait_for_note(world: &World) {
    world.is_task_idle.store(true, Ordering::Relaxed);
    sleep(3 * NOTE_INTERVAL).await;
}

fn pick<T>(world: &World, items: impl Iterator<Item = T>) -> Option<T> {
    let mut items = Vec::from_iter(items);
    (!items.is_empty()).then(|| items.swap_remove(world.random(0..items.len() as u64) as usize))
}

fn put_back(world: &Arc<World>, node: NodeId, image: &Platter) {
    world.kill(node);
    let seed = world.random(0..u64::MAX);
    world.platters[&node].lock().put_back(image, seed);
}

fn delete_file(world: &World, node: NodeId) {
    let mut platter = world.platters[&node].lock();
    match pick(world, platter.names.keys().copied()) {
        Some(file) => platter.delete(file),
        None => platter.state = None,
    }
}

fn cut_file(world: &World, node: NodeId) {
    let mut platter = world.platters[&node].lock();
    let in_folder = platter
        .folder
        .iter()
        .flat_map(|folder| folder.inodes().into_keys());
    let inodes = in_folder
        .map(|inode| inode as usize)
        .chain(platter.names.values().copied());

    let length = |inode: usize| platter.inodes[inode].bytes.len();
    if let Some(inode) = pick(world, inodes.filter(|inode| length(*inode) > 0)) {
        let length = world.random(0..length(inode) as u64);
        platter.cut_short(inode, length as usize);
    }
}

async fn two_copies() -> (Arc<World>, NodeId, NodeId) {
    minicloud_node_base::env::block_this_thread();
    let world = World::start(TWO_COPIES);
    settle(&world).await;

    let roles = world.roles();
    (world, roles.leader, roles.followers().next().unwrap())
}

/// Returns an image of a disk that lacks changes, although the cluster does not yet know of them.
async fn recent_image(world: &World, node: NodeId) -> Platter {
    let confirmed = world.roles().history.confirmed;
    let is_confirmed = || world.roles().history.confirmed > confirmed;
    until("the leader confirms", HEALING_MAX, is_confirmed).await;

    let image = world.platters[&node].lock().clone();
    sleep(Duration::from_secs(3)).await;
    image
}

/// Puts back the disk of the leader, and then lets `leave` take its last follower away. Returns the failure.
async fn leave_old_image_alone(leave: impl Fn(&World, NodeId)) -> Option<String> {
    let (world, leader, follower) = two_copies().await;
    let image = recent_image(&world, leader).await;

    // The leader returns before the cluster can promote the follower.
    world.isolate(follower);
    put_back(&world, leader, &image);
    leave(&world, follower);
    assert_eq!(world.roles().in_sync, [leader].into());
    sleep(Duration::from_secs(5)).await;

    world.heal();
    settle(&world).await;
    world.stop();
    world.failure()
}

#[tokio::test(start_paused = true)]
async fn an_old_image_does_not_lead_because_its_last_follower_leaves_late() {
    let evict = |world: &World, node| authority::take(world, CopyStep::Evict(node));
    assert_eq!(leave_old_image_alone(evict).await, None);
    assert_eq!(leave_old_image_alone(authority::discard).await, None);

    let without_reserve = leave_old_image_alone(|world, node| {
        evict(world, node);
        Arc::make_mut(&mut world.roles.lock()).history.reserve = None;
    });
    assert!(without_reserve.await.unwrap().contains("was promised"));
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_alone_does_not_continue_with_less_than_its_last_follower() {
    let (world, leader, follower) = two_copies().await;
    let (image, epoch) = (recent_image(&world, leader).await, world.roles().epoch);

    world.isolate(follower);
    let is_alone =
        || !world.roles().in_sync.contains(&follower) && world.roles().history.reserve.is_none();
    until("the leader is alone", 40 * TICK, is_alone).await;
    put_back(&world, leader, &image);

    let has_resigned = || world.roles().in_sync.is_empty();
    until("the old image resigns", HEALING_MAX, has_resigned).await;
    sleep(2 * PATROL_INTERVAL).await;
    assert_eq!((world.roles().epoch, world.failure()), (epoch, None));
    world.stop();
}

#[tokio::test(start_paused = true)]
async fn an_idle_copy_that_was_emptied_falls_out_of_sync_and_is_repaired() {
    for is_leader in [false, true] {
        let (world, leader, follower) = two_copies().await;
        wait_for_note(&world).await;

        let victim = if is_leader { leader } else { follower };
        world.platters[&victim].lock().empty();
        let is_behind = || !world.roles().in_sync.contains(&victim);
        until("the copy is behind", 2 * PATROL_INTERVAL, is_behind).await;

        world.is_task_idle.store(false, Ordering::Relaxed);
        settle(&world).await;
        assert_eq!(world.failure(), None);
        world.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_better_copy_that_was_unreachable_is_set_aside() {
    let (world, leader, follower) = two_copies().await;
    let (image, epoch) = (recent_image(&world, follower).await, world.roles().epoch);

    world.isolate(leader);
    world.lose_power(leader);
    put_back(&world, follower, &image);
    let has_promised_changes = world.history.lock().break_promise();
    let runs = || world.history.lock().epoch > epoch;
    until("the old image leads", HEALING_MAX, runs).await;

    world.heal();
    settle(&world).await;
    assert_eq!(world.failure(), None);
    assert!(world.roles().history.set_aside.is_some());

    let platter = world.platters[&leader].lock().clone();
    assert_eq!(platter.set_aside.len(), 1);
    assert!(has_promised_changes(&platter, &platter.set_aside[0]));
    world.stop();
}

#[tokio::test(start_paused = true)]
async fn an_ordinary_power_failure_sets_nothing_aside() {
    for seed in 0..5 {
        minicloud_node_base::env::block_this_thread();
        let world = World::start(seed);
        for _ in 0..2 {
            settle(&world).await;
            (1..=NODES).for_each(|node| world.lose_power(NodeId(node)));
        }

        settle(&world).await;
        assert_eq!(world.failure(), None);
        assert_eq!(world.roles().history.set_aside, None, "seed {seed}");
        world.stop();
    }
}
