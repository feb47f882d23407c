//! The router of a node: every connection and datagram of its tasks passes through it.
//!
//! It holds the current routes and the attached tasks of this node. `connect.rs` finds the target
//! of a connection and `datagram.rs` that of a datagram. `engine` calls the switch through
//! [`TaskNet`]; the overlay, the ingress, the DNS server and the proxy of `node` call it directly.
use std::collections::{BTreeMap, HashMap};
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use minicloud_core::erased::Erased;
use minicloud_core::id::{NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::names;
use minicloud_core::view::Routes;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::sync::{Notify, mpsc, watch};

use crate::connection::Connection;
use crate::error::NetError;
use crate::gateway::Gateway;
use crate::limits::BACKLOG_DEFAULT;
use crate::monitor::{Cause, Monitor};
use crate::open_count::Counters;
use crate::route_entry::RouteEntry;
use crate::route_table::RouteTable;
use crate::task::{ConnectionTable, Task, Usage};
use crate::task_net::TaskNet;
use crate::udp_port::{self, UdpPortId};
use crate::uplink::Uplink;

/// The virtual network of one node. Clones refer to the same switch.
#[derive(Clone)]
pub struct Switch(Arc<Erased<Inner>>);

struct Inner {
    node: NodeId,
    uplink: Arc<dyn Uplink>,
    gateway: OnceLock<Arc<dyn Gateway>>,
    route_server: OnceLock<mpsc::Sender<(Connection, RouteEntry)>>,
    table: ArcSwap<RouteTable>,
    counters: Counters,
    monitor: Monitor,
    local: RwLock<LocalTasks>,
    external_clients: Arc<ConnectionTable>,
    udp_ports: RwLock<HashMap<UdpPortId, Arc<udp_port::Shared>>>,
    next_udp_port: AtomicU64,
    /// Notified when something changes that a connection may wait for: the routes, a listener, or
    /// room in a backlog.
    changed: Arc<Notify>,
    /// Signals that the egress settings of the cluster have changed.
    egress_changed: watch::Sender<()>,
}

#[derive(Default)]
struct LocalTasks {
    by_id: HashMap<TaskId, Arc<Task>>,
    by_address: HashMap<(NetworkId, Ipv4Addr), TaskId>,
}

impl Switch {
    pub fn new(node: NodeId, uplink: Arc<dyn Uplink>) -> Switch {
        Switch(Arc::new(Erased::new(Inner {
            node,
            uplink,
            gateway: OnceLock::new(),
            route_server: OnceLock::new(),
            table: ArcSwap::default(),
            counters: Counters::default(),
            monitor: Monitor::default(),
            local: RwLock::default(),
            external_clients: Arc::new(ConnectionTable::of_external_clients()),
            udp_ports: RwLock::default(),
            next_udp_port: AtomicU64::default(),
            changed: Arc::default(),
            egress_changed: watch::Sender::default(),
        })))
    }

    /// Connects the switch to the outside. Without a gateway, outside addresses are unreachable.
    pub fn with_gateway(self, gateway: Arc<dyn Gateway>) -> Switch {
        self.0.gateway.get_or_init(|| gateway);
        self
    }

    /// Returns the connections that tasks open to HTTP routes. Only the first caller gets any.
    pub fn route_connections(&self) -> mpsc::Receiver<(Connection, RouteEntry)> {
        let (sender, receiver) = mpsc::channel(BACKLOG_DEFAULT);
        self.0.route_server.get_or_init(|| sender);
        receiver
    }

    /// Replaces the routes. Connections that wait for a ready task try again.
    pub fn set_routes(&self, routes: Routes) {
        let table = RouteTable::new(routes, &self.0.table.load(), &self.0.counters);
        let previous = self.0.table.swap(Arc::new(table));
        self.0.changed.notify_waiters();

        if previous.egress != self.routes().egress {
            for task in self.local().by_id.values() {
                task.egress.refusals.clear();
            }
            self.0.monitor.forget_refusals(Cause::Egress);
            self.0.egress_changed.send_replace(());
        }
    }

    pub fn monitor(&self) -> &Monitor {
        &self.0.monitor
    }

    pub fn routes(&self) -> Arc<RouteTable> {
        self.0.table.load_full()
    }

    /// Attaches a local task to the network and returns its network namespace. If the task is
    /// already attached, the old namespace is detached first.
    pub fn attach(
        &self,
        task: TaskId,
        service: Option<ServiceId>,
        addresses: BTreeMap<NetworkId, Ipv4Addr>,
    ) -> TaskNet {
        let task = Arc::new(Task::new(task, service, addresses, self.monitor().clone()));

        let mut local = self.local_mut();
        let replaced = local.by_id.insert(task.id, task.clone());
        if let Some(replaced) = &replaced {
            local.forget_addresses(replaced);
        }
        for (network, ip) in &task.addresses {
            local.by_address.insert((*network, *ip), task.id);
        }
        drop(local);

        if let Some(replaced) = replaced {
            replaced.detach();
        }
        TaskNet::new(self.clone(), task)
    }

    pub(crate) fn detach(&self, task: &Arc<Task>) {
        let mut local = self.local_mut();
        let is_attached = local
            .by_id
            .get(&task.id)
            .is_some_and(|present| Arc::ptr_eq(present, task));
        if is_attached {
            local.by_id.remove(&task.id);
            local.forget_addresses(task);
        }
        drop(local);

        task.detach();
        self.0.changed.notify_waiters();
    }

    /// The traffic of a local task. All values are zero if no such task is attached.
    pub fn usage(&self, task: TaskId) -> Usage {
        self.local_task(task)
            .map(|task| task.registry.usage())
            .unwrap_or_default()
    }

    /// Resolves the name of a service, or of its tasks, to addresses. The networks are searched in
    /// the given order, and the first one that knows the name answers.
    pub fn resolve(&self, networks: &[NetworkId], name: &str) -> Result<Vec<Ipv4Addr>, NetError> {
        let table = self.routes();
        let dialable: Vec<NetworkId> = networks
            .iter()
            .copied()
            .filter(|network| table.dialable(*network))
            .collect();

        match names::resolve(&table, &dialable, name) {
            Some(addresses) if !addresses.is_empty() => Ok(addresses),
            _ => Err(NetError::NameNotFound),
        }
    }

    /// Like [`Self::resolve`], on a single network. For proxies and the DNS server.
    pub fn resolve_on(&self, network: NetworkId, name: &str) -> Result<Vec<Ipv4Addr>, NetError> {
        self.resolve(&[network], name)
    }

    pub(crate) fn is_ingress(&self, network: NetworkId) -> bool {
        self.0.table.load().ingress() == Some(network)
    }

    pub(crate) fn node(&self) -> NodeId {
        self.0.node
    }

    pub(crate) fn uplink(&self) -> &Arc<dyn Uplink> {
        &self.0.uplink
    }

    pub(crate) fn gateway(&self) -> Result<&Arc<dyn Gateway>, NetError> {
        self.0.gateway.get().ok_or(NetError::Unreachable)
    }

    pub(crate) fn route_server(&self) -> Result<&mpsc::Sender<(Connection, RouteEntry)>, NetError> {
        self.0.route_server.get().ok_or(NetError::Refused)
    }

    pub(crate) fn egress_changes(&self) -> watch::Receiver<()> {
        self.0.egress_changed.subscribe()
    }

    /// The connections that enter the cluster at this node.
    pub(crate) fn external_clients(&self) -> &Arc<ConnectionTable> {
        &self.0.external_clients
    }

    pub(crate) fn changed(&self) -> &Arc<Notify> {
        &self.0.changed
    }

    pub(crate) fn local_task(&self, task: TaskId) -> Option<Arc<Task>> {
        self.local().by_id.get(&task).cloned()
    }

    pub(crate) fn local_task_at(&self, network: NetworkId, ip: Ipv4Addr) -> Option<TaskId> {
        self.local().by_address.get(&(network, ip)).copied()
    }

    pub(crate) fn add_udp_port(
        &self,
        new: impl FnOnce(UdpPortId) -> udp_port::Shared,
    ) -> Arc<udp_port::Shared> {
        let id = UdpPortId(self.0.next_udp_port.fetch_add(1, Ordering::Relaxed));
        let port = Arc::new(new(id));

        let mut udp_ports = self.0.udp_ports.write();
        udp_ports.insert(id, port.clone());
        port
    }

    pub(crate) fn udp_port(&self, id: UdpPortId) -> Option<Arc<udp_port::Shared>> {
        let udp_ports = self.0.udp_ports.read();
        udp_ports.get(&id).cloned()
    }

    pub(crate) fn remove_udp_port(&self, id: UdpPortId) {
        let mut udp_ports = self.0.udp_ports.write();
        let closed = udp_ports.remove(&id);
        drop(udp_ports);
        drop(closed);
    }

    fn local(&self) -> RwLockReadGuard<'_, LocalTasks> {
        self.0.local.read()
    }

    fn local_mut(&self) -> RwLockWriteGuard<'_, LocalTasks> {
        self.0.local.write()
    }
}

impl LocalTasks {
    fn forget_addresses(&mut self, task: &Task) {
        for (network, ip) in &task.addresses {
            if self.by_address.get(&(*network, *ip)) == Some(&task.id) {
                self.by_address.remove(&(*network, *ip));
            }
        }
    }
}

impl std::fmt::Debug for Switch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let tasks = self.local().by_id.len();
        write!(f, "Switch({}, {tasks} tasks)", self.0.node)
    }
}
