//! Commands for the cluster and its nodes.
use minicloud_core::command::{Command, NodeChange};
use minicloud_core::id::NetworkId;
use minicloud_core::spec::DiskProblem;
use minicloud_core::spec::EgressChange;
use minicloud_core::state::{Availability, NodeDescription, NodeStatus, Role};

use super::arguments::{Arguments, pairs};
use super::{Answer, without_output};
use crate::world::World;

pub(super) fn create_cluster(world: &mut World, arguments: &Arguments) -> Answer {
    let pool = arguments.option("pool").unwrap_or("10.0.0.0/8");
    if arguments.option("version") == Some("0.2") {
        let egress_network = Some(NetworkId(world.id()));
        return without_output(world.create_cluster_of_version_0_2(pool, egress_network));
    }
    without_output(world.create_cluster(pool))
}

/// `update-cluster egress=none`
pub(super) fn update_cluster(world: &mut World, arguments: &Arguments) -> Answer {
    let rules = arguments
        .all("egress")
        .map(|rule| rule.parse().expect("a rule"));
    without_output(world.apply(Command::UpdateEgress(EgressChange {
        rules: rules.collect(),
        ..EgressChange::default()
    })))
}

/// `add-nodes 3`. The first use also creates the cluster.
pub(super) fn add(world: &mut World, arguments: &Arguments) -> Answer {
    let count: usize = arguments.word(0).parse().expect("a number of nodes");
    let role = arguments.has("managers").then_some(Role::Manager);
    let description = NodeDescription {
        version: arguments
            .option("version")
            .unwrap_or(env!("CARGO_PKG_VERSION"))
            .to_owned(),
        os: "linux".to_owned(),
        arch: "x86_64".to_owned(),
        memory_bytes: arguments.number("memory").unwrap_or(1024) << 20,
        cpu_millis: arguments.number("cpu").unwrap_or(2000) as u32,
        tasks_max: arguments.number("tasks").unwrap_or(0) as u32,
        ..NodeDescription::default()
    };

    world.add_nodes(count, role, &description)?;
    if world.state.cluster.is_none() {
        world.create_cluster("10.0.0.0/8")?;
    }
    Ok(String::new())
}

/// `node n2 status=down hostname=web disk=hanging availability=drain role=manager label=disk:ssd label-rm=disk`
pub(super) fn update(world: &mut World, arguments: &Arguments) -> Answer {
    let node = world.state.find_node(arguments.word(0))?.id;
    if let Some(text) = arguments.option("status") {
        world.set_status(node, status(text))?;
    }
    if let Some(hostname) = arguments.option("hostname") {
        let node = world.state.nodes[&node].clone();
        world.apply(Command::DescribeNode {
            node: node.id,
            hostname: hostname.to_owned(),
            address: node.address,
            description: node.description.clone(),
        })?;
    }
    if let Some(disk) = arguments.option("disk") {
        let node = world.state.nodes[&node].clone();
        let mut description = node.description.clone();
        description.disk_problem = (disk == "hanging").then_some(DiskProblem::Hanging);
        world.apply(Command::DescribeNode {
            node: node.id,
            hostname: node.hostname.clone(),
            address: node.address,
            description,
        })?;
    }

    let change = NodeChange {
        availability: arguments.option("availability").map(availability),
        role: arguments.option("role").map(role),
        labels_add: pairs(arguments.all("label")),
        labels_remove: arguments.all("label-rm").map(str::to_owned).collect(),
    };
    if change == NodeChange::default() {
        return Ok(String::new());
    }
    without_output(world.apply(Command::UpdateNode { node, change }))
}

fn status(text: &str) -> NodeStatus {
    match text {
        "down" => NodeStatus::Down,
        "ready" => NodeStatus::Ready,
        text => panic!("no such status: {text}"),
    }
}

fn availability(text: &str) -> Availability {
    match text {
        "active" => Availability::Active,
        "pause" => Availability::Pause,
        "drain" => Availability::Drain,
        text => panic!("no such availability: {text}"),
    }
}

fn role(text: &str) -> Role {
    match text {
        "manager" => Role::Manager,
        "worker" => Role::Worker,
        text => panic!("no such role: {text}"),
    }
}

pub(super) fn remove(world: &mut World, arguments: &Arguments) -> Answer {
    let node = world.state.find_node(arguments.word(0))?.id;
    let force = arguments.has("force");
    without_output(world.apply(Command::RemoveNode { node, force }))
}

/// Shows the number of running tasks on each node.
pub(super) fn spread(world: &World) -> String {
    let mut counts = Vec::new();
    for node in world.state.nodes.keys() {
        let tasks = world.state.tasks_of_node(*node);
        let running = tasks.filter(|task| task.is_running()).count();
        counts.push(format!("{node}: {running}"));
    }
    counts.join(", ")
}
