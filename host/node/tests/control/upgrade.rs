//! Tests what the leader does differently during an upgrade. No driver runs here, so the tests set the phase.
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::spec::{Digest, UpdateOrder};
use minicloud_core::state::{Availability, NodeDescription};
use minicloud_core::upgrade::{Phase, Upgrade};
use minicloud_core::version::ClusterVersion;
use tokio::time::sleep;

use crate::world::{World, running};

fn enter(world: &World, phase: Phase) {
    let mut upgrade = match world.cluster.state().running_upgrade() {
        Some(upgrade) => Upgrade::clone(upgrade),
        None => Upgrade::new(7, Digest([0; 32]), "9.0.0".into(), world.three()[0]),
    };
    upgrade.phase = phase;
    let command = Command::SetUpgrade(Box::new(upgrade));
    world.cluster.apply(command).unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_cluster_version_waits_until_the_upgrade_is_done() {
    let world = World::start(3).await;
    let old = world.cluster.state().cluster_version();
    assert!(old < ClusterVersion::CURRENT);

    enter(&world, Phase::Advancing);
    for node in world.cluster.state().nodes.values() {
        let description = NodeDescription {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ..node.description.clone()
        };
        let command = Command::DescribeNode {
            node: node.id,
            hostname: node.hostname.clone(),
            address: node.address,
            description,
        };
        world.cluster.apply(command).unwrap();
    }

    for phase in [Phase::Advancing, Phase::Returning, Phase::Finishing] {
        enter(&world, phase);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(world.cluster.state().cluster_version(), old, "{phase:?}");
    }

    enter(&world, Phase::Done);
    let is_raised = || world.cluster.state().cluster_version() == ClusterVersion::CURRENT;
    world.until("the version is raised", is_raised).await;
}

#[tokio::test(start_paused = true)]
async fn two_stop_first_replicas_leave_a_node_one_after_the_other() {
    let world = World::start(3).await;
    let [first, second, third] = world.three();
    world.available(second, Availability::Pause);
    world.available(third, Availability::Pause);
    world.create_with("web", 2, |spec| {
        spec.update.order = Some(UpdateOrder::StopFirst)
    });
    world.converged("web", 2).await;

    enter(&world, Phase::Advancing);
    world.cluster.delay_proposals(Duration::from_millis(10));
    world.available(second, Availability::Active);
    world.available(first, Availability::Drain);
    for _ in 0..2_000 {
        sleep(Duration::from_millis(1)).await;
        assert!(!running(&world.cluster.state(), "web").is_empty());
    }
    assert_eq!(world.running_on(second, "web").len(), 2);
}
