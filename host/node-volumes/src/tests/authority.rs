//! Stands for the cluster: it has the roles, with their real rules, and a simple planner.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use minicloud_core::copies::{CopyStep, Proposal};
use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;
use minicloud_core::view::HeldVolume;
use tokio::time::{Instant, sleep};

use super::world::{NODES, Process, TICK, VOLUME, World};

pub(super) const NODE: NodeId = NodeId(0);

pub(super) async fn plan(world: Arc<World>) {
    // Short times promote followers whose leader still runs.
    let down_after = world.millis(200..2_000);
    let mut heard = BTreeMap::new();
    loop {
        let nodes = (1..=NODES).map(NodeId);
        let reached = nodes.filter(|node| world.reaches(*node, NODE));
        heard.extend(reached.map(|node| (node, Instant::now())));
        let is_up = |node: &NodeId| heard.get(node).is_some_and(|at| at.elapsed() < down_after);

        let (roles, any) = (world.roles(), NodeId(world.random(1..NODES + 1)));
        if !roles.has_leader() || !is_up(&roles.leader) {
            if is_up(&any) {
                take(&world, CopyStep::Promote(any));
            }
        } else if roles.successor.is_some() && !roles.is_handing_over {
            take(&world, CopyStep::HandOver);
        } else if roles.holders().count() < world.copies {
            take(&world, CopyStep::Add(any));
        } else if roles.followers().count() >= world.copies && any != roles.leader {
            discard(&world, any);
        }
        sleep(TICK).await;
    }
}

pub(super) fn discard(world: &World, node: NodeId) {
    if let Some(step) = world.roles().step_to_discard(node) {
        take(world, step);
    }
}

/// As if the user had lowered the number of copies for a moment.
pub(super) fn discard_spare(world: &World) {
    let roles = world.roles();
    if let Some(node) = roles.followers().next()
        && roles.has_leader()
        && roles.has_spare()
    {
        discard(world, node);
    }
}

pub(super) fn move_volume(world: &World, node: NodeId) {
    take(world, CopyStep::Add(node));
    take(world, CopyStep::MoveTo(Some(node)));
}

/// Some proposals commit long after they were sent.
pub(super) async fn receive(world: Arc<World>, node: NodeId, proposal: Proposal) {
    let delay_max = if world.random(0..5) == 0 { 3_000 } else { 50 };
    sleep(world.millis(1..delay_max)).await;

    let roles = world.roles();
    if roles.may_request(node, proposal.step) && roles.version == proposal.version {
        take(&world, proposal.step);
    }
}

pub(super) fn take(world: &World, step: CopyStep) {
    let Some(roles) = world.roles().after(step, world.min_copies, Timestamp(0)) else {
        return;
    };
    if step == CopyStep::Release && world.history.lock().epoch == world.roles().epoch {
        world.history.lock().promise_all();
    }
    world.note(format!(
        "{step:?}: epoch {}, {} leads {:?}",
        roles.epoch, roles.leader, roles.in_sync
    ));
    *world.roles.lock() = Arc::new(roles);
}

pub(super) async fn send_views(world: Arc<World>, process: Process) {
    loop {
        let roles = world.roles();
        sleep(Duration::from_millis(20) + world.millis(0..100)).await;
        if !world.reaches(process.node, NODE) {
            continue;
        }

        let held = Arc::new(HeldVolume::new(VOLUME, None, Arc::clone(&roles)));
        process
            .copies
            .set_roles(roles.holds(process.node).then_some(&held).into_iter());
        process
            .has_view
            .store(roles.holds(process.node), Ordering::Relaxed);
        let is_discarded = roles.discarded.contains(&process.node);
        if is_discarded && world.roles() == roles && process.copies.remove(VOLUME).await.is_ok() {
            Arc::make_mut(&mut world.roles.lock())
                .discarded
                .remove(&process.node);
        }
    }
}
