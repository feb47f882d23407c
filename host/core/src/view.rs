//! The part of the state that each node needs: its tasks, the routes and the other nodes.
//!
//! A view contains the index of the state that it was built from. A node first gets the complete
//! view, and then the differences. `build` makes the rows of a view, and `views` keeps those of all
//! nodes current.
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use imbl::OrdMap;
use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use crate::certificate::Challenge;
use crate::copies::{ContinuousBackup, CopySet};
use crate::id::{Index, NetworkId, NodeId, ServiceId, TaskId, VolumeId};
use crate::monitoring::MonitoringSettings;
use crate::spec::{
    Egress, EndpointMode, HttpRoute, PublishedPort, RouteClients, RoutePorts, TaskTemplate,
};
use crate::state::{Role, Slot};
use crate::task::TaskState;

mod build;
mod delta;
mod patch;
mod views;

pub use build::{
    assignment, assignment_from, endpoints, endpoints_from, held_volumes_from, host_ports,
    node_view, node_view_from, routes, routes_from,
};
pub use delta::{ViewMismatch, delta};
pub use patch::{MissingRow, Patch};
pub use views::Views;

/// The view of one node. The tasks and volumes are those of this node. The routes and the list of nodes are the
/// same for every node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeView {
    pub index: Index,
    pub tasks: OrdMap<TaskId, Arc<AssignedTask>>,
    pub routes: Routes,
    pub nodes: OrdMap<NodeId, Arc<NodeEndpoint>>,
    pub volumes: OrdMap<VolumeId, Arc<HeldVolume>>,
}

/// A volume that has roles for its copies, one of which is on this node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct HeldVolume {
    pub id: VolumeId,
    pub size_bytes: Option<u64>,
    pub set: Arc<CopySet>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Arc<ContinuousBackup>>,
}

impl HeldVolume {
    pub fn new(id: VolumeId, size_bytes: Option<u64>, set: Arc<CopySet>) -> HeldVolume {
        HeldVolume {
            id,
            size_bytes,
            set,
            backup: None,
        }
    }
}

/// The names and addresses that tasks can connect to. Names and routes are one table, so they are
/// always consistent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Routes {
    pub index: Index,
    pub networks: OrdMap<NetworkId, Arc<NetworkRoute>>,
    pub services: OrdMap<ServiceId, Arc<ServiceRoute>>,
    /// The egress settings of the cluster.
    pub egress: Arc<Egress>,
    pub https: Arc<HttpsView>,
    pub monitoring: Arc<MonitoringSettings>,
}

/// What all nodes know about the ports and certificates of HTTP routes. It contains no secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HttpsView {
    pub ports: RoutePorts,
    /// The root certificate of the cluster's authority for local names, in PEM format.
    pub authority: Option<String>,
    /// The checksum of the certificates. A node whose own checksum differs asks a manager for them.
    pub certificates: u64,
    /// The open ACME challenges, by host.
    pub challenges: BTreeMap<String, Challenge>,
    pub clients: RouteClients,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NetworkRoute {
    pub id: NetworkId,
    pub name: String,
    pub subnet: Ipv4Net,
    pub internal: bool,
    pub attachable: bool,
    /// Whether this is the built-in network that connects published ports to tasks.
    pub ingress: bool,
    /// Whether this is the unused network `egress` of a cluster from before version 0.3.
    pub egress: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceRoute {
    pub id: ServiceId,
    pub name: String,
    pub endpoint_mode: EndpointMode,
    pub vips: BTreeMap<NetworkId, Ipv4Addr>,
    /// Additional names by network. Every network of the service has an entry.
    pub aliases: BTreeMap<NetworkId, Vec<String>>,
    pub ports: Vec<PublishedPort>,
    /// The tasks that accept connections, ordered by task id.
    pub backends: Vec<Backend>,
    /// Whether the service should have a task, so that a connection can wait for one.
    pub expects_tasks: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub http_routes: Vec<ServedRoute>,
}

/// An HTTP route of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServedRoute {
    pub route: HttpRoute,
    /// The port of the tasks.
    pub port: u16,
    pub weight: Option<u8>,
    /// The index at which the service got the route.
    pub since: Index,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backend {
    pub task: TaskId,
    pub slot: Slot,
    pub node: NodeId,
    pub addresses: BTreeMap<NetworkId, Ipv4Addr>,
    /// The HTTP port of the task, if an update has changed that of its service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_http_port: Option<u16>,
}

/// A task that is assigned to a node, as the agent of this node needs it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AssignedTask {
    pub id: TaskId,
    pub service: ServiceId,
    pub service_name: String,
    pub slot: Slot,
    pub hostname: String,
    pub template: Arc<TaskTemplate>,
    pub desired: TaskState,
    /// The earliest start time, in milliseconds since the Unix epoch. In messages, this is a time
    /// on the clock of the leader. The node replaces it with a time on its own clock.
    pub start_at_ms: Option<u64>,
    /// The remaining time until the earliest start, in milliseconds. Only messages contain it.
    #[serde(default)]
    pub start_in_ms: Option<u64>,
    pub addresses: BTreeMap<NetworkId, Ipv4Addr>,
    /// The ids of the volumes that the template mounts, by name.
    pub volumes: BTreeMap<String, VolumeId>,
    /// The size limits of those volumes that have one, in bytes.
    #[serde(default)]
    pub volume_sizes: BTreeMap<VolumeId, u64>,
    /// The ports in host mode that this task binds on its node.
    pub host_ports: Vec<PublishedPort>,
    /// The index at which the desired state last changed. Before a task stops, all live nodes must
    /// have a view of this index or a later one.
    pub version: Index,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEndpoint {
    pub id: NodeId,
    pub hostname: String,
    pub role: Role,
    pub address: SocketAddr,
    /// Whether the status of the node is ready: it has a session and sends heartbeats.
    pub live: bool,
    /// The addresses of all tasks on the node that have not ended, sorted for each network. Other nodes
    /// accept them as source addresses.
    pub task_addresses: BTreeMap<NetworkId, Vec<Ipv4Addr>>,
    /// The public addresses of the node's interfaces.
    pub public_addresses: Vec<IpAddr>,
    /// Whether the node answers for HTTP routes.
    #[serde(default)]
    pub answers_routes: bool,
    /// Whether the availability of the node is `drain`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_drained: bool,
    /// Whether the node has version 0.6, and so can read a new mode of a file in the log of a volume.
    #[serde(default)]
    pub copies_modes: bool,
}

/// The difference between a view and a later one: the rows to put and the rows to drop. A complete
/// view is the difference from the empty view.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ViewDelta {
    /// The index of the view that this delta applies to. `Index(0)` is the empty view.
    pub from: Index,
    pub to: Index,
    pub tasks_put: Vec<Arc<AssignedTask>>,
    pub tasks_dropped: Vec<TaskId>,
    pub networks_put: Vec<Arc<NetworkRoute>>,
    pub networks_dropped: Vec<NetworkId>,
    pub services_put: Vec<Arc<ServiceRoute>>,
    pub services_dropped: Vec<ServiceId>,
    pub nodes_put: Vec<Arc<NodeEndpoint>>,
    pub nodes_dropped: Vec<NodeId>,
    /// The egress settings of the cluster, if they have changed.
    #[serde(default)]
    pub egress: Option<Arc<Egress>>,
    /// Only present if it has changed.
    #[serde(default)]
    pub https: Option<Arc<HttpsView>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes_put: Vec<Arc<HeldVolume>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes_dropped: Vec<VolumeId>,
    /// Only present if they have changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub monitoring: Option<Arc<MonitoringSettings>>,
}
