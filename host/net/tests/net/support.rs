//! A small cluster for tests: switches that are connected in memory. Networks, services and tasks
//! are identified by numbers.
use std::collections::{BTreeMap, HashMap};
use std::future::poll_fn;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::id::{Index, NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::{EndpointMode, PublishedPort};
use minicloud_core::state::Slot;
use minicloud_core::view::{Backend, NetworkRoute, Routes, ServiceRoute};
use minicloud_net::{
    Connection, DatagramHeader, NetError, OpenFuture, PipeReader, PipeWriter, StreamHeader, Switch,
    TaskNet, Uplink,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

pub(crate) const INGRESS: NetworkId = NetworkId(1);
pub(crate) const EGRESS: NetworkId = NetworkId(2);
pub(crate) const BLUE: NetworkId = NetworkId(10);
pub(crate) const GREEN: NetworkId = NetworkId(20);
pub(crate) const LOCAL_NODE: NodeId = NodeId(1);
pub(crate) const REMOTE_NODE: NodeId = NodeId(2);

/// A test that waits longer than this has failed.
const WAIT_MAX: Duration = Duration::from_secs(20);

/// The address of a task or virtual IP on a network: `10.<network>.<host / 256>.<host % 256>`.
pub(crate) fn ip(network: NetworkId, host: u64) -> Ipv4Addr {
    Ipv4Addr::new(10, network.0 as u8, (host >> 8) as u8, host as u8)
}

pub(crate) fn at(network: NetworkId, host: u64, port: u16) -> SocketAddr {
    SocketAddr::new(ip(network, host).into(), port)
}

pub(crate) fn any(port: u16) -> SocketAddr {
    SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), port)
}

pub(crate) fn loopback(port: u16) -> SocketAddr {
    SocketAddr::new(Ipv4Addr::LOCALHOST.into(), port)
}

/// The virtual IP of a service. Its host number is 200 plus the id of the service.
pub(crate) fn vip(network: NetworkId, service: u64, port: u16) -> SocketAddr {
    at(network, 200 + service, port)
}

pub(crate) fn addresses(networks: &[NetworkId], host: u64) -> BTreeMap<NetworkId, Ipv4Addr> {
    networks
        .iter()
        .map(|network| (*network, ip(*network, host)))
        .collect()
}

/// Builds routes with the networks `ingress`, `egress`, `blue` and `green`, and any services.
pub(crate) struct RoutesBuilder(Routes);

pub(crate) fn routes() -> RoutesBuilder {
    let network = |id: NetworkId, name: &str| {
        let route = NetworkRoute {
            id,
            name: name.into(),
            subnet: format!("10.{}.0.0/16", id.0).parse().unwrap(),
            internal: false,
            attachable: true,
            ingress: id == INGRESS,
            egress: id == EGRESS,
        };
        (id, Arc::new(route))
    };
    let networks = [
        network(INGRESS, "ingress"),
        network(EGRESS, "egress"),
        network(BLUE, "blue"),
        network(GREEN, "green"),
    ];

    RoutesBuilder(Routes {
        index: Index(1),
        networks: networks.into_iter().collect(),
        ..Routes::default()
    })
}

impl RoutesBuilder {
    /// Adds a service on `networks`. Each task is given by its id, which is also its host number,
    /// and its node.
    pub(crate) fn service(
        mut self,
        id: u64,
        name: &str,
        networks: &[NetworkId],
        tasks: &[(u64, NodeId)],
    ) -> Self {
        let mut backends = Vec::new();
        for (index, (task, node)) in tasks.iter().enumerate() {
            backends.push(Backend {
                task: TaskId(*task),
                slot: Slot::Replica(index as u32 + 1),
                node: *node,
                addresses: addresses(networks, *task),
                old_http_port: None,
            });
        }

        let service = ServiceRoute {
            id: ServiceId(id),
            name: name.into(),
            endpoint_mode: EndpointMode::Vip,
            vips: addresses(networks, 200 + id),
            aliases: networks
                .iter()
                .map(|network| (*network, vec![format!("{name}-alias")]))
                .collect(),
            ports: Vec::new(),
            backends,
            expects_tasks: true,
            http_routes: Vec::new(),
        };
        self.0.services.insert(ServiceId(id), Arc::new(service));
        self
    }

    pub(crate) fn change(mut self, id: u64, change: impl FnOnce(&mut ServiceRoute)) -> Self {
        let mut service = (*self.0.services[&ServiceId(id)]).clone();
        change(&mut service);
        self.0.services.insert(ServiceId(id), Arc::new(service));
        self
    }

    pub(crate) fn published(self, id: u64, target: u16) -> Self {
        let port = PublishedPort {
            published: 8000,
            target,
            protocol: Default::default(),
            mode: Default::default(),
            address: None,
        };
        self.change(id, |service| service.ports.push(port))
    }

    pub(crate) fn build(self) -> Routes {
        self.0
    }
}

pub(crate) fn attach(switch: &Switch, task: u64, networks: &[NetworkId]) -> TaskNet {
    switch.attach(TaskId(task), None, addresses(networks, task))
}

/// Attaches tasks 1 and 2 to the network `blue` of one node.
pub(crate) fn two_tasks() -> (Switch, TaskNet, TaskNet) {
    let switch = Switch::new(LOCAL_NODE, Arc::new(minicloud_net::NoUplink));
    switch.set_routes(routes().build());
    let first = attach(&switch, 1, &[BLUE]);
    let second = attach(&switch, 2, &[BLUE]);
    (switch, first, second)
}

/// Connects two tasks and returns the end of the client, then the end of the server.
pub(crate) async fn connected(client: &TaskNet, server: &TaskNet) -> (Connection, Connection) {
    let listener = server.listen(any(0), 8).unwrap();

    let to = at(BLUE, server.task().0, listener.local_address().port());
    let near = client.connect(None, to).await.unwrap();
    (near, listener.accept().await.unwrap())
}

/// Starts a server that writes its task id to each connection, for [`served_by`].
pub(crate) fn serve_id(net: &TaskNet, port: u16) {
    let listener = net.listen(any(port), 128).unwrap();
    let id = net.task().0;

    tokio::spawn(async move {
        while let Ok(mut connection) = listener.accept().await {
            tokio::spawn(async move {
                let _ = connection.write_u64(id).await;
                // Keep the connection open until the client closes it.
                let _ = connection.read_u8().await;
            });
        }
    });
}

/// Reads the id of the task that accepted the connection.
pub(crate) async fn served_by(connection: &mut Connection) -> u64 {
    connection.read_u64().await.unwrap()
}

pub(crate) async fn read_all(reader: &mut PipeReader) -> Result<Vec<u8>, NetError> {
    let mut all = Vec::new();
    loop {
        let read = poll_fn(|cx| reader.poll_read_bytes(cx, 1 << 20));
        let bytes = timeout(WAIT_MAX, read)
            .await
            .expect("a waiting read is woken")?;
        if bytes.is_empty() {
            return Ok(all);
        }
        all.extend_from_slice(&bytes);
    }
}

pub(crate) async fn write_all(writer: &mut PipeWriter, mut bytes: &[u8]) -> Result<(), NetError> {
    while !bytes.is_empty() {
        let write = poll_fn(|cx| writer.poll_write(cx, bytes));
        let count = timeout(WAIT_MAX, write)
            .await
            .expect("a waiting write is woken")?;
        bytes = &bytes[count..];
    }
    Ok(())
}

/// Polls once. Returns `None` instead of waiting.
pub(crate) fn poll_now<T>(mut poll: impl FnMut(&mut Context<'_>) -> Poll<T>) -> Option<T> {
    match poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}

/// Lets all other async tasks run until they wait. The runtime must have a single thread.
pub(crate) async fn settle() {
    for _ in 0..50 {
        tokio::task::yield_now().await;
    }
}

/// The state of an [`Overlay`].
#[derive(Default)]
pub(crate) struct OverlayState {
    switches: Mutex<HashMap<NodeId, Switch>>,
    /// How many streams were opened to each node.
    pub opened: Mutex<HashMap<NodeId, usize>>,
    /// Nodes that never answer.
    pub silent: Mutex<Vec<NodeId>>,
}

/// An overlay that connects switches in memory, as one node sees it.
#[derive(Clone, Default)]
pub(crate) struct Overlay(pub Arc<OverlayState>, NodeId);

impl Overlay {
    pub(crate) fn switch(&self, node: NodeId) -> Switch {
        let switch = Switch::new(node, Arc::new(Overlay(self.0.clone(), node)));
        self.0.switches.lock().unwrap().insert(node, switch.clone());
        switch
    }

    fn to(&self, node: NodeId) -> Result<Switch, NetError> {
        self.0
            .switches
            .lock()
            .unwrap()
            .get(&node)
            .cloned()
            .ok_or(NetError::Unreachable)
    }
}

impl Uplink for Overlay {
    fn open(&self, node: NodeId, header: StreamHeader, first: Bytes) -> OpenFuture {
        let overlay = self.clone();
        Box::pin(async move {
            *overlay.0.opened.lock().unwrap().entry(node).or_default() += 1;
            if overlay.0.silent.lock().unwrap().contains(&node) {
                std::future::pending::<()>().await;
            }
            tokio::task::yield_now().await;
            let far = overlay.to(node)?.deliver(header)?;

            let (near, other_end) = Connection::pair(header.source, header.destination);
            let (near_reader, near_writer) = other_end.into_split();
            let (far_reader, mut far_writer) = far.into_split();
            far_writer.push(first)?;

            tokio::spawn(copy(near_reader, far_writer));
            tokio::spawn(copy(far_reader, near_writer));
            Ok(near)
        })
    }

    fn send(&self, node: NodeId, header: DatagramHeader, payload: Bytes) {
        if let Ok(switch) = self.to(node) {
            switch.deliver_datagram(self.1, header, payload);
        }
    }
}

/// Copies one direction of a stream between nodes, including its end, resets and back-pressure.
async fn copy(mut reader: PipeReader, mut writer: PipeWriter) {
    loop {
        let Ok(room) = poll_fn(|cx| writer.poll_writable(cx)).await else {
            return;
        };

        let read = poll_fn(|cx| match writer.poll_closed(cx) {
            Poll::Ready(()) => Poll::Ready(None),
            Poll::Pending => reader.poll_read_bytes(cx, room).map(Some),
        });
        match read.await {
            None => return,
            Some(Ok(bytes)) if bytes.is_empty() => return writer.close(),
            Some(Ok(bytes)) => {
                if writer.push(bytes).is_err() {
                    return;
                }
            }
            Some(Err(_)) => return writer.reset(),
        }
    }
}
