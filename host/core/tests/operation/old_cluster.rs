//! A cluster that is older than the previous release, after its nodes were started with this program.
use minicloud_core::command::{AccessCommand, Command};
use minicloud_core::id::{NetworkId, NodeId};
use minicloud_core::state::{NodeDescription, Role};
use minicloud_core::version::ClusterVersion;

use crate::world::World;

#[test]
fn only_nodes_can_change_until_the_version_has_risen() {
    let mut world = World::new();
    world
        .create_cluster_of_version_0_2("10.0.0.0/8", None)
        .unwrap();
    let version = ClusterVersion::V0_4;
    world
        .apply(Command::RaiseClusterVersion { version })
        .unwrap();
    let description = NodeDescription {
        version: "0.4.0".to_owned(),
        ..NodeDescription::default()
    };
    world
        .add_nodes(1, Some(Role::Manager), &description)
        .unwrap();

    let audited = |command: &Command| {
        let (entry, command) = (Default::default(), Some(command.clone()));
        Command::from(AccessCommand::Audit { entry, command })
    };
    let change = Command::RemoveNetwork { id: NetworkId(1) };
    for command in [audited(&change), change.clone()] {
        let reason = world.state.held_back(&command).unwrap();
        assert!(reason.contains("last ran minicloud 0.4.0"), "{reason}");
    }
    let removal = Command::RemoveNode {
        node: NodeId(1),
        force: true,
    };
    for command in [audited(&removal), removal] {
        assert_eq!(world.state.held_back(&command), None);
    }

    world.upgrade().unwrap();
    assert_eq!(world.state.held_back(&change), None);
}
