//! Commands for services.
use std::collections::BTreeMap;

use minicloud_core::command::Command;
use minicloud_core::id::{Index, ServiceId};
use minicloud_core::spec::{
    Digest, EndpointMode, Image, Labels, ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig,
};
use minicloud_core::state::Service;

use super::arguments::Arguments;
use super::{Answer, spec, without_output};
use crate::world::World;

/// `create-service web replicas=3 image=v1`: `spec` lists all options.
pub(super) fn create(world: &mut World, arguments: &Arguments) -> Answer {
    let image = Image {
        name: "v1".to_owned(),
        digest: Digest([7; 32]),
    };
    let mut spec = ServiceSpec {
        name: arguments.word(0).to_owned(),
        labels: Labels::new(),
        mode: ServiceMode::Replicated { replicas: 1 },
        task: TaskTemplate::new(image),
        networks: Vec::new(),
        endpoint_mode: EndpointMode::Vip,
        ports: Vec::new(),
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        routes: Vec::new(),
        weight: None,
        automation: Default::default(),
    };
    spec::apply_options(world, &mut spec, arguments)?;

    let id = ServiceId(world.id());
    without_output(world.apply(Command::CreateService {
        id,
        spec: Box::new(spec),
    }))
}

pub(super) fn update(world: &mut World, arguments: &Arguments) -> Answer {
    let service = world.state.find_service(arguments.word(0))?.clone();
    let mut spec = ServiceSpec::clone(&service.spec);
    spec::apply_options(world, &mut spec, arguments)?;

    without_output(world.apply(Command::UpdateService {
        id: service.id,
        version: version(&service, arguments),
        spec: Box::new(spec),
    }))
}

pub(super) fn rollback(world: &mut World, arguments: &Arguments) -> Answer {
    let service = world.state.find_service(arguments.word(0))?;
    let (id, version) = (service.id, version(service, arguments));
    without_output(world.apply(Command::RollbackService { id, version }))
}

/// The version that a command is based on: the current one, unless the script names another.
fn version(service: &Service, arguments: &Arguments) -> Index {
    match arguments.number("version") {
        Some(version) => Index(version),
        None => service.version,
    }
}

/// `scale web=3 api=2`
pub(super) fn scale(world: &mut World, arguments: &Arguments) -> Answer {
    let mut replicas = BTreeMap::new();
    for (service, count) in &arguments.options {
        let id = world.state.find_service(service)?.id;
        replicas.insert(id, count.parse().expect("a number of replicas"));
    }
    without_output(world.apply(Command::ScaleServices { replicas }))
}

pub(super) fn remove(world: &mut World, arguments: &Arguments) -> Answer {
    let id = world.state.find_service(arguments.word(0))?.id;
    without_output(world.apply(Command::RemoveService { id }))
}

pub(super) fn find(world: &World, arguments: &Arguments) -> Answer {
    let service = world.state.find_service(arguments.word(0))?;
    Ok(service.spec.name.clone())
}

/// Shows the mode, the virtual IPs, the published ports and the state of the last update.
pub(super) fn show(world: &World, arguments: &Arguments) -> Answer {
    let service = world.state.find_service(arguments.word(0))?;
    let mut text = format!("{} {:?}", service.spec.name, service.spec.mode).to_lowercase();
    for (id, vip) in &service.vips {
        if let Some(network) = world.state.networks.get(id) {
            text += &format!(", {} {vip}", network.spec.name);
        }
    }
    for port in &service.ports {
        text += &format!(", {}:{}/{}", port.published, port.target, port.protocol);
    }
    if let Some(update) = &service.update {
        text += &format!(", {}", update.state);
    }
    Ok(text)
}
