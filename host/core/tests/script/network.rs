//! Commands for networks and names.
use minicloud_core::command::Command;
use minicloud_core::id::NetworkId;
use minicloud_core::spec::{Labels, NetworkSpec};
use minicloud_core::{names, view};

use super::arguments::Arguments;
use super::{Answer, without_output};
use crate::world::World;

pub(super) fn create(world: &mut World, arguments: &Arguments) -> Answer {
    let subnet = arguments.option("subnet");
    let spec = NetworkSpec {
        name: arguments.word(0).to_owned(),
        labels: Labels::new(),
        subnet: subnet.map(|subnet| subnet.parse().expect("a subnet")),
        internal: arguments.has("internal"),
        attachable: arguments.has("attachable"),
    };
    let id = NetworkId(world.id());
    without_output(world.apply(Command::CreateNetwork { id, spec }))
}

pub(super) fn remove(world: &mut World, arguments: &Arguments) -> Answer {
    let id = world.state.find_network(arguments.word(0))?.id;
    without_output(world.apply(Command::RemoveNetwork { id }))
}

/// `resolve rng on=front`: resolves a name for a task on these networks.
pub(super) fn resolve(world: &World, arguments: &Arguments) -> Answer {
    let mut networks = Vec::new();
    for name in arguments.all("on") {
        networks.push(world.state.find_network(name)?.id);
    }

    let routes = view::routes(&world.state);
    let Some(addresses) = names::resolve(&routes, &networks, arguments.word(0)) else {
        return Ok("no such name".to_owned());
    };
    if addresses.is_empty() {
        return Ok("no address".to_owned());
    }
    let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    Ok(addresses.join(", "))
}
