//! Tests the scope of deployers, the audit log, the autoscaler, deployments, lost disks, and the plan of an upgrade.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#[expect(dead_code, reason = "the other tests use the rest")]
mod world;

#[path = "operation/access.rs"]
mod access;
#[path = "operation/autoscaler.rs"]
mod autoscaler;
#[path = "operation/deployment.rs"]
mod deployment;
#[path = "operation/lost_disks.rs"]
mod lost_disks;
#[path = "operation/old_cluster.rs"]
mod old_cluster;
#[path = "operation/ownership.rs"]
mod ownership;
#[path = "operation/upgrade.rs"]
mod upgrade;

use minicloud_core::state::{NodeDescription, Role};
use world::World;

/// The managers come first.
fn cluster(managers: usize, workers: usize) -> World {
    let mut world = World::new();
    let description = NodeDescription {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..NodeDescription::default()
    };
    world.create_cluster("10.0.0.0/8").unwrap();
    world
        .add_nodes(managers, Some(Role::Manager), &description)
        .unwrap();
    world
        .add_nodes(workers, Some(Role::Worker), &description)
        .unwrap();
    world
}
