//! Datagrams: the sockets that send and receive them, and how a datagram finds its target.
//!
//! Delivery is best effort, as with UDP: a datagram is dropped if nobody receives it or there is no
//! room for it.
//!
//! A socket sends all datagrams for a virtual IP to the same backend, and reports the answers of
//! that backend as coming from the virtual IP. A socket also remembers the external clients that
//! sent to it. It can answer those without an egress rule.
mod peer;
mod sticky;

use std::collections::HashSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use minicloud_core::id::{NetworkId, NodeId, ServiceId, TaskId};
use parking_lot::Mutex;

use crate::connect::{Route, source_on};
use crate::datagram_queue::DatagramQueue;
use crate::egress::Flows;
use crate::error::NetError;
use crate::family::Family;
use crate::limits;
use crate::lru_cache::LruCache;
use crate::ports::{Reservation, Server};
use crate::switch::Switch;
use crate::task::Task;
use crate::udp_port::UdpPortId;
use crate::uplink::{DatagramHeader, Passage};
use sticky::{StickyBackend, StickyBackends};

/// A datagram and its sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Datagram {
    pub payload: Bytes,
    pub source: SocketAddr,
}

/// A bound UDP socket. Dropping it frees the port.
#[derive(Debug)]
pub struct UdpSocketHandle {
    switch: Switch,
    reservation: Reservation,
    receiver: Arc<Receiver>,
    /// Whether the socket has returned a datagram of an IPv4 sender.
    has_ipv4_senders: AtomicBool,
    flows: Mutex<Flows>,
}

/// The receiving side of a socket, which the ports of its task refer to.
#[derive(Debug)]
pub(crate) struct Receiver {
    queue: DatagramQueue,
    family: Family,
    /// The external clients that sent to this socket, by the address that the guest sees.
    clients: Mutex<LruCache<SocketAddr, ExternalClient>>,
    sticky: Mutex<StickyBackends>,
    /// The peer of a connected socket, by the address that the guest sees.
    peer: Mutex<Option<SocketAddr>>,
}

/// A client outside the cluster, and the route for answers to it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExternalClient {
    pub(crate) address: SocketAddr,
    /// The node and the published port that received the datagrams of the client.
    pub(crate) node: NodeId,
    pub(crate) published_port: UdpPortId,
    pub(crate) network: NetworkId,
    /// The address of the task that the datagrams of the client were delivered to.
    pub(crate) task_address: SocketAddr,
}

impl UdpSocketHandle {
    pub(crate) fn new(switch: &Switch, reservation: Reservation) -> Result<Self, NetError> {
        let family = Family::of(reservation.address().ip());
        let receiver = Arc::new(Receiver::new(family, reservation.task()));
        reservation.serve(Server::Socket(receiver.clone()))?;
        Ok(UdpSocketHandle {
            switch: switch.clone(),
            flows: Mutex::new(Flows::new(receiver.clone())),
            reservation,
            receiver,
            has_ipv4_senders: AtomicBool::new(false),
        })
    }

    /// The bound address. Its port is never 0.
    pub fn local_address(&self) -> SocketAddr {
        self.reservation.address()
    }

    pub(crate) fn has_ipv4_senders(&self) -> bool {
        self.has_ipv4_senders.load(Ordering::Relaxed)
    }

    /// Ready once a datagram or a refusal is waiting, or the task is detached.
    pub fn poll_receivable(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.receiver.queue.poll_receivable(cx)
    }

    /// Returns the oldest waiting datagram. Fails with [`NetError::Aborted`] once the task is
    /// detached.
    pub fn poll_receive(&self, cx: &mut Context<'_>) -> Poll<Result<Datagram, NetError>> {
        loop {
            if let Some(result) = self.try_receive().transpose() {
                return Poll::Ready(result);
            }
            ready!(self.poll_receivable(cx));
        }
    }

    /// Like [`Self::poll_receive`], but returns `None` instead of waiting.
    pub fn try_receive(&self) -> Result<Option<Datagram>, NetError> {
        let Some(mut datagram) = self.receiver.queue.take()? else {
            return Ok(None);
        };
        let registry = &self.reservation.task().registry;
        registry
            .traffic
            .total
            .count_received(datagram.payload.len());

        if datagram.source.ip().to_canonical().is_ipv4() {
            self.has_ipv4_senders.store(true, Ordering::Relaxed);
        }
        datagram.source = self.receiver.reported_address(datagram.source);
        Ok(Some(datagram))
    }

    /// Sends to a task, to a service, to an external client that recently sent to this socket, or to an
    /// address that the egress rules allow.
    /// Success does not mean that anybody receives the datagram.
    pub fn send_to(&self, payload: Bytes, to: SocketAddr) -> Result<(), NetError> {
        if payload.len() > limits::DATAGRAM_BYTES_MAX {
            return Err(NetError::DatagramTooLarge);
        }
        let to = SocketAddr::new(to.ip().to_canonical(), to.port());
        if to.port() == 0 || to.ip().is_unspecified() {
            return Err(NetError::InvalidArgument);
        }
        let task = self.reservation.task();
        if task.is_detached() {
            return Err(NetError::Aborted);
        }
        if self.receiver.queue.take_refusal() {
            return Err(NetError::Refused);
        }

        let bytes = payload.len();
        self.send_by_route(payload, to)?;
        task.registry.traffic.count_sent_datagram(bytes);
        Ok(())
    }

    fn send_by_route(&self, payload: Bytes, to: SocketAddr) -> Result<(), NetError> {
        // The task's own networks come first, so that no external client can attract traffic of the
        // cluster.
        let addresses = &self.reservation.task().addresses;
        if let IpAddr::V4(ip) = to.ip()
            && let Some(route) = self.switch.route(&self.switch.routes(), addresses, ip)
        {
            return self.send_within_cluster(payload, route, ip, to);
        }

        let client = self.receiver.clients.lock().touch(&to).copied();
        if let Some(client) = client {
            self.answer(client, payload);
            return Ok(());
        }

        let task = self.reservation.task();
        let is_own_port = to.ip().is_loopback() && task.ports.receiver(to).is_some();
        if !is_own_port && task.is_outside(&self.switch.routes(), to) {
            task.outside_source(Some(self.local_address().ip()), to.ip())?;
            return self.flows.lock().send(&self.switch, task, &payload, to);
        }

        if to.ip().is_loopback() {
            self.send_within_task(payload, to)
        } else {
            Err(NetError::Unreachable)
        }
    }

    fn answer(&self, client: ExternalClient, payload: Bytes) {
        let header = DatagramHeader {
            network: client.network,
            source: client.task_address,
            destination: client.address,
            task: self.reservation.task().id,
            passage: Passage::Outward(client.published_port),
        };
        self.switch.send_datagram(client.node, header, payload);
    }

    fn send_within_task(&self, payload: Bytes, to: SocketAddr) -> Result<(), NetError> {
        let bound = self.local_address();
        let source_ip = match bound.ip() {
            ip if ip.is_loopback() => ip,
            ip if !ip.is_unspecified() => return Err(NetError::Unreachable),
            _ if to.is_ipv4() => Ipv4Addr::LOCALHOST.into(),
            _ => Ipv6Addr::LOCALHOST.into(),
        };

        if let Some(receiver) = self.reservation.task().ports.receiver(to) {
            receiver.push_internal(&payload, SocketAddr::new(source_ip, bound.port()));
        } else {
            self.receiver.refuse(to);
        }
        Ok(())
    }

    fn send_within_cluster(
        &self,
        payload: Bytes,
        route: Route,
        ip: Ipv4Addr,
        to: SocketAddr,
    ) -> Result<(), NetError> {
        let addresses = &self.reservation.task().addresses;
        let bound = self.local_address();
        let source_ip = source_on(addresses, route.network(), Some(bound))?;

        let target = match route {
            Route::Task { task, node, .. } => Some((task, node, ip)),
            Route::Service { network, service } => self.backend(network, service, to),
        };
        let Some((task, node, ip)) = target else {
            self.receiver.refuse(to);
            return Ok(());
        };

        let header = DatagramHeader {
            network: route.network(),
            source: SocketAddr::new(source_ip.into(), bound.port()),
            destination: SocketAddr::new(ip.into(), to.port()),
            task,
            passage: Passage::Within,
        };
        self.switch.send_datagram(node, header, payload);
        Ok(())
    }

    /// Returns the backend for a virtual IP. It stays the same as long as the backend exists.
    fn backend(
        &self,
        network: NetworkId,
        service: ServiceId,
        virtual_address: SocketAddr,
    ) -> Option<(TaskId, NodeId, Ipv4Addr)> {
        let table = self.switch.routes();
        let group = table.group(network, service)?;

        let mut sticky = self.receiver.sticky.lock();
        let known = sticky
            .by_virtual
            .get(&virtual_address)
            .and_then(|backend| group.candidate(backend.task));
        if let Some(candidate) = known {
            return Some((candidate.task, candidate.node, candidate.ip));
        }

        let (index, count) = group.choose(&HashSet::new())?;
        let candidate = &group.candidates[index];
        let address = SocketAddr::new(candidate.ip.into(), virtual_address.port());
        let backend = StickyBackend {
            task: candidate.task,
            _count: count,
        };
        sticky.insert(virtual_address, address, backend);
        Some((candidate.task, candidate.node, candidate.ip))
    }
}

impl Receiver {
    fn new(family: Family, task: &Task) -> Self {
        let clients = LruCache::new(
            limits::EXTERNAL_CLIENTS_MAX,
            limits::EXTERNAL_CLIENT_IDLE_MAX,
        );
        Receiver {
            queue: DatagramQueue::new(task.registry.allowance.clone()),
            family,
            clients: Mutex::new(clients),
            sticky: Mutex::default(),
            peer: Mutex::default(),
        }
    }

    /// Queues a datagram from a task or a flow. If an external client had the same address, it is
    /// forgotten, so that answers go to the new sender. Returns whether it was queued.
    pub(crate) fn push_internal(&self, payload: &[u8], source: SocketAddr) -> bool {
        if !self.admits(source) {
            return false;
        }

        self.clients.lock().remove(&source);
        self.queue.push(payload, source)
    }

    /// Queues a datagram from an external client, and remembers the way back.
    fn push_external(&self, payload: &[u8], client: ExternalClient) {
        if !self.admits(client.address) {
            return;
        }

        let reported = self.family.convert(client.address);
        let key = SocketAddr::new(reported.ip().to_canonical(), reported.port());
        self.clients.lock().put(key, client);
        self.queue.push(payload, client.address);
    }

    pub(crate) fn close(&self) {
        self.queue.close();
    }
}

impl Switch {
    pub(crate) fn send_datagram(&self, node: NodeId, header: DatagramHeader, payload: Bytes) {
        if node == self.node() {
            self.deliver_datagram(node, header, payload);
        } else {
            self.uplink().send(node, header, payload);
        }
    }

    /// Delivers a datagram from another node or from this one. It is dropped if nobody on this node
    /// receives it.
    pub fn deliver_datagram(&self, from: NodeId, header: DatagramHeader, payload: Bytes) {
        if payload.len() > limits::DATAGRAM_BYTES_MAX {
            return;
        }
        if header.passage == Passage::Refusal {
            return self.deliver_refusal(header);
        }
        if let Passage::Outward(published_port) = header.passage {
            if let Some(port) = self.udp_port(published_port) {
                port.answer(header, &payload);
            }
            return;
        }

        let Some(task) = self.local_task(header.task) else {
            return;
        };
        if !task.has_address(header.network, header.destination.ip()) {
            return;
        }

        if let Passage::Inward(published_port) = header.passage {
            let client = ExternalClient {
                address: header.source,
                node: from,
                published_port,
                network: header.network,
                task_address: header.destination,
            };
            self.receive_external(&task, client, &payload);
        } else if let Some(receiver) = task.ports.receiver(header.destination) {
            receiver.push_internal(&payload, header.source);
        } else {
            self.send_refusal(from, header);
        }
    }

    /// Delivers a datagram of an external client to a task. It is dropped as forged if the address
    /// of the client belongs to a task or service on one of the task's own networks.
    pub(crate) fn receive_external(&self, task: &Task, client: ExternalClient, payload: &[u8]) {
        if let IpAddr::V4(ip) = client.address.ip().to_canonical()
            && self.route(&self.routes(), &task.addresses, ip).is_some()
        {
            return;
        }
        if let Some(receiver) = task.ports.receiver(client.task_address) {
            receiver.push_external(payload, client);
        }
    }
}
