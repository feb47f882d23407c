//! How a connection finds its target. `external` connects clients that are not tasks, and `service`
//! chooses among the tasks of a service.
mod choice;
mod external;
mod lease;
mod measured;
mod service;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::id::{NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::HttpVersion;
use tokio::time::{Instant, timeout, timeout_at};

use crate::connection::Connection;
use crate::error::NetError;
use crate::limits;
use crate::monitor::{Cause, Entrance};
use crate::offer::Offer;
use crate::route_table::RouteTable;
use crate::switch::Switch;
use crate::task::Task;
use crate::uplink::StreamHeader;
pub use choice::Choice;
pub use lease::Lease;

/// The target of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Service {
        network: NetworkId,
        service: ServiceId,
    },
    Task {
        network: NetworkId,
        task: TaskId,
        node: NodeId,
    },
}

impl Route {
    fn service(&self, table: &RouteTable) -> Option<ServiceId> {
        match self {
            Route::Service { service, .. } => Some(*service),
            Route::Task { task, .. } => table.service_of_task(*task),
        }
    }

    pub(crate) fn network(&self) -> NetworkId {
        match self {
            Route::Service { network, .. } | Route::Task { network, .. } => *network,
        }
    }
}

/// A request to connect. It is the same for every backend that is tried.
#[derive(Clone)]
struct Request<'a> {
    network: NetworkId,
    source: SocketAddr,
    port: u16,
    /// Maximum number of unread bytes in each direction. The target can set a lower limit.
    capacity_bytes: usize,
    /// The first bytes of the stream, which are sent together with the request. Usually empty.
    first: Bytes,
    /// For a target on this node.
    offer: Option<&'a Offer>,
    /// The backend that is tried first.
    chosen: Option<TaskId>,
    routed: Option<HttpVersion>,
    /// See `HttpTarget`.
    follows_http_port: bool,
}

/// What a task adds to its request to connect.
#[derive(Default)]
pub(crate) struct Opening<'a> {
    pub first: Bytes,
    pub offer: Option<&'a Offer>,
    pub chosen: Option<TaskId>,
    /// Set if the target is known to be outside the cluster: the names that have resolved to it.
    pub outside_names: Option<&'a [String]>,
    /// Whether the caller is `wasi:http`, which measures its requests itself.
    pub is_http: bool,
}

impl Request<'_> {
    fn header(&self, task: TaskId, ip: Ipv4Addr) -> StreamHeader {
        StreamHeader {
            network: self.network,
            source: self.source,
            destination: SocketAddr::new(ip.into(), self.port),
            task,
            capacity_bytes: self.capacity_bytes,
            first_bytes: self.first.len(),
            routed: self.routed,
        }
    }
}

impl Switch {
    /// Accepts a stream from another node. One end is queued at the listener of the target. The
    /// other end is returned, and the caller copies its bytes to and from the other node.
    pub fn deliver(&self, header: StreamHeader) -> Result<Connection, NetError> {
        let offered = header.capacity_bytes;
        match self.open_at_task(header, offered.max(limits::PIPE_BYTES_MIN), &[], None) {
            Err(NetError::WouldBlock) => Err(NetError::Refused),
            result => result,
        }
    }

    /// Connects a task. The connection belongs to the task. The attempt is aborted if the task is
    /// detached.
    pub(crate) async fn connect_task(
        &self,
        task: Arc<Task>,
        local: Option<SocketAddr>,
        remote: SocketAddr,
        opening: Opening<'_>,
    ) -> Result<Connection, NetError> {
        let first = opening.first.clone();
        if first.len() > limits::FIRST_BYTES_MAX {
            return Err(NetError::InvalidArgument);
        }
        let mut detached = task.detached();
        if *detached.borrow() {
            return Err(NetError::Aborted);
        }

        task.registry.traffic.count_connect();
        let remote = SocketAddr::new(remote.ip().to_canonical(), remote.port());
        let call = self.begin_call(&task, remote, &opening);
        let connected = tokio::select! {
            biased;
            connected = self.connect_address(&task, local, remote, opening) => connected,
            _ = detached.wait_for(|detached| *detached) => return Err(NetError::Aborted),
        };
        let mut connection = connected.inspect_err(|error| {
            call.failed(&task);
            task.count_if_full(*error);
        })?;

        if let Err(error) = connection.attach(&task.registry) {
            connection.reset();
            task.count_if_full(error);
            return Err(error);
        }
        call.connected(&task, &mut connection);
        connection.record_sent(&first);
        Ok(connection)
    }

    async fn connect_address(
        &self,
        task: &Arc<Task>,
        local: Option<SocketAddr>,
        remote: SocketAddr,
        opening: Opening<'_>,
    ) -> Result<Connection, NetError> {
        let Opening {
            first,
            offer,
            chosen,
            outside_names,
            ..
        } = opening;
        if !task.registry.has_room() {
            return Err(NetError::TooManySockets);
        }
        let capacity_bytes = task.registry.pipe_capacity_bytes();
        let _opening = task.registry.count_unattached();
        let source_port = match local {
            Some(local) if local.port() != 0 => local.port(),
            _ => task.ephemeral_port(),
        };

        if outside_names.is_some() || self.connects_outside(task, remote) {
            let source_ip = task.outside_source(local.map(|local| local.ip()), remote.ip())?;
            let source = SocketAddr::new(source_ip, source_port);

            // Boxed, so that connections within the cluster have smaller futures.
            if outside_names.is_none()
                && let Some(name) = task.route_name(remote.ip())
            {
                return Box::pin(self.connect_route_name(
                    task,
                    source,
                    name,
                    remote.port(),
                    &first,
                ))
                .await;
            }
            return Box::pin(self.connect_outside(task, source, remote, outside_names, &first))
                .await;
        }

        if remote.ip().is_loopback() {
            let source = SocketAddr::new(loopback_source(remote.ip(), local)?, source_port);
            let capacity_bytes = local_capacity(capacity_bytes);
            self.explain_closed_loopback(task, remote);
            return self
                .retry_while(is_full, || {
                    connect_to_listener(
                        task,
                        Entrance::Private,
                        source,
                        remote,
                        capacity_bytes,
                        &first,
                        offer,
                    )
                })
                .await;
        }

        let IpAddr::V4(ip) = remote.ip() else {
            return Err(NetError::Unreachable);
        };
        let Some(route) = self.route(&self.routes(), &task.addresses, ip) else {
            task.refusals.count(Cause::UnknownAddress, &ip.to_string());
            return Err(NetError::Unreachable);
        };
        let source_ip = source_on(&task.addresses, route.network(), local)?;

        let request = Request {
            network: route.network(),
            source: SocketAddr::new(source_ip.into(), source_port),
            port: remote.port(),
            capacity_bytes,
            first,
            offer,
            chosen,
            routed: None,
            follows_http_port: false,
        };
        let mut connection = self.connect_route(route, &request, ip).await?;
        connection.remote = remote;
        Ok(connection)
    }

    /// Finds the target of an address for a task that is attached to `networks`. The target must be
    /// on one of them.
    pub(crate) fn route(
        &self,
        table: &RouteTable,
        networks: &BTreeMap<NetworkId, Ipv4Addr>,
        ip: Ipv4Addr,
    ) -> Option<Route> {
        networks
            .keys()
            .find_map(|network| self.route_on(table, *network, ip))
    }

    fn route_on(&self, table: &RouteTable, network: NetworkId, ip: Ipv4Addr) -> Option<Route> {
        if !table.dialable(network) {
            return None;
        }
        if let Some(service) = table.service_at(network, ip) {
            return Some(Route::Service { network, service });
        }

        let (task, node) = match self.local_task_at(network, ip) {
            Some(task) => (task, self.node()),
            None => table.task_at(network, ip)?,
        };
        Some(Route::Task {
            network,
            task,
            node,
        })
    }

    async fn connect_route(
        &self,
        route: Route,
        request: &Request<'_>,
        ip: Ipv4Addr,
    ) -> Result<Connection, NetError> {
        let (task, node) = match route {
            Route::Service { service, .. } => return self.connect_service(request, service).await,
            Route::Task { task, node, .. } => (task, node),
        };

        let header = request.header(task, ip);
        let connected = if node == self.node() {
            self.retry_while(is_full, || self.open_local(header, request))
                .await
        } else {
            self.open_remote(node, header, &request.first, limits::CONNECT_TIMEOUT)
                .await
        };
        connected.inspect_err(|_| {
            self.count_unaccepted(self.routes().service_of_task(task), request.port)
        })
    }

    /// Call this after the last attempt. An earlier one may only have come before the task listened.
    fn count_unaccepted(&self, service: Option<ServiceId>, port: u16) {
        if service.is_some() {
            self.monitor()
                .count_refusal(service, Cause::NotAccepted, &port.to_string());
        }
    }

    async fn open_remote(
        &self,
        node: NodeId,
        header: StreamHeader,
        first: &Bytes,
        time_limit: Duration,
    ) -> Result<Connection, NetError> {
        let opening = self.uplink().open(node, header, first.clone());
        let mut connection = timeout(time_limit, opening)
            .await
            .map_err(|_| NetError::TimedOut)??;
        connection.local = header.source;
        connection.remote = header.destination;
        Ok(connection)
    }

    /// Opens a connection whose ends are both on this node.
    fn open_local(
        &self,
        header: StreamHeader,
        request: &Request<'_>,
    ) -> Result<Connection, NetError> {
        let capacity_bytes = local_capacity(request.capacity_bytes);
        self.open_at_task(header, capacity_bytes, &request.first, request.offer)
    }

    /// Queues a connection at a task of this node. Fails with [`NetError::WouldBlock`] if the
    /// backlog is full.
    fn open_at_task(
        &self,
        header: StreamHeader,
        capacity_bytes: usize,
        first: &[u8],
        offer: Option<&Offer>,
    ) -> Result<Connection, NetError> {
        let task = self.local_task(header.task).ok_or(NetError::Refused)?;
        if !task.has_address(header.network, header.destination.ip()) {
            return Err(NetError::Unreachable);
        }

        let route = header.routed.map(Offer::of_route);
        let offer = offer.or(route.as_ref());
        let mut connection = connect_to_listener(
            &task,
            self.entrance(&header),
            header.source,
            header.destination,
            capacity_bytes,
            first,
            offer,
        )?;

        if header.routed.is_some() {
            connection.count_among(&task.route_links);
        }
        Ok(connection)
    }

    /// Repeats an attempt within this node while it fails with a temporary error, as TCP
    /// retransmits a SYN packet. Gives up after [`limits::CONNECT_READY_WAIT`].
    async fn retry_while(
        &self,
        is_temporary: impl Fn(NetError) -> bool,
        open: impl Fn() -> Result<Connection, NetError>,
    ) -> Result<Connection, NetError> {
        let deadline = Instant::now() + limits::CONNECT_READY_WAIT;
        loop {
            // Enabled before the attempt, so that no change is missed in between.
            let changed = self.changed().notified();
            tokio::pin!(changed);
            changed.as_mut().enable();

            let error = match open() {
                Err(error) if is_temporary(error) => error,
                result => return result,
            };

            if timeout_at(deadline, changed).await.is_err() {
                return Err(if is_full(error) {
                    NetError::TimedOut
                } else {
                    error
                });
            }
        }
    }
}

/// Whether an attempt failed because the backlog of the listener is full.
fn is_full(error: NetError) -> bool {
    error == NetError::WouldBlock
}

fn local_capacity(capacity_bytes: usize) -> usize {
    capacity_bytes.min(limits::PIPE_BYTES_DEFAULT)
}

/// Creates a connection that already contains the first bytes, and queues its far end at the
/// listener of the task.
fn connect_to_listener(
    task: &Task,
    entrance: Entrance,
    source: SocketAddr,
    destination: SocketAddr,
    capacity_bytes: usize,
    first: &[u8],
    offer: Option<&Offer>,
) -> Result<Connection, NetError> {
    let mut listener = destination;
    if task.default_port.get() == Some(&destination.port()) {
        listener.set_port(task.only_port().unwrap_or(destination.port()));
    }

    let sleep = task.sleep.get().filter(|_| entrance != Entrance::Private);
    let (hold, parked) = sleep.map(|sleep| sleep.visit(listener)).unzip();
    let backlog = parked.flatten().or_else(|| task.ports.listener(listener));
    let backlog = backlog.ok_or(NetError::Refused)?;
    let capacity_bytes = capacity_bytes.min(task.registry.pipe_capacity_bytes());

    // The task pays for the connection, because it can keep it after the client has left.
    let (mut near, mut far) = task
        .registry
        .allowance
        .account
        .charge(|| Connection::pair_with_capacity(source, destination, capacity_bytes));
    far.attach(&task.registry).map_err(|error| {
        task.count_if_full(error);
        NetError::Refused
    })?;
    if let Some(hold) = hold {
        far.keep_awake(hold);
    }

    near.writer.push_copy(first)?;
    backlog.push(far, offer, task, entrance)?;
    Ok(near)
}

/// Returns the source address of a connection within a task. It fails if the socket is bound to an
/// address of a network.
fn loopback_source(remote: IpAddr, local: Option<SocketAddr>) -> Result<IpAddr, NetError> {
    match local.map(|local| local.ip()) {
        Some(ip) if ip.is_loopback() => Ok(ip),
        Some(ip) if !ip.is_unspecified() => Err(NetError::Unreachable),
        _ if remote.is_ipv4() => Ok(Ipv4Addr::LOCALHOST.into()),
        _ => Ok(Ipv6Addr::LOCALHOST.into()),
    }
}

/// Returns the task's own address on a network. It fails if the socket is bound to another address.
pub(crate) fn source_on(
    addresses: &BTreeMap<NetworkId, Ipv4Addr>,
    network: NetworkId,
    local: Option<SocketAddr>,
) -> Result<Ipv4Addr, NetError> {
    let own = *addresses.get(&network).ok_or(NetError::Unreachable)?;
    match local.map(|local| local.ip()) {
        Some(ip) if !ip.is_unspecified() && ip != IpAddr::V4(own) => Err(NetError::Unreachable),
        _ => Ok(own),
    }
}
