//! The network as one task sees it. Guests' sockets, name lookups and outgoing HTTP requests use
//! it.
use std::collections::BTreeMap;
use std::future::Future;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::erased::Erased;
use minicloud_core::id::{NetworkId, ServiceId, TaskId};
use minicloud_core::spec::Egress;
use minicloud_core::spec::settings::TaskSettings;
use minicloud_heap::Account;
use tokio::sync::watch;

use crate::connect::{Choice, Opening};
use crate::connection::Connection;
use crate::datagram::UdpSocketHandle;
use crate::error::NetError;
use crate::listener::Listener;
use crate::monitor::Refusals;
use crate::offer::Offer;
use crate::ports::{Reservation, Transport};
use crate::route_links::RouteLinks;
use crate::route_table::RouteTable;
use crate::switch::Switch;
use crate::task::{Task, Usage};

/// The network namespace of one local task. Clones refer to the same namespace; dropping the last
/// one detaches the task.
#[derive(Clone, Debug)]
pub struct TaskNet(Arc<Erased<Handle>>);

#[derive(Debug)]
struct Handle {
    switch: Switch,
    task: Arc<Task>,
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.switch.detach(&self.task);
    }
}

impl TaskNet {
    pub(crate) fn new(switch: Switch, task: Arc<Task>) -> Self {
        TaskNet(Arc::new(Erased::new(Handle { switch, task })))
    }

    pub(crate) fn parts(&self) -> (&Switch, &Arc<Task>) {
        (&self.0.switch, &self.0.task)
    }

    pub fn task(&self) -> TaskId {
        self.0.task.id
    }

    pub fn service(&self) -> Option<ServiceId> {
        self.0.task.service
    }

    pub fn addresses(&self) -> &BTreeMap<NetworkId, Ipv4Addr> {
        &self.0.task.addresses
    }

    pub fn route_links(&self) -> RouteLinks {
        let task = &self.0.task;
        task.route_links.with_sleep(task.sleep.get().cloned())
    }

    /// Tells whoever starts the task that nothing will be routed to it, because it is about to be stopped.
    pub fn mark_unwanted(&self) {
        self.0.task.is_unwanted.send_replace(true);
    }

    /// Ends after [`TaskNet::mark_unwanted`].
    pub fn unwanted(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut is_unwanted = self.0.task.is_unwanted.subscribe();
        async move {
            if is_unwanted.wait_for(|it| *it).await.is_err() {
                std::future::pending().await
            }
        }
    }

    pub fn usage(&self) -> Usage {
        self.0.task.registry.usage()
    }

    /// Estimates the CPU time that the node has needed for the traffic of the task so far.
    pub fn cpu_time(&self) -> Duration {
        self.0.task.registry.traffic.cpu_time()
    }

    /// Sets the hostname, so that the task can resolve it. Later calls have no effect.
    pub fn with_hostname(self, hostname: &str) -> Self {
        let _ = self.0.task.hostname.set(hostname.to_ascii_lowercase());
        self
    }

    /// Sets the settings of the task, some of which concern its network. Later calls have no effect.
    pub fn with_settings(self, settings: &TaskSettings) -> Self {
        self.0.task.settings.get_or_init(|| settings.clone());
        self
    }

    /// Lets this port lead to the listener of the task, if it listens on only one port.
    pub fn with_default_port(self, port: u16) -> Self {
        self.0.task.default_port.get_or_init(|| port);
        self
    }

    /// Sets the memory limit of the task, on which the number of its connections and the size of their
    /// buffers depend.
    pub fn with_memory_limit(self, bytes: u64) -> Self {
        self.0.task.registry.allowance.set_memory_limit(bytes);
        self
    }

    /// Sets the egress settings of the task. Without them, it reaches nothing outside the cluster.
    pub fn with_egress(self, egress: Egress) -> Self {
        self.0.task.egress.settings.get_or_init(|| egress);
        self
    }

    pub fn egress(&self) -> &Egress {
        self.0.task.egress.settings()
    }

    pub fn routes(&self) -> Arc<RouteTable> {
        self.0.switch.routes()
    }

    /// Calls `log` with each line that explains a refused connection. Later calls have no effect.
    pub fn log_refusals(&self, log: impl Fn(&str) + Send + Sync + 'static) {
        self.0
            .task
            .egress
            .refusals
            .log
            .get_or_init(|| Box::new(log));
    }

    /// Returns the last of these lines. It is empty if there was none under the current rules.
    pub fn latest_refusal(&self) -> watch::Receiver<String> {
        self.0.task.egress.refusals.latest.subscribe()
    }

    /// Adds such a line, unless `destination` was reported recently.
    pub fn report_refusal(&self, destination: String, line: String) {
        self.0.task.egress.refusals.report(destination, line);
    }

    /// Adds the data to [`Self::latest_refusal`] for as long as the task lives. Returns whether this is news.
    pub fn report_unsaved(&self, data: minicloud_core::unsaved::Unsaved) -> bool {
        self.0.task.egress.refusals.report_unsaved(data)
    }

    /// Counts what the node refuses to this task. It does not keep the task attached.
    pub fn refusals(&self) -> &Refusals {
        &self.0.task.refusals
    }

    /// Returns the addresses at which the task accepts TCP connections, even if it sleeps.
    pub fn listening(&self) -> Vec<SocketAddr> {
        let task = &self.0.task;
        let mut addresses = task.listening();
        if let Some(port) = task.default_port.get()
            && task.only_port().is_some_and(|only| only != *port)
        {
            addresses.push(SocketAddr::from(([0; 4], *port)));
        }
        addresses
    }

    /// Returns the account that counts the network buffers of the task.
    pub fn buffers(&self) -> &Account {
        &self.0.task.registry.allowance.account
    }

    /// Whether the network buffers have used up their share of the memory limit.
    pub fn is_under_pressure(&self) -> bool {
        self.0.task.registry.allowance.is_under_pressure()
    }

    /// Whether the network buffers alone exceed the memory limit.
    pub fn is_exhausted(&self) -> bool {
        self.0.task.registry.allowance.is_exhausted()
    }

    /// Resolves a literal address, a host in the task's settings, `localhost`, a name on the task's
    /// own networks, or its hostname.
    pub fn resolve(&self, name: &str) -> Result<Vec<IpAddr>, NetError> {
        let literal = name
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
            .unwrap_or(name);
        if let Ok(ip) = literal.parse() {
            return Ok(vec![ip]);
        }

        let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        let settings = self.0.task.settings.get();
        if let Some(ips) = settings.and_then(|settings| settings.hosts.get(&name)) {
            return Ok(ips.iter().copied().collect());
        }
        if name == "localhost" {
            return Ok(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]);
        }

        let networks: Vec<NetworkId> = self.addresses().keys().copied().collect();
        match self.0.switch.resolve(&networks, &name) {
            Ok(addresses) => Ok(addresses.into_iter().map(IpAddr::V4).collect()),
            Err(_) if self.0.task.hostname.get() == Some(&name) => Ok(self.own_addresses()),
            Err(error) => Err(error),
        }
    }

    /// The task's addresses on the networks that tasks can connect over, or the loopback address if
    /// it has none.
    fn own_addresses(&self) -> Vec<IpAddr> {
        let table = self.0.switch.routes();
        let mut own = Vec::new();
        for (network, ip) in self.addresses() {
            if table.dialable(*network) {
                own.push(IpAddr::V4(*ip));
            }
        }

        if own.is_empty() {
            own.push(Ipv4Addr::LOCALHOST.into());
        }
        own
    }

    /// Connects to an address in the cluster, outside it, or within the task. `local` is the bound
    /// address of the socket, if any. The future does not keep the task attached.
    pub fn connect(
        &self,
        local: Option<SocketAddr>,
        remote: SocketAddr,
    ) -> impl Future<Output = Result<Connection, NetError>> + Send + 'static + use<> {
        self.open(local, remote, Opening::default())
    }

    /// Chooses the target for [`Self::connect_with`] or [`Self::connect_offering`].
    pub fn choose(&self, remote: SocketAddr) -> Choice {
        self.0.switch.choose(&self.0.task, remote)
    }

    /// Like [`Self::connect`], and sends the first bytes of the stream together with the request to
    /// open it. This saves one round trip. There can be at most [`FIRST_BYTES_MAX`] of them.
    ///
    /// Use this only for bytes that may be processed twice. A backend that does not answer in time
    /// may already have read them when they are sent to the next backend.
    ///
    /// [`FIRST_BYTES_MAX`]: crate::limits::FIRST_BYTES_MAX
    pub fn connect_with(
        &self,
        choice: Choice,
        first: Bytes,
    ) -> impl Future<Output = Result<Connection, NetError>> + Send + 'static + use<> {
        let remote = choice.remote;
        let opening = Opening {
            first,
            offer: None,
            chosen: choice.into_backend(),
            outside_names: None,
            is_http: true,
        };
        self.open(None, remote, opening)
    }

    /// Like [`Self::connect`]. If the target is a server of the host on this node, it takes the offer.
    pub fn connect_offering<'a>(
        &self,
        choice: Choice,
        offer: &'a Offer,
    ) -> impl Future<Output = Result<Connection, NetError>> + Send + use<'a> {
        let remote = choice.remote;
        let opening = Opening {
            first: Bytes::new(),
            offer: Some(offer),
            chosen: choice.into_backend(),
            outside_names: None,
            is_http: true,
        };
        self.open(None, remote, opening)
    }

    fn open<'a>(
        &self,
        local: Option<SocketAddr>,
        remote: SocketAddr,
        opening: Opening<'a>,
    ) -> impl Future<Output = Result<Connection, NetError>> + Send + use<'a> {
        let switch = self.0.switch.clone();
        let task = self.0.task.clone();
        async move { switch.connect_task(task, local, remote, opening).await }
    }

    /// Returns the number of answers since the last call. An answer is the first write to a connection
    /// after a read, or a response that the task gets by `wasi:http`.
    pub fn take_answers(&self) -> u32 {
        self.0.task.registry.traffic.take_answers()
    }

    /// Counts one more answer for [`TaskNet::take_answers`].
    pub fn count_answer(&self) {
        self.0.task.registry.traffic.count_answer();
    }

    /// Reserves a TCP port. Port 0 chooses a free port.
    pub fn reserve(&self, address: SocketAddr) -> Result<Reservation, NetError> {
        Reservation::new(&self.0.task, Transport::Tcp, address)
    }

    /// Reserves a TCP port and listens on it.
    pub fn listen(&self, address: SocketAddr, backlog: usize) -> Result<Listener, NetError> {
        self.listen_on(self.reserve(address)?, backlog)
    }

    /// Listens on a port that this task has reserved.
    pub fn listen_on(
        &self,
        reservation: Reservation,
        backlog: usize,
    ) -> Result<Listener, NetError> {
        if !Arc::ptr_eq(reservation.task(), &self.0.task) {
            return Err(NetError::InvalidArgument);
        }
        Listener::new(reservation, backlog, self.0.switch.changed().clone())
    }

    /// Binds a UDP socket to an address of this task. Port 0 chooses a free port.
    pub fn bind_udp(&self, address: SocketAddr) -> Result<UdpSocketHandle, NetError> {
        let reservation = Reservation::new(&self.0.task, Transport::Udp, address)?;
        UdpSocketHandle::new(&self.0.switch, reservation)
    }

    /// Detaches the task now: its listeners close, its connections are reset, and it can open no
    /// new ones.
    pub fn close(&self) {
        self.0.switch.detach(&self.0.task);
    }

    /// Resolves once the task is detached. The future does not keep the task attached.
    pub fn closed(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
        let mut detached = self.0.task.detached();
        async move {
            // An error means that the task no longer exists.
            let _ = detached.wait_for(|detached| *detached).await;
        }
    }
}
