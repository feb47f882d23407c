//! Name resolution: the addresses behind a name, as a function of the routes and of the networks of
//! the task that asks.
//!
//! The virtual network and the DNS server of the node call [`resolve`]. Names and routes are one
//! table, so every address that a name resolves to has a route.
use std::net::Ipv4Addr;
use std::sync::Arc;

use crate::id::NetworkId;
use crate::spec::{EndpointMode, ZONE};
use crate::view::{NetworkRoute, Routes, ServiceRoute};

/// The beginning of a name that resolves to the tasks of a service instead of its virtual IP.
const ALL_TASKS: &str = "tasks.";

/// Returns the addresses behind `name` for a task on `networks`. The networks are searched in this
/// order, and the first one that has the name decides.
///
/// A name is a service, an alias or `tasks.SERVICE`, optionally followed by `.NETWORK` or
/// `.NETWORK.minicloud`. Upper case and a trailing dot are ignored. Returns `None` if there is no
/// such name on these networks, and an empty list if the service has no running task.
///
/// Services, aliases and networks can have dots, so a name can have several meanings on one network.
/// Then a service or alias with the whole name comes first.
pub fn resolve(routes: &Routes, networks: &[NetworkId], name: &str) -> Option<Vec<Ipv4Addr>> {
    let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();

    for id in networks {
        let Some(network) = routes.networks.get(id) else {
            continue;
        };
        if network.ingress {
            continue;
        }
        if let Some(addresses) = resolve_on(routes, network, &name) {
            return Some(addresses);
        }
    }
    None
}

/// Whether a name in lower case is that of a service, or has a form that only names of services
/// have, even if no such service exists now.
pub fn is_cluster_name(routes: &Routes, networks: &[NetworkId], name: &str) -> bool {
    let is_label = |name: &str| !name.strip_prefix(ALL_TASKS).unwrap_or(name).contains('.');
    if is_label(name) || before(name, ZONE).is_some() {
        return true;
    }

    let mut own = networks.iter().filter_map(|id| routes.networks.get(id));
    own.any(|network| before(name, &network.name).is_some_and(is_label))
        || resolve(routes, networks, name).is_some()
}

fn resolve_on(routes: &Routes, network: &NetworkRoute, name: &str) -> Option<Vec<Ipv4Addr>> {
    let on_network = before(before(name, ZONE).unwrap_or(name), &network.name);

    [Some(name), on_network]
        .into_iter()
        .flatten()
        .find_map(|name| {
            addresses(routes, network, name)
                .or_else(|| tasks(routes, network, name.strip_prefix(ALL_TASKS)?))
        })
}

/// Returns the part of `name` before `.suffix`.
fn before<'a>(name: &'a str, suffix: &str) -> Option<&'a str> {
    name.strip_suffix(suffix)?.strip_suffix('.')
}

/// Returns the addresses behind the name of a service: its virtual IP, or the addresses of its
/// tasks in the endpoint mode `dnsrr`.
fn addresses(routes: &Routes, network: &NetworkRoute, name: &str) -> Option<Vec<Ipv4Addr>> {
    let services = services_named(routes, network, name);
    if services.is_empty() {
        return None;
    }

    let mut addresses = Vec::new();
    for service in services {
        match service.endpoint_mode {
            EndpointMode::Vip => addresses.extend(service.vips.get(&network.id).copied()),
            EndpointMode::Dnsrr => addresses.extend(task_addresses(service, network)),
        }
    }
    Some(addresses)
}

/// Returns the addresses of the tasks of a service, regardless of its endpoint mode.
fn tasks(routes: &Routes, network: &NetworkRoute, name: &str) -> Option<Vec<Ipv4Addr>> {
    let services = services_named(routes, network, name);
    if services.is_empty() {
        return None;
    }

    let mut addresses = Vec::new();
    for service in services {
        addresses.extend(task_addresses(service, network));
    }
    Some(addresses)
}

fn task_addresses(service: &ServiceRoute, network: &NetworkRoute) -> Vec<Ipv4Addr> {
    service
        .backends
        .iter()
        .filter_map(|backend| backend.addresses.get(&network.id).copied())
        .collect()
}

/// Returns the service with this name on the network. If there is none, returns every service that
/// has the name as an alias.
fn services_named<'a>(
    routes: &'a Routes,
    network: &NetworkRoute,
    name: &str,
) -> Vec<&'a Arc<ServiceRoute>> {
    let mut with_alias = Vec::new();
    for service in routes.services.values() {
        let Some(aliases) = service.aliases.get(&network.id) else {
            continue;
        };
        if service.name == name {
            return vec![service];
        }
        if aliases.iter().any(|alias| alias == name) {
            with_alias.push(service);
        }
    }
    with_alias
}
