//! A small network for tests. The service `web` is on the network `blue`. Tests choose its tasks,
//! their nodes and the published ports.
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use minicloud_core::id::{Index, NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::{EndpointMode, PublishedPort};
use minicloud_core::state::{Role, Slot};
use minicloud_core::view::{Backend, NetworkRoute, NodeEndpoint, NodeView, Routes, ServiceRoute};
use minicloud_net::{Switch, TaskNet};

pub(crate) const BLUE: NetworkId = NetworkId(1);
pub(crate) const INGRESS: NetworkId = NetworkId(2);
pub(crate) const WEB: ServiceId = ServiceId(7);
pub(crate) const VIP: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 2);

/// Returns the address of a task on `BLUE`.
pub(crate) fn address(task: u64) -> Ipv4Addr {
    Ipv4Addr::new(10, 1, 1, task as u8)
}

pub(crate) fn at(ip: Ipv4Addr, port: u16) -> SocketAddr {
    SocketAddr::from((ip, port))
}

fn addresses(task: u64) -> BTreeMap<NetworkId, Ipv4Addr> {
    BTreeMap::from([
        (BLUE, address(task)),
        (INGRESS, Ipv4Addr::new(10, 255, 1, task as u8)),
    ])
}

/// Attaches a task to a switch.
pub(crate) fn attach(switch: &Switch, task: u64) -> TaskNet {
    switch.attach(TaskId(task), Some(WEB), addresses(task))
}

/// Returns the routes for these tasks. Each item of `tasks` is a task and its node.
pub(crate) fn routes(tasks: &[(u64, u64)], ports: Vec<PublishedPort>) -> Routes {
    let backend = |(task, node): &(u64, u64)| Backend {
        task: TaskId(*task),
        slot: Slot::Replica(*task as u32),
        node: NodeId(*node),
        addresses: addresses(*task),
        old_http_port: None,
    };

    let web = ServiceRoute {
        id: WEB,
        name: "web".into(),
        endpoint_mode: EndpointMode::Vip,
        vips: BTreeMap::from([(BLUE, VIP)]),
        aliases: BTreeMap::from([(BLUE, vec!["www".into()])]),
        ports,
        backends: tasks.iter().map(backend).collect(),
        expects_tasks: !tasks.is_empty(),
        http_routes: Vec::new(),
    };

    let networks = [
        network(BLUE, "blue", "10.1.0.0/16"),
        network(INGRESS, "ingress", "10.255.0.0/16"),
    ];
    Routes {
        index: Index(1),
        networks: networks
            .into_iter()
            .map(|network| (network.id, Arc::new(network)))
            .collect(),
        services: [(WEB, Arc::new(web))].into_iter().collect(),
        egress: Arc::default(),
        https: Default::default(),
        monitoring: Default::default(),
    }
}

/// Returns a view with these routes and the nodes of their tasks. Node n has the address 192.0.2.n.
pub(crate) fn view(routes: &Routes) -> Arc<NodeView> {
    let mut by_node: BTreeMap<NodeId, BTreeMap<NetworkId, Vec<Ipv4Addr>>> = BTreeMap::new();
    for backend in routes.services.values().flat_map(|web| &web.backends) {
        let by_network = by_node.entry(backend.node).or_default();
        for (network, address) in &backend.addresses {
            by_network.entry(*network).or_default().push(*address);
        }
    }

    let mut nodes = imbl::OrdMap::new();
    for (id, addresses) in by_node {
        let node = NodeEndpoint {
            public_addresses: Vec::new(),
            id,
            hostname: id.to_string(),
            role: Role::Worker,
            address: at(Ipv4Addr::new(192, 0, 2, id.0 as u8), 2377),
            live: true,
            task_addresses: addresses,
            answers_routes: true,
            is_drained: false,
            copies_modes: false,
        };
        nodes.insert(id, Arc::new(node));
    }

    Arc::new(NodeView {
        nodes,
        index: routes.index,
        routes: routes.clone(),
        ..NodeView::default()
    })
}

fn network(id: NetworkId, name: &str, subnet: &str) -> NetworkRoute {
    let subnet = subnet.parse().unwrap();
    NetworkRoute {
        id,
        name: name.into(),
        subnet,
        internal: false,
        attachable: true,
        ingress: id == INGRESS,
        egress: false,
    }
}
