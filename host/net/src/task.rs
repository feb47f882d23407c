//! The network namespace of one local task: its addresses, bound ports and open connections.
//!
//! Other crates use it through [`crate::TaskNet`]. A detached namespace stays detached; attaching
//! the task again creates a new one.
use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use arc_swap::ArcSwapOption;
use minicloud_core::id::{Index, NetworkId, ServiceId, TaskId};
use minicloud_core::spec::settings::TaskSettings;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::allowance::{self, Allowance};
use crate::egress::TaskEgress;
use crate::error::NetError;
use crate::limits;
use crate::monitor::{Cause, Exchanges, Meter, Monitor, Refusals};
use crate::pipe::Pipe;
use crate::ports::{Ports, Transport};
use crate::route_links::RouteLinks;
use crate::sleep::{Hold, Sleep};
use crate::traffic::{ByteCounts, Traffic};

/// The network traffic of a task since it was attached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Connections that are open now, including those that wait to be accepted.
    pub connections: usize,
    pub received_bytes: u64,
    pub sent_bytes: u64,
    /// The parts of the traffic that the task has with servers outside the cluster.
    pub egress_received_bytes: u64,
    pub egress_sent_bytes: u64,
}

#[derive(Debug)]
pub(crate) struct Task {
    pub(crate) id: TaskId,
    pub(crate) service: Option<ServiceId>,
    pub(crate) addresses: BTreeMap<NetworkId, Ipv4Addr>,
    pub(crate) hostname: OnceLock<String>,
    pub(crate) settings: OnceLock<TaskSettings>,
    /// A port that also leads to the only listener of the task, whatever its own port is.
    pub(crate) default_port: OnceLock<u16>,
    pub(crate) ports: Ports,
    pub(crate) egress: TaskEgress,
    pub(crate) registry: Arc<ConnectionTable>,
    pub(crate) route_links: RouteLinks,
    pub(crate) monitor: Monitor,
    pub(crate) refusals: Refusals,
    /// Counts the answers of this task alone, for the update to this template version.
    pub(crate) answers: ArcSwapOption<(Index, Meter)>,
    /// Empty for a task that never sleeps.
    pub(crate) sleep: OnceLock<Sleep>,
    pub(crate) is_unwanted: watch::Sender<bool>,
    detached: watch::Sender<bool>,
}

impl Task {
    /// The addresses of all listeners, also while the task sleeps.
    pub(crate) fn listening(&self) -> Vec<SocketAddr> {
        let parked = self.sleep.get().map(Sleep::parked_addresses);
        [parked.unwrap_or_default(), self.ports.listening()].concat()
    }

    /// The port to which the default port leads, if it leads to another one.
    pub(crate) fn only_port(&self) -> Option<u16> {
        let addresses = self.listening().into_iter();
        let mut ports = addresses
            .filter(|it| !it.ip().is_loopback())
            .map(|it| it.port());
        let first = ports.next()?;
        ports.all(|port| port == first).then_some(first)
    }

    pub(crate) fn new(
        id: TaskId,
        service: Option<ServiceId>,
        addresses: BTreeMap<NetworkId, Ipv4Addr>,
        monitor: Monitor,
    ) -> Self {
        let refusals = Refusals::of_task(monitor.clone(), service, id);
        Task {
            id,
            service,
            addresses,
            hostname: OnceLock::new(),
            settings: OnceLock::new(),
            default_port: OnceLock::new(),
            ports: Ports::default(),
            egress: TaskEgress::new(refusals.clone()),
            registry: Arc::default(),
            route_links: RouteLinks::default(),
            monitor,
            refusals,
            answers: ArcSwapOption::empty(),
            sleep: OnceLock::new(),
            is_unwanted: watch::Sender::default(),
            detached: watch::Sender::new(false),
        }
    }

    /// Closes every listener and socket, resets every connection, and wakes everyone who waits on
    /// them. Later calls do nothing.
    pub(crate) fn detach(&self) {
        if self.detached.send_replace(true) {
            return;
        }
        self.ports.close();
        self.registry.close();
        if let Some(sleep) = self.sleep.get() {
            sleep.close_parked_ports();
        }
    }

    pub(crate) fn is_detached(&self) -> bool {
        *self.detached.borrow()
    }

    pub(crate) fn detached(&self) -> watch::Receiver<bool> {
        self.detached.subscribe()
    }

    /// Whether a socket of this task can be bound to `ip`.
    pub(crate) fn may_bind(&self, ip: IpAddr) -> bool {
        match ip {
            IpAddr::V4(ip) => ip.is_unspecified() || ip.is_loopback() || self.owns(ip),
            IpAddr::V6(ip) => ip.is_unspecified() || ip == Ipv6Addr::LOCALHOST,
        }
    }

    pub(crate) fn owns(&self, ip: Ipv4Addr) -> bool {
        self.addresses.values().any(|own| *own == ip)
    }

    /// Whether `ip` is the address of this task on `network`.
    pub(crate) fn has_address(&self, network: NetworkId, ip: IpAddr) -> bool {
        self.addresses
            .get(&network)
            .is_some_and(|own| IpAddr::V4(*own) == ip)
    }

    /// Counts an error if it means that the task has too many sockets.
    pub(crate) fn count_if_full(&self, error: NetError) {
        if error == NetError::TooManySockets {
            self.refusals.count(Cause::Sockets, "");
        }
    }

    /// Chooses the source port of a connection whose socket is not bound.
    pub(crate) fn ephemeral_port(&self) -> u16 {
        self.ports.next_free(Transport::Tcp)
    }
}

/// The open connections of a task, and its traffic counters.
#[derive(Debug, Default)]
pub(crate) struct ConnectionTable {
    pub(crate) allowance: Arc<Allowance>,
    owner: Owner,
    open: Mutex<OpenConnections>,
    /// The number of [`Unattached`] connections.
    unattached: AtomicUsize,
    pub(crate) traffic: Traffic,
}

/// Whose connections a table contains.
#[derive(Clone, Copy, Debug, Default)]
enum Owner {
    #[default]
    Task,
    /// The clients of published ports and proxies. Their number is limited where they are accepted.
    ExternalClients,
}

#[derive(Debug, Default)]
struct OpenConnections {
    closed: bool,
    next_key: u64,
    by_key: HashMap<u64, Pipes>,
}

/// The two pipes of a connection, as seen from one end. The end owns them; the registry only needs
/// to find them.
#[derive(Debug)]
struct Pipes {
    incoming: Weak<Pipe>,
    outgoing: Weak<Pipe>,
}

/// Makes one end of a connection part of a task until it is dropped.
#[derive(Debug)]
pub(crate) struct Attachment {
    registry: Arc<ConnectionTable>,
    key: u64,
    /// Whether this end has received data since it last sent some.
    owes_answer: AtomicBool,
    /// Empty if the host knows that the protocol is HTTP, and measures that.
    pub(crate) exchanges: OnceLock<Box<Exchanges>>,
    pub(crate) hold: OnceLock<Hold>,
}

/// Counts a connection that needs buffers although the task has no end of it: it is still being opened,
/// or the task has closed it and its last data has not left this node yet.
#[derive(Debug)]
pub(crate) struct Unattached(Arc<ConnectionTable>);

impl ConnectionTable {
    pub(crate) fn of_external_clients() -> ConnectionTable {
        ConnectionTable {
            owner: Owner::ExternalClients,
            ..ConnectionTable::default()
        }
    }

    pub(crate) fn attach(
        self: &Arc<Self>,
        incoming: &Arc<Pipe>,
        outgoing: &Arc<Pipe>,
    ) -> Result<Attachment, NetError> {
        let mut open = self.open.lock();
        if open.closed {
            return Err(NetError::Aborted);
        }
        if self.count(&open) >= self.connections_max() {
            return Err(NetError::TooManySockets);
        }

        let account = &self.allowance.account;
        incoming.reader_account.get_or_init(|| account.clone());
        outgoing.writer_account.get_or_init(|| account.clone());

        let key = open.next_key;
        open.next_key += 1;
        let pipes = Pipes {
            incoming: Arc::downgrade(incoming),
            outgoing: Arc::downgrade(outgoing),
        };
        open.by_key.insert(key, pipes);

        Ok(Attachment {
            registry: self.clone(),
            key,
            owes_answer: AtomicBool::new(false),
            exchanges: OnceLock::new(),
            hold: OnceLock::new(),
        })
    }

    pub(crate) fn count_unattached(self: &Arc<Self>) -> Unattached {
        self.unattached.fetch_add(1, Ordering::Relaxed);
        Unattached(self.clone())
    }

    /// The capacity of each pipe of the next connection. It shrinks as the number of connections
    /// grows.
    pub(crate) fn pipe_capacity_bytes(&self) -> usize {
        let count = self.count(&self.open.lock());
        match self.owner {
            Owner::Task => self.allowance.pipe_capacity_bytes(count),
            Owner::ExternalClients => {
                allowance::pipe_capacity_bytes(limits::EXTERNAL_PIPES_BYTES, count)
            }
        }
    }

    /// Whether the task may open another connection.
    pub(crate) fn has_room(&self) -> bool {
        let count = self.count(&self.open.lock());
        count < self.connections_max() && !self.allowance.is_exhausted()
    }

    fn count(&self, open: &OpenConnections) -> usize {
        open.by_key.len() + self.unattached.load(Ordering::Relaxed)
    }

    fn connections_max(&self) -> usize {
        match self.owner {
            Owner::Task => self.allowance.connections_max(),
            Owner::ExternalClients => usize::MAX,
        }
    }

    pub(crate) fn usage(&self) -> Usage {
        Usage {
            connections: self.open.lock().by_key.len(),
            received_bytes: self.traffic.total.received_bytes(),
            sent_bytes: self.traffic.total.sent_bytes(),
            egress_received_bytes: self.traffic.egress.received_bytes(),
            egress_sent_bytes: self.traffic.egress.sent_bytes(),
        }
    }

    fn close(&self) {
        let mut open = self.open.lock();
        open.closed = true;
        let connections = std::mem::take(&mut open.by_key);
        drop(open);

        for pipes in connections.into_values() {
            if let Some(pipe) = pipes.outgoing.upgrade() {
                pipe.abort_writer();
            }
            if let Some(pipe) = pipes.incoming.upgrade() {
                pipe.abort_reader();
            }
        }
    }
}

impl Attachment {
    pub(crate) fn egress_traffic(&self) -> &ByteCounts {
        &self.registry.traffic.egress
    }

    pub(crate) fn count_received(&self, bytes: usize) {
        self.registry.traffic.total.count_received(bytes);
        if bytes > 0 {
            self.owes_answer.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        self.registry.traffic.total.count_sent(bytes);
        if bytes > 0 && self.owes_answer.swap(false, Ordering::Relaxed) {
            self.registry.traffic.count_answer();
        }
    }
}

impl Drop for Attachment {
    fn drop(&mut self) {
        let removed = self.registry.open.lock().by_key.remove(&self.key);
        if let Some(outgoing) = removed.and_then(|pipes| pipes.outgoing.upgrade())
            && outgoing.has_data_for_another_node()
        {
            outgoing
                .lingering
                .get_or_init(|| self.registry.count_unattached());
        }
    }
}

impl Drop for Unattached {
    fn drop(&mut self) {
        self.0.unattached.fetch_sub(1, Ordering::Relaxed);
    }
}
