//! The allocator: gives networks their subnets, and services and tasks their addresses, ports and
//! volumes. Only then can the scheduler assign a task to a node.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use crate::command::Change;
use crate::id::{NetworkId, VolumeId};
use crate::limits;
use crate::spec::{EndpointMode, Labels, PublishedPort, VolumeSpec, has_placeholder};
use crate::state::{ClusterState, Service, Skip, Task};
use crate::task::TaskState;

use super::draft::Draft;

pub(super) fn run(draft: &mut Draft) {
    let state = &draft.state;
    if state.egress_network().is_some() {
        draft.push(Change::RemoveEgressNetwork);
    }

    subnets(draft);
    for service in draft.services() {
        endpoint(draft, &service);
    }

    for task in draft.tasks_where(&|task| task.status.state == TaskState::New && task.is_live()) {
        volumes(draft, &task);
        addresses(draft, &task);
    }
}

/// Allocates subnets from the address pool of the cluster to the networks without one.
pub(super) fn subnets(draft: &mut Draft) {
    let Some(cluster) = &draft.state.cluster else {
        return;
    };
    let pool = cluster.settings.address_pool;
    let networks = draft.state.networks.values();
    let without_subnet: Vec<NetworkId> = networks
        .filter(|network| network.subnet.is_none())
        .map(|network| network.id)
        .collect();

    for network in without_subnet {
        if let Some(subnet) = draft.state.free_subnet(&[]) {
            draft.push(Change::SetSubnet { network, subnet });
        } else {
            let reason = no_free_subnet(&draft.state, pool);
            draft.report.networks.insert(network, reason);
        }
    }
}

fn no_free_subnet(state: &ClusterState, pool: Ipv4Net) -> String {
    match state.rule_overlapping(pool) {
        Some(rule) => format!(
            "the address pool {pool} has no free subnet outside the egress rule {rule}; narrow the rule, or create this network with --subnet"
        ),
        None => format!(
            "the address pool {pool} has no free subnet; remove a network, or create this one with --subnet"
        ),
    }
}

/// Allocates the virtual IPs and the published ports of a service that has changed.
pub(super) fn endpoint(draft: &mut Draft, service: &Service) {
    if service.allocated == service.version {
        return;
    }

    let Some(vips) = vips(draft, service) else {
        let reason = "a network of the service has no free address".to_owned();
        draft.report.services.insert(service.id, reason);
        return;
    };

    let Some(ports) = ports(draft, service) else {
        let reason = format!(
            "no port from {} to {} is free; choose another one with --publish",
            limits::PUBLISH_PORTS_AUTOMATIC.start(),
            limits::PUBLISH_PORTS_AUTOMATIC.end()
        );
        draft.report.services.insert(service.id, reason);
        return;
    };

    let endpoint = draft.try_push(Change::SetEndpoint {
        service: service.id,
        version: service.version,
        vips,
        ports,
    });
    if let Err(Skip(reason)) = endpoint {
        let reason = reason.to_owned();
        draft.report.services.insert(service.id, reason);
    }
}

/// Returns one virtual IP for each network. Existing ones stay. Returns `None` if a network has no
/// free address.
fn vips(draft: &Draft, service: &Service) -> Option<BTreeMap<NetworkId, Ipv4Addr>> {
    let mut vips = BTreeMap::new();
    if service.spec.endpoint_mode == EndpointMode::Dnsrr {
        return Some(vips);
    }

    for attachment in &service.spec.networks {
        let network = attachment.network;
        let vip = match service.vips.get(&network) {
            Some(vip) => *vip,
            None => free_address(&draft.state, network)?,
        };
        vips.insert(network, vip);
    }
    Some(vips)
}

/// Returns the published ports of the spec. If the user gave only a target port, chooses the
/// published port, or keeps the one that was chosen earlier. Returns `None` if no port is free.
fn ports(draft: &Draft, service: &Service) -> Option<Vec<PublishedPort>> {
    let fixed = service.spec.ports.iter().filter(|port| port.published != 0);
    let mut taken: Vec<PublishedPort> = fixed.copied().collect();

    let mut ports = Vec::with_capacity(service.spec.ports.len());
    for port in &service.spec.ports {
        let mut port = *port;
        if port.published == 0 {
            let earlier = service.ports.iter().find(|earlier| {
                let as_in_spec = PublishedPort {
                    published: 0,
                    ..**earlier
                };
                as_in_spec == port && !taken.iter().any(|other| other.clashes(earlier))
            });

            port.published = match earlier {
                Some(earlier) => earlier.published,
                None => draft.state.free_port(port, &taken, service.id)?,
            };
        }
        taken.push(port);
        ports.push(port);
    }
    Some(ports)
}

/// Allocates the addresses of a new task: one on each network of its service, and one on `ingress`
/// if the service has published ports or routes.
fn addresses(draft: &mut Draft, task: &Task) {
    let Some(service) = draft.state.services.get(&task.service).cloned() else {
        return;
    };
    let mut networks: Vec<NetworkId> = service.spec.networks.iter().map(|at| at.network).collect();
    if service.spec.needs_ingress() {
        networks.extend(draft.state.ingress_network());
    }

    let mut addresses = BTreeMap::new();
    for network in networks {
        let Some(address) = free_address(&draft.state, network) else {
            let reason = "a network of the service has no free address".to_owned();
            return wait(draft, task, reason);
        };
        addresses.insert(network, address);
    }

    if service.allocated != service.version {
        let reason = match draft.report.services.get(&service.id) {
            Some(reason) => reason.clone(),
            None => "the service has no address yet".to_owned(),
        };
        return wait(draft, task, reason);
    }

    let addresses = draft.try_push(Change::SetAddresses {
        task: task.id,
        addresses,
    });
    if let Err(Skip(reason)) = addresses {
        wait(draft, task, reason.to_owned());
    }
}

/// Records why a task waits.
fn wait(draft: &mut Draft, task: &Task, reason: String) {
    draft.report.tasks.insert(task.id, reason.clone());
    draft.push(Change::SetWaiting {
        task: task.id,
        reason,
    });
}

/// Creates the missing volumes of a task. If the name of a volume depends on the node, the
/// scheduler creates the volume.
fn volumes(draft: &mut Draft, task: &Task) {
    // If the values of the placeholders are too long, the scheduler records this as the reason why
    // the task waits.
    let Ok(template) = draft.state.expanded_template(task, None) else {
        return;
    };
    for name in template.volumes() {
        if has_placeholder(name) || draft.state.volume_named(name).is_some() {
            continue;
        }
        let spec = VolumeSpec {
            name: name.clone(),
            labels: Labels::new(),
            node: None,
        };
        let volume = VolumeId(draft.next_id());
        draft.push(Change::CreateVolume { volume, spec });
    }
}

/// Returns the next free address of a network after the last allocated one, so that addresses are
/// not reused soon. The first host address stays free, because it is usually that of a gateway.
fn free_address(state: &ClusterState, network: NetworkId) -> Option<Ipv4Addr> {
    let cursor = state.networks.get(&network)?.cursor;

    // The search does not return to an earlier range, which is probably still almost full.
    let is_earlier = |range: &Ipv4Net| cursor.is_some_and(|cursor| range.broadcast() < cursor);
    let mut ranges = state.address_ranges(network).skip_while(is_earlier);
    ranges.find_map(|range| {
        let mut candidates = addresses_after(cursor, range);
        candidates.find(|address| state.holder(network, *address).is_none())
    })
}

fn addresses_after(cursor: Option<Ipv4Addr>, subnet: Ipv4Net) -> impl Iterator<Item = Ipv4Addr> {
    let first = u32::from(subnet.network()).saturating_add(2);
    let last = u32::from(subnet.broadcast()).saturating_sub(1);

    let start = match cursor {
        Some(cursor) => u32::from(cursor).saturating_add(1),
        None => first,
    };
    let start = start.clamp(first, last.saturating_add(1));
    (start..=last).chain(first..start).map(Ipv4Addr::from)
}
