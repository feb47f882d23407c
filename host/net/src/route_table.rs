//! The routes of the cluster, indexed by virtual IP, by task address, and by service.
//!
//! Each new [`Routes`] gives a new table, which shares all entries of unchanged services with the
//! previous one. For a changed service, these carry over: the entries of its unchanged backends, the
//! number of open connections to each backend, and the rotation among backends.
use std::collections::{BTreeSet, HashSet};
use std::net::{IpAddr, Ipv4Addr};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use imbl::HashMap;
use minicloud_core::balance;
use minicloud_core::difference::changed_rows;
use minicloud_core::http_table::HttpTable;
use minicloud_core::id::{NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::view::{Backend, NetworkRoute, Routes, ServiceRoute};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::limits::{CONNECT_READY_WAIT, REPLACEMENT_WAIT};
use crate::open_count::{Counter, Counters, OpenCount};

/// The routes that were passed to [`crate::Switch::set_routes`], with their indexes.
#[derive(Debug, Default)]
pub struct RouteTable {
    routes: Routes,
    services: HashMap<(NetworkId, Ipv4Addr), ServiceId>,
    tasks: HashMap<(NetworkId, Ipv4Addr), (TaskId, NodeId)>,
    owners: HashMap<TaskId, ServiceId>,
    groups: HashMap<(NetworkId, ServiceId), Arc<Group>>,
    ingress: Option<NetworkId>,
    pub http: HttpTable,
    /// Changes with the egress settings, the hosts of HTTP routes and their authority. A task must then stop
    /// reusing its HTTP connections and TLS sessions.
    pub client_epoch: u64,
}

impl Deref for RouteTable {
    type Target = Routes;
    fn deref(&self) -> &Routes {
        &self.routes
    }
}

impl RouteTable {
    pub(crate) fn new(routes: Routes, previous: &RouteTable, counters: &Counters) -> Self {
        let ingress = routes.networks.values().find(|network| network.ingress);
        let mut table = RouteTable {
            routes: routes.clone(),
            services: previous.services.clone(),
            tasks: previous.tasks.clone(),
            owners: previous.owners.clone(),
            groups: previous.groups.clone(),
            ingress: ingress.map(|network| network.id),
            http: previous.http.clone(),
            client_epoch: previous.client_epoch,
        };

        let changes = changed_rows(&previous.routes.services, &routes.services);
        let mut changes = Vec::from_iter(changes.map(|(_, old, new)| (old, new)));
        if table.ingress != previous.ingress {
            let old = previous
                .routes
                .services
                .values()
                .map(|row| (Some(row), None));
            let new = routes.services.values().map(|row| (None, Some(row)));
            changes = old.chain(new).collect();
        }

        // An address can move from one service to another, so all old entries go first.
        for (old, new) in &changes {
            if let Some(old) = old {
                table.remove(old, new.map(Arc::as_ref), previous, counters);
            }
        }
        for (old, new) in &changes {
            if let Some(new) = new {
                table.index(new, old.map(Arc::as_ref), previous, counters);
            }
        }
        counters.remove_retired();

        let mut changes = changes.into_iter();
        if changes
            .any(|(old, new)| HttpTable::depends_on(old.map(Arc::as_ref), new.map(Arc::as_ref)))
        {
            table.http = HttpTable::new(&routes);
        }

        let affects_clients = table.egress != previous.egress
            || table.https.authority != previous.https.authority
            || !table.http.has_same_hosts(&previous.http);
        table.client_epoch += u64::from(affects_clients);
        table
    }

    /// Keeps the backends that the `new` row of the service has too.
    fn remove(
        &mut self,
        service: &ServiceRoute,
        new: Option<&ServiceRoute>,
        previous: &RouteTable,
        counters: &Counters,
    ) {
        for (network, vip) in &service.vips {
            self.services.remove(&(*network, *vip));
        }

        for backend in backends_not_in(new, service) {
            counters.retire(backend.task);
            self.owners.remove(&backend.task);
            for (network, address) in &backend.addresses {
                self.tasks.remove(&(*network, *address));
            }
        }

        for network in previous.networks_of(service) {
            self.groups.remove(&(network, service.id));
        }
    }

    fn index(
        &mut self,
        service: &ServiceRoute,
        old: Option<&ServiceRoute>,
        previous: &RouteTable,
        counters: &Counters,
    ) {
        for (network, vip) in &service.vips {
            self.services.insert((*network, *vip), service.id);
        }

        for backend in backends_not_in(old, service) {
            counters.keep(backend.task);
            self.owners.insert(backend.task, service.id);
            for (network, address) in &backend.addresses {
                self.tasks
                    .insert((*network, *address), (backend.task, backend.node));
            }
        }

        for network in self.networks_of(service) {
            let key = (network, service.id);
            let earlier = previous.groups.get(&key).map(Arc::as_ref);
            let group = Group::new(service, network, earlier, counters);
            self.groups.insert(key, Arc::new(group));
        }
    }

    fn networks_of(&self, service: &ServiceRoute) -> BTreeSet<NetworkId> {
        let mut networks: BTreeSet<NetworkId> = service.vips.keys().copied().collect();
        for backend in &service.backends {
            networks.extend(backend.addresses.keys());
        }
        if !service.ports.is_empty() || !service.http_routes.is_empty() {
            networks.extend(self.ingress);
        }
        networks
    }

    pub(crate) fn ingress(&self) -> Option<NetworkId> {
        self.ingress
    }

    /// Returns the ingress network and its first address, which no task has.
    pub(crate) fn ingress_gateway(&self) -> Option<(NetworkId, Ipv4Addr)> {
        let network = self.networks.get(&self.ingress?)?;
        Some((network.id, network.subnet.hosts().next()?))
    }

    /// Whether tasks and proxies can connect to addresses on this network. They cannot on the
    /// ingress and egress networks, nor on a network that is not in the routes yet.
    pub(crate) fn dialable(&self, network: NetworkId) -> bool {
        self.routes
            .networks
            .get(&network)
            .is_some_and(|network| !network.ingress && !network.egress)
    }

    /// Returns the network on which a service or task has this address.
    pub(crate) fn network_of(&self, ip: IpAddr) -> Option<&NetworkRoute> {
        let IpAddr::V4(ip) = ip else {
            return None;
        };
        let mut networks = self.networks.values();
        let network = networks.find(|network| network.subnet.contains(&ip))?;

        let is_used =
            self.service_at(network.id, ip).is_some() || self.task_at(network.id, ip).is_some();
        (is_used && self.dialable(network.id)).then_some(network)
    }

    pub(crate) fn service_at(&self, network: NetworkId, ip: Ipv4Addr) -> Option<ServiceId> {
        self.services.get(&(network, ip)).copied()
    }

    pub(crate) fn task_at(&self, network: NetworkId, ip: Ipv4Addr) -> Option<(TaskId, NodeId)> {
        self.tasks.get(&(network, ip)).copied()
    }

    pub(crate) fn service_of_task(&self, task: TaskId) -> Option<ServiceId> {
        self.owners.get(&task).copied()
    }

    pub(crate) fn group(&self, network: NetworkId, service: ServiceId) -> Option<&Arc<Group>> {
        self.groups.get(&(network, service))
    }
}

/// Returns the backends of `service` that `other` lacks, or has with other values.
fn backends_not_in<'a>(
    other: Option<&'a ServiceRoute>,
    service: &'a ServiceRoute,
) -> impl Iterator<Item = &'a Backend> {
    let mut others = other.map_or(&[][..], |other| &other.backends);
    service.backends.iter().filter(move |backend| {
        seek(&mut others, backend.task, |other| other.task) != Some(*backend)
    })
}

/// Advances in a list that is ordered by task, and returns the entry of `task` if there is one.
fn seek<'a, T>(rest: &mut &'a [T], task: TaskId, task_of: fn(&T) -> TaskId) -> Option<&'a T> {
    while let [first, later @ ..] = *rest
        && task_of(first) < task
    {
        *rest = later;
    }
    rest.first().filter(|first| task_of(first) == task)
}

/// The backends of one service on one network.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) candidates: Vec<Candidate>,
    pub(crate) expects_tasks: bool,
    /// When the last backend went, if none has come since.
    emptied_at: Option<Instant>,
    /// The position in the rotation among equally loaded backends. It stays locked while a backend
    /// is chosen, so that each choice takes the previous one into account.
    rotation: Arc<Mutex<usize>>,
}

#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) task: TaskId,
    pub(crate) node: NodeId,
    pub(crate) ip: Ipv4Addr,
    pub(crate) old_http_port: Option<u16>,
    open: Counter,
}

impl Group {
    fn new(
        service: &ServiceRoute,
        network: NetworkId,
        earlier: Option<&Group>,
        counters: &Counters,
    ) -> Self {
        let mut known = earlier.map_or(&[][..], |group| &group.candidates);
        let mut candidates = Vec::new();
        for backend in &service.backends {
            if let Some(ip) = backend.addresses.get(&network) {
                let same = seek(&mut known, backend.task, |candidate| candidate.task);
                candidates.push(Candidate {
                    task: backend.task,
                    node: backend.node,
                    ip: *ip,
                    old_http_port: backend.old_http_port,
                    open: same.map_or_else(|| counters.of(backend.task), |same| same.open.clone()),
                });
            }
        }

        let emptied_at = match earlier.filter(|_| candidates.is_empty()) {
            Some(earlier) if earlier.candidates.is_empty() => earlier.emptied_at,
            Some(_) => Some(Instant::now()),
            None => None,
        };
        Group {
            candidates,
            emptied_at,
            expects_tasks: service.expects_tasks,
            rotation: earlier.map_or_else(Arc::default, |group| group.rotation.clone()),
        }
    }

    /// Until when a connection that began at `start` waits for a backend.
    pub(crate) fn ready_deadline(&self, start: Instant) -> Instant {
        let usual = start + CONNECT_READY_WAIT;
        match self.emptied_at {
            Some(emptied_at) => usual.max(emptied_at.min(start) + REPLACEMENT_WAIT),
            None => usual,
        }
    }

    /// Chooses the least loaded backend that was not tried yet, and counts one more connection to
    /// it. Returns its index in `candidates`.
    pub(crate) fn choose(&self, tried: &HashSet<usize>) -> Option<(usize, OpenCount)> {
        let mut rotation = self.rotation.lock();

        // Backends that were tried stay in the list, as the most loaded ones, because the rotation
        // depends on the positions in it.
        let mut open = Vec::with_capacity(self.candidates.len());
        for (index, candidate) in self.candidates.iter().enumerate() {
            if tried.contains(&index) {
                open.push(usize::MAX);
            } else {
                open.push(candidate.open.load(Ordering::Relaxed));
            }
        }

        let mut next_rotation = *rotation;
        let chosen = balance::pick(&open, &mut next_rotation)?;
        if tried.contains(&chosen) {
            return None;
        }

        *rotation = next_rotation;
        Some((chosen, OpenCount::new(&self.candidates[chosen].open)))
    }

    /// Like [`Self::choose`], for a backend that is chosen already.
    pub(crate) fn choose_task(&self, task: TaskId) -> Option<(usize, OpenCount)> {
        let mut candidates = self.candidates.iter();
        let index = candidates.position(|candidate| candidate.task == task)?;
        Some((index, OpenCount::new(&self.candidates[index].open)))
    }

    /// Returns the indexes of the backends on a node.
    pub(crate) fn on_node(&self, node: NodeId) -> impl Iterator<Item = usize> {
        (0..self.candidates.len()).filter(move |index| self.candidates[*index].node == node)
    }

    pub(crate) fn candidate(&self, task: TaskId) -> Option<&Candidate> {
        self.candidates
            .iter()
            .find(|candidate| candidate.task == task)
    }
}

#[cfg(test)]
mod tests;
