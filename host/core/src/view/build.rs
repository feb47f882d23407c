//! Builds views from the state.
//!
//! The functions whose names end in `_from` take the previous view and keep its equal rows. The two
//! views then share these rows, and a delta recognises them by their pointers.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use imbl::OrdMap;

use crate::certificate::checksum;
use crate::id::{NetworkId, NodeId, TaskId, VolumeId};
use crate::spec::{PublishMode, PublishedPort};
use crate::state::{ClusterState, Network, Node, NodeStatus, Service, Task, Volume};
use crate::version::ClusterVersion;

use super::{
    AssignedTask, Backend, HeldVolume, HttpsView, NetworkRoute, NodeEndpoint, NodeView, Routes,
    ServedRoute, ServiceRoute,
};

/// Builds the view of `node`.
pub fn node_view(state: &ClusterState, node: NodeId) -> NodeView {
    node_view_from(&NodeView::default(), state, node)
}

/// Builds the view of `node`, which shares equal rows with `previous`. This visits every row of
/// the state. [`super::Views`] is faster for several nodes or states.
pub fn node_view_from(previous: &NodeView, state: &ClusterState, node: NodeId) -> NodeView {
    NodeView {
        index: state.index,
        tasks: assignment_from(&previous.tasks, state, node),
        routes: routes_from(&previous.routes, state),
        nodes: endpoints_from(&previous.nodes, state),
        volumes: held_volumes_from(&previous.volumes, state, node),
    }
}

/// Builds the volumes of which `node` holds a copy.
pub fn held_volumes_from(
    previous: &OrdMap<VolumeId, Arc<HeldVolume>>,
    state: &ClusterState,
    node: NodeId,
) -> OrdMap<VolumeId, Arc<HeldVolume>> {
    let volumes = state.volumes.values();
    let rows = volumes.filter_map(|volume| Some((volume.id, held_volume(volume, node)?)));
    share(previous, rows)
}

/// Returns `None` if the node has no copy with a role.
pub(super) fn held_volume(volume: &Volume, node: NodeId) -> Option<HeldVolume> {
    let set = volume.copy_set.as_ref().filter(|set| set.holds(node))?;
    let mut held = HeldVolume::new(volume.id, volume.size_bytes, Arc::clone(set));
    held.backup = volume.backup.clone().filter(|_| set.deletion.is_none());
    Some(held)
}

/// Builds the routes, which are the same for every node.
pub fn routes(state: &ClusterState) -> Routes {
    routes_from(&Routes::default(), state)
}

pub fn routes_from(previous: &Routes, state: &ClusterState) -> Routes {
    let networks = state
        .networks
        .values()
        .filter_map(|network| network_route(state, network));
    let services = state
        .services
        .values()
        .filter(|service| !service.removing)
        .map(|service| service_route(state, service));

    Routes {
        index: state.index,
        networks: share(&previous.networks, networks.map(|row| (row.id, row))),
        services: share(&previous.services, services.map(|row| (row.id, row))),
        egress: state.egress(),
        https: Arc::new(https_view(state)),
        monitoring: state.monitoring(),
    }
}

/// Builds the tasks that are assigned to `node` and have not ended.
pub fn assignment(state: &ClusterState, node: NodeId) -> OrdMap<TaskId, Arc<AssignedTask>> {
    assignment_from(&OrdMap::new(), state, node)
}

pub fn assignment_from(
    previous: &OrdMap<TaskId, Arc<AssignedTask>>,
    state: &ClusterState,
    node: NodeId,
) -> OrdMap<TaskId, Arc<AssignedTask>> {
    let tasks = state
        .tasks_of_node(node)
        .filter(|task| !task.status.state.is_final());
    let rows = tasks.map(|task| (task.id, assigned_task(state, task)));
    share(previous, rows)
}

/// Builds the list of all nodes with their addresses.
pub fn endpoints(state: &ClusterState) -> OrdMap<NodeId, Arc<NodeEndpoint>> {
    endpoints_from(&OrdMap::new(), state)
}

pub fn endpoints_from(
    previous: &OrdMap<NodeId, Arc<NodeEndpoint>>,
    state: &ClusterState,
) -> OrdMap<NodeId, Arc<NodeEndpoint>> {
    let nodes = state.nodes.values();
    share(
        previous,
        nodes.map(|node| (node.id, node_endpoint(state, node))),
    )
}

/// Returns `rows` as a map that shares equal rows with `previous`.
fn share<K: Copy + Ord, V: PartialEq>(
    previous: &OrdMap<K, Arc<V>>,
    rows: impl Iterator<Item = (K, V)>,
) -> OrdMap<K, Arc<V>> {
    let mut map = previous.clone();
    let mut current = Vec::with_capacity(previous.len());
    for (key, row) in rows {
        if previous.get(&key).is_none_or(|old| **old != row) {
            map.insert(key, Arc::new(row));
        }
        current.push(key);
    }

    if map.len() != current.len() {
        current.sort_unstable();
        for key in previous.keys() {
            if current.binary_search(key).is_err() {
                map.remove(key);
            }
        }
    }
    map
}

/// Returns `None` while the network has no subnet.
pub(super) fn network_route(state: &ClusterState, network: &Network) -> Option<NetworkRoute> {
    Some(NetworkRoute {
        id: network.id,
        name: network.spec.name.clone(),
        subnet: network.subnet?,
        internal: network.spec.internal,
        attachable: network.spec.attachable,
        ingress: state.ingress_network() == Some(network.id),
        egress: state.egress_network() == Some(network.id),
    })
}

pub(super) fn service_route(state: &ClusterState, service: &Service) -> ServiceRoute {
    let mut aliases = BTreeMap::new();
    for attachment in &service.spec.networks {
        aliases.insert(attachment.network, attachment.aliases.clone());
    }

    let mut backends: Vec<Backend> = state
        .tasks_of_service(service.id)
        .filter_map(|task| backend(state, service, task))
        .collect();
    backends.sort_unstable_by_key(|backend| backend.task);
    backends.shrink_to_fit();

    ServiceRoute {
        id: service.id,
        name: service.spec.name.clone(),
        endpoint_mode: service.spec.endpoint_mode,
        vips: service.vips.clone(),
        aliases,
        ports: service.ports.clone(),
        backends,
        expects_tasks: state.expects_tasks(service),
        http_routes: served_routes(service),
    }
}

fn served_routes(service: &Service) -> Vec<ServedRoute> {
    let mut served = Vec::with_capacity(service.spec.routes.len());
    for route in &service.spec.routes {
        let since = service.routed_since.get(&route.name());
        served.push(ServedRoute {
            route: route.clone(),
            port: route.port.unwrap_or(service.spec.task.http_port),
            weight: service.spec.weight,
            since: since.copied().unwrap_or(service.version),
        });
    }
    served
}

pub(super) fn https_view(state: &ClusterState) -> HttpsView {
    let mut challenges = BTreeMap::new();
    for row in state.certificates.values() {
        if let Some(challenge) = row.order.as_ref().and_then(|order| order.challenge.clone()) {
            challenges.insert(row.name.clone(), challenge);
        }
    }

    let root = state.local_authority().and_then(|row| row.issued.as_ref());
    let served = state.certificates.values().filter_map(|row| row.served());
    let settings = state.cluster.as_ref().map(|cluster| &cluster.https);
    HttpsView {
        ports: state.route_ports(),
        authority: root.map(|root| root.chain.clone()),
        certificates: checksum(served.map(|issued| issued.key.id)),
        challenges,
        clients: settings
            .map(|https| https.clients.clone())
            .unwrap_or_default(),
    }
}

/// Returns `None` if the task accepts no connections.
fn backend(state: &ClusterState, service: &Service, task: &Task) -> Option<Backend> {
    if !state.serves(task) {
        return None;
    }

    let http_port = state.template(task).http_port;
    Some(Backend {
        task: task.id,
        slot: task.slot,
        node: task.node?,
        addresses: task.addresses.clone(),
        old_http_port: (http_port != service.spec.task.http_port).then_some(http_port),
    })
}

pub(super) fn assigned_task(state: &ClusterState, task: &Task) -> AssignedTask {
    let service = state.services.get(&task.service);
    let service_name = match service {
        Some(service) => service.spec.name.clone(),
        None => task.service.to_string(),
    };
    let template = state.template(task);
    let hostname = match &template.hostname {
        Some(hostname) => hostname.clone(),
        None => format!("{service_name}-{}", task.slot),
    };
    let mounted = template
        .volumes()
        .filter_map(|name| Some((name.clone(), state.volume_named(name)?.id)));
    let sizes = mounted
        .clone()
        .filter_map(|(_, id)| Some((id, state.volumes.get(&id)?.size_bytes?)));

    AssignedTask {
        id: task.id,
        service: task.service,
        service_name,
        slot: task.slot,
        hostname,
        template: Arc::clone(template),
        desired: task.desired,
        start_at_ms: task.start_at.map(|at| at.0),
        start_in_ms: None,
        addresses: task.addresses.clone(),
        volumes: mounted.collect(),
        volume_sizes: sizes.collect(),
        host_ports: service.map_or_else(Vec::new, |service| host_ports(service, task)),
        version: task.desired_at,
    }
}

/// Returns the ports that this task binds on its node. A task that runs an older template than its
/// service binds none.
pub fn host_ports(service: &Service, task: &Task) -> Vec<PublishedPort> {
    if task.template_version != service.template_version {
        return Vec::new();
    }
    let ports = service.ports.iter().copied();
    ports
        .filter(|port| port.mode == PublishMode::Host)
        .collect()
}

pub(super) fn node_endpoint(state: &ClusterState, node: &Node) -> NodeEndpoint {
    NodeEndpoint {
        id: node.id,
        hostname: node.hostname.clone(),
        role: node.role,
        address: node.address,
        live: node.status == NodeStatus::Ready,
        task_addresses: task_addresses(state, node.id),
        public_addresses: node.public_addresses.clone(),
        answers_routes: state.answers_routes(node),
        is_drained: node.availability == crate::state::Availability::Drain,
        copies_modes: node.cluster_version() >= Some(ClusterVersion::V0_6),
    }
}

fn task_addresses(state: &ClusterState, node: NodeId) -> BTreeMap<NetworkId, Vec<Ipv4Addr>> {
    let mut by_network: BTreeMap<NetworkId, Vec<Ipv4Addr>> = BTreeMap::new();
    for task in state.tasks_of_node(node) {
        if task.status.state.is_final() {
            continue;
        }
        for (network, address) in &task.addresses {
            by_network.entry(*network).or_default().push(*address);
        }
    }

    for addresses in by_network.values_mut() {
        addresses.sort_unstable();
    }
    by_network
}
