//! Finds two services of a project that publish the same port.
use std::collections::HashMap;
use std::net::IpAddr;

use anyhow::bail;
use minicloud_compose::{Loaded, Project};
use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_core::state::Setting;

use super::keys::Keys;

/// Ports with the same number, protocol and mode, which are on these addresses.
type Group = (u16, Protocol, PublishMode, Addresses);

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Addresses {
    Whichever,
    /// `None`: all addresses of the node.
    Exactly(Option<IpAddr>),
}

/// Compares each port with the first one of the groups that can exclude it, instead of with all others.
pub(super) fn check(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
    let mut firsts: HashMap<Group, (PublishedPort, &str)> = HashMap::new();

    for service in &project.services {
        for (index, port) in service.ports.iter().enumerate() {
            let mut others = rivals(port).filter_map(|group| firsts.get(&group));
            if let Some((_, other)) = others.find(|(other, _)| port.excludes(other)) {
                let key = Keys::of_service(loaded, service).setting(Setting::Ports, Some(index));
                bail!(
                    "{key}: port {}/{} is also published by service '{other}'; choose another port",
                    port.published,
                    port.protocol
                );
            }
        }

        for port in &service.ports {
            for addresses in [Addresses::Whichever, Addresses::Exactly(port.address)] {
                let group = (port.published, port.protocol, port.mode, addresses);
                firsts.entry(group).or_insert((*port, &service.key));
            }
        }
    }
    Ok(())
}

fn rivals(port: &PublishedPort) -> impl Iterator<Item = Group> {
    let addresses = [
        Addresses::Whichever,
        Addresses::Exactly(None),
        Addresses::Exactly(port.address),
    ];
    [PublishMode::Ingress, PublishMode::Host]
        .into_iter()
        .flat_map(move |mode| {
            addresses.map(|addresses| (port.published, port.protocol, mode, addresses))
        })
}
