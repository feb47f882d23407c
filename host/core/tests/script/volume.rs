//! Commands for volumes.
use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesChange, CopiesCommand, CopyStep, Fill, Filled, Proposal};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::spec::{Labels, VolumeSpec};

use super::arguments::Arguments;
use super::{Answer, without_output};
use crate::world::World;

/// `create-volume data node=n2`
pub(super) fn create(world: &mut World, arguments: &Arguments) -> Answer {
    let node = match arguments.option("node") {
        Some(node) => Some(world.state.find_node(node)?.id),
        None => None,
    };
    let spec = VolumeSpec {
        name: arguments.word(0).to_owned(),
        labels: Labels::new(),
        node,
    };
    let id = VolumeId(world.id());
    without_output(world.apply(Command::CreateVolume { id, spec }))
}

pub(super) fn remove(world: &mut World, arguments: &Arguments) -> Answer {
    let id = world.state.find_volume(arguments.word(0))?.id;
    without_output(world.apply(Command::RemoveVolume { id }))
}

/// `update-volume data copies=3 min=2 spread=node.labels.zone`
pub(super) fn update(world: &mut World, arguments: &Arguments) -> Answer {
    let volume = world.state.find_volume(arguments.word(0))?.id;
    let change = CopiesChange {
        copies: arguments.number("copies").map(|number| number as u32),
        min_copies: arguments.number("min").map(|number| number as u32),
        spread: arguments.option("spread").map(str::to_owned),
    };
    without_output(world.apply(Command::ChangeCopies(CopiesCommand::Configure {
        volume,
        change,
    })))
}

/// `recover-volume data n2`
pub(super) fn recover(world: &mut World, arguments: &Arguments) -> Answer {
    let volume = world.state.find_volume(arguments.word(0))?;
    let recover = CopiesCommand::Recover {
        volume: volume.id,
        version: volume.roles().map_or(0, |set| set.version),
        node: world.state.find_node(arguments.word(1))?.id,
    };
    without_output(world.apply(Command::ChangeCopies(recover)))
}

/// `begin-fill data@monday n1 copies=2`
pub(super) fn begin_fill(world: &mut World, arguments: &Arguments) -> Answer {
    let mut fill = Fill::default();
    (fill.volume, fill.name) = (VolumeId(world.id()), arguments.word(0).to_owned());
    fill.node = world.state.find_node(arguments.word(1))?.id;
    fill.copies.copies = arguments.number("copies").unwrap_or(1) as u32;
    without_output(world.apply(Command::ChangeCopies(CopiesCommand::BeginFill(fill))))
}

/// `finish-fill data@.restore replaces=data force=true`
pub(super) fn finish_fill(world: &mut World, arguments: &Arguments) -> Answer {
    let mut filled = Filled {
        volume: world.state.find_volume(arguments.word(0))?.id,
        ..Filled::default()
    };
    if let Some(old) = arguments.option("replaces") {
        filled.replaces = Some(world.state.find_volume(old)?.id);
    }
    filled.restarts_tasks = arguments.option("force").is_some();
    without_output(world.apply(Command::ChangeCopies(CopiesCommand::FinishFill(filled))))
}

/// `resign data n1`: the node has restarted, and gives up the volume.
pub(super) fn resign(world: &mut World, arguments: &Arguments) -> Answer {
    report(world, arguments, CopyStep::Resign)
}

/// `miss data n1 follower=n2`: the leader waits for this follower, or for none.
pub(super) fn miss(world: &mut World, arguments: &Arguments) -> Answer {
    let follower = arguments
        .option("follower")
        .map(|name| world.state.find_node(name));
    let step = CopyStep::Miss(follower.transpose()?.map(|node| node.id));
    report(world, arguments, step)
}

fn report(world: &mut World, arguments: &Arguments, step: CopyStep) -> Answer {
    let volume = world.state.find_volume(arguments.word(0))?;
    let set = volume.roles().expect("the volume has a node");
    let report = CopiesCommand::Report {
        node: world.state.find_node(arguments.word(1))?.id,
        proposals: vec![Proposal::new(volume.id, &set, step)],
    };
    without_output(world.apply(Command::ChangeCopies(report)))
}

pub(super) fn run_copies(world: &mut World) -> String {
    let proposals = world.run_copies();
    let lines: Vec<String> = proposals
        .iter()
        .map(|proposal| step(world, proposal))
        .collect();
    lines.join("\n")
}

/// Describes a step, such as `data: promote n2`.
pub(super) fn step(world: &World, proposal: &Proposal) -> String {
    let step = match proposal.step {
        CopyStep::Admit(node) => format!("admit {node}"),
        CopyStep::Evict(node) => format!("evict {node}"),
        CopyStep::Add(node) => format!("add {node}"),
        CopyStep::Discard(node) => format!("discard {node}"),
        CopyStep::Retire(node) => format!("retire {node}"),
        CopyStep::Confirm(_) => "confirm".to_owned(),
        CopyStep::Promote(node) => format!("promote {node}"),
        CopyStep::MoveTo(Some(node)) => format!("move to {node}"),
        CopyStep::MoveTo(None) => "stay".to_owned(),
        CopyStep::HandOver => "hand over".to_owned(),
        other => format!("{other:?}").to_lowercase(),
    };
    format!(
        "{}: {step}",
        world.state.volumes[&proposal.volume].spec.name
    )
}

pub(super) fn list_copies(world: &World) -> String {
    let list = |nodes: Vec<NodeId>| Vec::from_iter(nodes.iter().map(NodeId::to_string)).join(",");
    let mut lines = Vec::new();
    for volume in world.state.volumes.values() {
        if volume.removing {
            lines.push(format!("{} waits for its removal", volume.spec.name));
        } else if let Some(set) = volume.roles() {
            lines.push(format!(
                "{} leader={} followers={} behind={} required={}",
                volume.spec.name,
                list(Vec::from_iter(set.has_leader().then_some(set.leader))),
                list(set.followers().collect()),
                list(set.behind.keys().copied().collect()),
                set.required
            ));
        }
    }
    lines.join("\n")
}
