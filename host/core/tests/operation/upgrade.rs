//! Runs the plan of an upgrade against nodes that obey at once, or fail in one way.
use std::collections::BTreeMap;
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::id::NodeId;
use minicloud_core::plan::upgrade::{Action, next};
use minicloud_core::spec::Digest;
use minicloud_core::state::Availability;
use minicloud_core::upgrade::{Order, Phase, ProgramStatus, Upgrade, is_newer};

use crate::cluster;
use crate::world::World;

#[derive(Clone, Copy, PartialEq)]
enum Fault {
    Crashes,
    StaysUnhealthy,
    Vanishes,
    IsNewAlready,
}

/// Returns the end, and the restarts by the numbers of their nodes. Node 1 is the leader.
fn run(world: &mut World, fault: Option<(usize, Fault)>) -> (Upgrade, String) {
    let nodes = Vec::from_iter(world.state.nodes.keys().copied());
    let healthy = ProgramStatus {
        is_healthy: true,
        ..ProgramStatus::default()
    };
    let mut statuses = BTreeMap::from_iter(nodes.iter().map(|node| (*node, healthy.clone())));
    let upgrade = Upgrade::new(7, Digest([0; 32]), "9.0.0".into(), nodes[0]);
    world.apply(Command::SetUpgrade(Box::new(upgrade))).unwrap();

    let (mut restarts, mut waited) = (Vec::new(), Duration::ZERO);
    while let Some(upgrade) = world.state.running_upgrade().cloned() {
        assert!(waited.as_secs() < 4_000, "it is stuck: {upgrade:?}");
        match next(&world.state, &upgrade, &statuses, nodes[0], waited) {
            Action::Set(new) => {
                world.apply(Command::SetUpgrade(Box::new(new))).unwrap();
                waited = Duration::ZERO;
            }
            Action::Order(order, targets) => {
                for node in targets {
                    let number = nodes.iter().position(|own| *own == node).unwrap() + 1;
                    if matches!(order, Order::Try | Order::Revert) {
                        check_only_drained(world, node);
                        restarts.push(format!("{order:?} {number}"));
                    }
                    let fault = fault
                        .filter(|(own, _)| *own == number)
                        .map(|(_, fault)| fault);
                    obey(&mut statuses, node, order, fault);
                }
            }
            _ => waited += Duration::from_secs(1),
        }
    }

    assert!(statuses.values().all(|status| !status.has_program));
    assert!(
        world
            .state
            .nodes
            .values()
            .all(|node| node.availability == Availability::Active)
    );
    (
        Upgrade::clone(world.state.upgrade().unwrap()),
        restarts.join(", "),
    )
}

fn obey(
    statuses: &mut BTreeMap<NodeId, ProgramStatus>,
    node: NodeId,
    order: Order,
    fault: Option<Fault>,
) {
    let status = statuses.get_mut(&node).unwrap();
    match (order, fault) {
        (Order::Fetch, Some(Fault::IsNewAlready)) => {
            (status.has_program, status.version) = (true, "9.0.0".into())
        }
        (Order::Fetch, _) => status.has_program = true,
        (Order::Try, Some(Fault::Crashes)) => status.failure = Some("it has crashed".into()),
        (Order::Try, Some(Fault::Vanishes)) => drop(statuses.remove(&node)),
        (Order::Try, _) => (status.runs_program, status.is_healthy) = (true, fault.is_none()),
        (Order::Pass, _) => status.has_passed = true,
        (Order::Revert, _) => (status.runs_program, status.is_healthy) = (false, true),
        _ => status.has_program = false,
    }
}

fn check_only_drained(world: &World, restarted: NodeId) {
    for node in world.state.nodes.values() {
        let must_drain = node.id == restarted && world.state.nodes.len() > 1;
        assert_eq!(node.availability == Availability::Drain, must_drain);
    }
}

#[test]
fn a_drained_manager_does_not_restart_while_another_one_is_lost() {
    let mut world = cluster(3, 0);
    let nodes = Vec::from_iter(world.state.nodes.keys().copied());
    let mut prepared = ProgramStatus::default();
    (prepared.is_healthy, prepared.has_program) = (true, true);
    let mut statuses = BTreeMap::from_iter(nodes.iter().map(|node| (*node, prepared.clone())));

    let mut upgrade = Upgrade::new(7, Digest([0; 32]), "9.0.0".into(), nodes[0]);
    let waited = Duration::from_secs(20);
    while !upgrade.step.is_some_and(|step| step.restarts) {
        world
            .apply(Command::SetUpgrade(Box::new(upgrade.clone())))
            .unwrap();
        let stored = world.state.running_upgrade().unwrap();
        let Action::Set(new) = next(&world.state, stored, &statuses, nodes[0], waited) else {
            panic!("nothing is in the way: {stored:?}");
        };
        upgrade = new;
    }

    let action = |statuses: &_| next(&world.state, &upgrade, statuses, nodes[0], waited);
    assert_eq!(action(&statuses), Action::Order(Order::Try, vec![nodes[1]]));
    statuses.get_mut(&nodes[2]).unwrap().is_healthy = false;
    assert!(matches!(action(&statuses), Action::Wait(_)));
    statuses.remove(&nodes[2]);
    assert!(matches!(action(&statuses), Action::Wait(_)));
}

#[test]
fn workers_come_first_and_the_leader_last() {
    let (end, restarts) = run(&mut cluster(3, 1), None);
    assert_eq!(
        (end.phase, &*restarts),
        (Phase::Done, "Try 4, Try 2, Try 3, Try 1")
    );

    let (end, restarts) = run(&mut cluster(1, 0), None);
    assert_eq!((end.phase, &*restarts), (Phase::Done, "Try 1"));
}

#[test]
fn a_node_that_has_the_version_does_not_restart() {
    let (end, restarts) = run(&mut cluster(3, 0), Some((2, Fault::IsNewAlready)));
    assert_eq!((end.phase, &*restarts), (Phase::Done, "Try 3, Try 1"));
}

#[test]
fn a_cluster_from_a_backup_does_not_continue_its_upgrade() {
    let mut world = cluster(3, 0);
    let upgrade = Upgrade::new(7, Digest([0; 32]), "9.0.0".into(), NodeId(1));
    world.apply(Command::SetUpgrade(Box::new(upgrade))).unwrap();

    let restored = serde_json::json!({
        "hostname": "new", "address": "10.9.9.9:2377", "availability": "active",
        "epoch": 99, "keep_workers": false, "volumes": [],
    });
    let restored = serde_json::from_value(restored).unwrap();
    world.apply(Command::RestoreCluster(restored)).unwrap();
    assert_eq!(world.state.upgrade().unwrap().phase, Phase::Failed);
}

#[test]
fn all_nodes_go_back_if_one_fails() {
    for (fault, reason, reverts) in [
        (Fault::Crashes, "it has crashed", "Revert 4, Revert 2"),
        (
            Fault::StaysUnhealthy,
            "to return healthy",
            "Revert 3, Revert 4, Revert 2",
        ),
        (Fault::Vanishes, "to return healthy", "Revert 4, Revert 2"),
    ] {
        let mut world = cluster(3, 1);
        let (end, restarts) = run(&mut world, Some((3, fault)));
        assert_eq!(end.phase, Phase::Failed);
        assert!(end.failure.as_ref().unwrap().contains(reason), "{end:?}");
        assert_eq!(restarts, format!("Try 4, Try 2, Try 3, {reverts}"));
    }
}

#[test]
fn a_former_leader_cannot_change_the_upgrade() {
    let mut world = cluster(3, 0);
    let upgrade = |id| Upgrade::new(id, Digest([0; 32]), "9.0.0".into(), NodeId(1));
    world
        .apply(Command::SetUpgrade(Box::new(upgrade(7))))
        .unwrap();
    let stale = world.state.upgrade().unwrap().failing("late".into());

    world
        .apply(Command::SetUpgrade(Box::new(stale.clone())))
        .unwrap();
    world
        .apply(Command::SetUpgrade(Box::new(stale)))
        .unwrap_err();
    let second = world.apply(Command::SetUpgrade(Box::new(upgrade(8))));
    assert!(second.unwrap_err().to_string().contains("still running"));
}

#[test]
fn a_release_is_newer_than_its_development_version() {
    assert!(is_newer("0.4.0", "0.4.0-dev") && is_newer("0.10.0", "0.9.0"));
    assert!(!is_newer("0.4.0", "0.4.0") && !is_newer("next", "0.4.0"));
}
