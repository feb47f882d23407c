//! Outgoing connections: one for each purpose and peer. They are opened when they are first needed, and
//! opened again with a growing delay after failures.
//!
//! The view of this node contains the addresses of the other nodes (`set_endpoints`). The addresses
//! of nodes that are not in the view come from other sources (`learn`): from joining the cluster,
//! from a manager's copy of the state, and from peers that have connected to this node. `moved`
//! reaches nodes whose address has changed. `router` handles incoming streams.
mod dial;
mod moved;
mod stream_count;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_base::backoff::Backoff;
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, timeout};

use crate::hello::Local;
use crate::limits::{
    DATAGRAMS_WAITING_MAX, OPEN_TIMEOUT, RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX, TASK_LINKS_MAX,
};
use crate::{BoxStream, Link, LinkError, LinkKind, LinkPurpose, Peer, StreamKind, Transport};
pub use moved::first_to_connect;
use stream_count::{StreamCount, StreamPermit};

/// The outgoing connections of this node. Cheap to clone.
#[derive(Clone)]
pub struct Peers {
    shared: Arc<Shared>,
}

/// Why a stream to a peer could not be opened.
#[derive(Clone, Debug, thiserror::Error)]
pub enum PeerError {
    #[error("the address of node {0} is unknown")]
    UnknownNode(NodeId),
    #[error(transparent)]
    Link(#[from] LinkError),
    #[error("cannot open a stream within {} ms", .0.as_millis())]
    Timeout(Duration),
    #[error("too many connections are open to node {0}")]
    Full(NodeId),
}

struct Shared {
    local: Local,
    transport: Arc<dyn Transport>,
    table: Mutex<PeerTable>,
}

/// The known nodes, and the connections to them.
#[derive(Default)]
struct PeerTable {
    /// The nodes in the view of this node.
    members: BTreeMap<NodeId, (SocketAddr, Role)>,
    /// Addresses from other sources, for nodes that are not in `members`.
    learned: BTreeMap<NodeId, (SocketAddr, Role)>,
    /// The addresses that nodes have named instead of their known ones.
    alternatives: BTreeMap<NodeId, SocketAddr>,
    connections: BTreeMap<(Target, LinkPurpose), Arc<Connection>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Target {
    Node(NodeId),
    Address(SocketAddr),
}

/// A connection of one kind to one peer, or the attempt to open it.
#[derive(Default)]
struct Connection {
    /// Held while the connection is being opened, so that only one caller opens it.
    dialling: Arc<tokio::sync::Mutex<()>>,
    state: Mutex<ConnectionState>,
    /// Counts only the connections of tasks and clients.
    streams: StreamCount,
}

/// An open link and the peer at its other end.
type Linked = (Arc<dyn Link>, Peer);

struct ConnectionState {
    link: Option<Linked>,
    /// The last error, and the time until which callers get it instead of a new attempt.
    failure: Option<(LinkError, Instant)>,
    backoff: Backoff,
    datagrams: VecDeque<Bytes>,
    /// Whether a task is opening the link for `datagrams`.
    connecting: bool,
}

impl Peers {
    pub fn new(local: Local, transport: Arc<dyn Transport>) -> Peers {
        Peers {
            shared: Arc::new(Shared {
                local,
                transport,
                table: Mutex::default(),
            }),
        }
    }

    pub fn local(&self) -> &Local {
        &self.shared.local
    }

    /// See [`Transport::is_closed`].
    pub async fn is_closed(&self, node: NodeId) -> bool {
        match self.endpoint(node) {
            Some((address, _)) => self.shared.transport.is_closed(address).await,
            None => false,
        }
    }

    /// See [`Transport::problems`].
    pub fn problems(&self) -> Vec<String> {
        self.shared.transport.problems()
    }

    /// Opens a stream of `kind` to `node`. Waits at most [`OPEN_TIMEOUT`].
    pub async fn open(&self, node: NodeId, kind: StreamKind) -> Result<BoxStream, PeerError> {
        let (address, role) = self.endpoint(node).ok_or(PeerError::UnknownNode(node))?;
        let (connection, permit) = self.choose(node, kind)?;
        let (stream, _) = self
            .open_on(&connection, address, Some(node), role, kind)
            .await?;

        Ok(match permit {
            Some(permit) => permit.attach(stream),
            None => stream,
        })
    }

    /// Chooses the link for a new stream. Connections of tasks use the first one that has room.
    fn choose(
        &self,
        node: NodeId,
        kind: StreamKind,
    ) -> Result<(Arc<Connection>, Option<StreamPermit>), PeerError> {
        if !matches!(kind, StreamKind::Overlay | StreamKind::Https) {
            return Ok((self.connection(Target::Node(node), kind.link()), None));
        }

        for number in 0..TASK_LINKS_MAX {
            let connection = self.connection(Target::Node(node), LinkPurpose::Connections(number));
            if let Some(permit) = connection.streams.add() {
                return Ok((connection, Some(permit)));
            }
        }
        Err(PeerError::Full(node))
    }

    /// Opens a stream to the manager at `address`. Its node id can be unknown.
    pub async fn open_at(
        &self,
        address: SocketAddr,
        kind: StreamKind,
    ) -> Result<(BoxStream, Peer), PeerError> {
        let connection = self.connection(Target::Address(address), kind.link());
        let (stream, peer) = self
            .open_on(&connection, address, None, Role::Manager, kind)
            .await?;
        self.heard_from(peer);
        Ok((stream, peer))
    }

    /// Sends a datagram without waiting. It is dropped if it cannot be sent soon.
    pub fn send_datagram(&self, node: NodeId, payload: Bytes) {
        let Some((address, role)) = self.endpoint(node) else {
            return;
        };

        let connection = self.connection(Target::Node(node), LinkPurpose::DATAGRAMS);
        let mut state = connection.state.lock();
        if let Some((link, _)) = state.live_link() {
            return link.send_datagram(payload);
        }

        if state.datagrams.len() < DATAGRAMS_WAITING_MAX {
            state.datagrams.push_back(payload);
        }
        if !std::mem::replace(&mut state.connecting, true) {
            drop(state);
            let peers = self.clone();
            tokio::spawn(async move {
                peers
                    .connect_for_datagrams(&connection, address, node, role)
                    .await
            });
        }
    }

    /// Returns the current maximum size of a datagram to `node`, or `None` if there is no
    /// connection.
    pub fn datagram_bytes_max(&self, node: NodeId) -> Option<usize> {
        let connection = self.connection(Target::Node(node), LinkPurpose::DATAGRAMS);
        let mut state = connection.state.lock();
        state.live_link()?.0.datagram_bytes_max()
    }

    /// Replaces the members with the nodes in a new view.
    pub fn set_endpoints(&self, endpoints: impl Iterator<Item = (NodeId, SocketAddr, Role)>) {
        let members: BTreeMap<_, _> = endpoints
            .map(|(node, address, role)| (node, (address, role)))
            .collect();

        let mut table = self.shared.table.lock();
        let mut moved: Vec<NodeId> = Vec::new();
        for (node, (address, _)) in &table.members {
            let current = members.get(node).map(|(address, _)| address);
            if current != Some(address) {
                moved.push(*node);
            }
        }
        table
            .connections
            .retain(|(target, _), _| !matches!(target, Target::Node(node) if moved.contains(node)));
        table.alternatives.retain(|node, _| !moved.contains(node));
        table.members = members;
    }

    /// Uses a new connection for every new stream, so that peers see the current certificate. Open
    /// streams continue.
    pub fn redial(&self) {
        self.shared.table.lock().connections.clear();
    }

    /// Uses new connections for new streams to one manager. Its process may have been replaced, and
    /// the old connection only ends after a while.
    pub fn redial_manager(&self, node: Option<NodeId>, address: SocketAddr) {
        let is_same = |target: &Target| match target {
            Target::Node(other) => Some(*other) == node,
            Target::Address(other) => *other == address,
        };
        let mut table = self.shared.table.lock();
        table.connections.retain(|(target, _), _| !is_same(target));
    }

    /// Adds the address of a node from another source than the view. The view takes precedence.
    pub fn learn(&self, node: NodeId, address: SocketAddr, role: Role) {
        let mut table = self.shared.table.lock();
        table.learned.insert(node, (address, role));
    }

    /// Returns the address and role of `node`, if this node knows them.
    pub fn endpoint(&self, node: NodeId) -> Option<(SocketAddr, Role)> {
        let table = self.shared.table.lock();
        table
            .members
            .get(&node)
            .or_else(|| table.learned.get(&node))
            .copied()
    }

    /// Returns the known managers, except this node.
    pub fn managers(&self) -> Vec<(NodeId, SocketAddr)> {
        let table = self.shared.table.lock();
        let mut known = table.learned.clone();
        known.extend(table.members.iter());

        let local = self.shared.local.node();
        let mut managers = Vec::new();
        for (node, (address, role)) in known {
            if role == Role::Manager && node != local {
                managers.push((node, address));
            }
        }
        managers
    }

    fn connection(&self, target: Target, purpose: LinkPurpose) -> Arc<Connection> {
        self.shared
            .table
            .lock()
            .connections
            .entry((target, purpose))
            .or_default()
            .clone()
    }

    async fn open_on(
        &self,
        connection: &Arc<Connection>,
        address: SocketAddr,
        node: Option<NodeId>,
        role: Role,
        kind: StreamKind,
    ) -> Result<(BoxStream, Peer), PeerError> {
        let opening = async {
            let (link, peer) = self
                .link(connection, address, node, role, kind.link().kind())
                .await?;
            if let Ok(stream) = open_kind(&*link, kind).await {
                return Ok((stream, peer));
            }

            // The link was dead. A new one shows whether the peer can be reached.
            connection.forget(&link);
            let (link, _) = self
                .link(connection, address, node, role, kind.link().kind())
                .await?;
            let stream = open_kind(&*link, kind).await?;
            Ok((stream, peer))
        };

        timeout(OPEN_TIMEOUT, opening)
            .await
            .unwrap_or(Err(PeerError::Timeout(OPEN_TIMEOUT)))
    }

    /// Opens the link, and sends the datagrams that have waited for it. Drops them if that fails.
    async fn connect_for_datagrams(
        &self,
        connection: &Arc<Connection>,
        address: SocketAddr,
        node: NodeId,
        role: Role,
    ) {
        let link = self
            .link(connection, address, Some(node), role, LinkKind::Data)
            .await;
        let waiting = {
            let mut state = connection.state.lock();
            state.connecting = false;
            std::mem::take(&mut state.datagrams)
        };

        if let Ok((link, _)) = link {
            for payload in waiting {
                link.send_datagram(payload);
            }
        }
    }
}

impl Connection {
    /// Returns the link if it is open. Returns the last error while it is too early to try again.
    fn ready(&self) -> Result<Option<Linked>, LinkError> {
        let mut state = self.state.lock();
        if let Some(link) = state.live_link() {
            return Ok(Some(link));
        }
        match &state.failure {
            Some((error, until)) if Instant::now() < *until => Err(error.clone()),
            _ => Ok(None),
        }
    }

    /// Stores the result of an attempt to open the link, and returns it.
    fn settle(&self, dialled: Result<Linked, LinkError>) -> Result<Linked, LinkError> {
        let mut state = self.state.lock();
        match &dialled {
            Ok(link) => {
                state.link = Some(link.clone());
                state.failure = None;
                state.backoff.reset();
            }
            Err(error) => {
                let retry_at = Instant::now() + state.backoff.next_delay();
                state.failure = Some((error.clone(), retry_at));
            }
        }
        dialled
    }

    /// Removes a link, unless it was already replaced.
    fn forget(&self, dead: &Arc<dyn Link>) {
        let mut state = self.state.lock();
        if let Some((link, _)) = &state.link
            && Arc::ptr_eq(link, dead)
        {
            state.link = None;
        }
    }
}

impl Default for ConnectionState {
    fn default() -> ConnectionState {
        ConnectionState {
            link: None,
            failure: None,
            backoff: Backoff::new(RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX),
            datagrams: VecDeque::new(),
            connecting: false,
        }
    }
}

impl ConnectionState {
    /// Returns the link if it is open.
    fn live_link(&mut self) -> Option<Linked> {
        if self.link.as_ref().is_some_and(|(link, _)| link.is_closed()) {
            self.link = None;
        }
        self.link.clone()
    }
}

/// Opens a stream and writes its first byte, which is its kind.
async fn open_kind(link: &dyn Link, kind: StreamKind) -> Result<BoxStream, LinkError> {
    let mut stream = link.open().await?;
    stream
        .write_all(&[kind as u8])
        .await
        .map_err(|error| LinkError::Lost(error.to_string()))?;
    Ok(stream)
}
