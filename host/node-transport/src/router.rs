//! Accepts connections from other nodes. It checks the certificate and the first frame, and passes
//! each stream to its service if the peer's role permits it.
//!
//! Each stream has its own task, so invalid data or a panic ends only that stream. Nodes without a
//! certificate can only reach the join service. The services can change at runtime: a node that was
//! promoted offers more of them.
mod member_links;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_base::client_limit::ClientLimit;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;
use tracing::field::{Empty, display};
use tracing::{Instrument, Span, debug, debug_span, warn};

use crate::hello::{self, Refusal};
use crate::limits::{
    HANDSHAKE_TIMEOUT, HELLO_TIMEOUT, JOIN_CONNECTIONS_MAX, JOIN_REQUEST_TIMEOUT, REFUSAL_LINGER,
    STREAM_KIND_TIMEOUT,
};
use crate::peers::Peers;
use crate::users::UserService;
use crate::{
    BoxStream, Certified, CloseCode, Incoming, Link, LinkError, Peer, StreamKind, Transport,
};
pub use member_links::MemberLinks;

const TOO_MANY_JOINS: &str = "too many nodes are joining: try again";

/// Serves the streams of one kind.
#[async_trait]
pub trait StreamService: Send + Sync + 'static {
    async fn serve(&self, peer: Peer, stream: BoxStream);
}

/// Receives the datagrams of all peers. Must not block.
pub trait DatagramService: Send + Sync + 'static {
    fn datagram(&self, peer: &Peer, payload: Bytes);
}

/// Serves joining nodes, which have no certificate yet.
#[async_trait]
pub trait JoinService: Send + Sync + 'static {
    async fn serve(&self, remote: SocketAddr, stream: BoxStream);
}

/// Knows the current members and their roles. The roles in certificates can be outdated.
pub trait Members: Send + Sync + 'static {
    /// Returns the current role of the node, or `None` if it was removed from the cluster.
    fn role(&self, certified: Certified) -> Option<Role>;
    /// Whether the node is in the membership of the log. A node that is being demoted still votes
    /// until it is removed from the membership, so managers must accept its Raft messages.
    fn is_raft_member(&self, node: NodeId) -> bool;
}

/// The peers that may open streams of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Allow {
    Managers,
    /// Managers, and nodes in the membership of the log.
    RaftMembers,
    Members,
}

/// Accepts the connections of this node.
pub struct Router {
    peers: Peers,
    services: ServicesHandle,
    member_links: MemberLinks,
    /// The connections of nodes without a certificate.
    join_connections: ClientLimit,
}

/// Replaces the services of a router. Cheap to clone.
#[derive(Clone)]
pub struct ServicesHandle(Arc<ArcSwap<Services>>);

/// The services of a node.
#[derive(Clone, Default)]
pub struct Services {
    streams: BTreeMap<StreamKind, (Allow, Arc<dyn StreamService>)>,
    datagrams: Option<Arc<dyn DatagramService>>,
    join: Option<Arc<dyn JoinService>>,
    users: Option<Arc<dyn UserService>>,
    members: Option<Arc<dyn Members>>,
}

impl ServicesHandle {
    /// Applies to all new streams, also on open connections.
    pub fn replace(&self, services: Services) {
        self.0.store(Arc::new(services));
    }
}

impl Services {
    pub fn stream(
        mut self,
        kind: StreamKind,
        allow: Allow,
        service: Arc<dyn StreamService>,
    ) -> Services {
        self.streams.insert(kind, (allow, service));
        self
    }

    pub fn datagrams(mut self, service: Arc<dyn DatagramService>) -> Services {
        self.datagrams = Some(service);
        self
    }

    pub fn joining_nodes(mut self, service: Arc<dyn JoinService>) -> Services {
        self.join = Some(service);
        self
    }

    pub fn users(mut self, service: Arc<dyn UserService>) -> Services {
        self.users = Some(service);
        self
    }

    /// Sets the list that determines the current role of each peer. Without it, the role in the
    /// certificate counts.
    pub fn members(mut self, members: Arc<dyn Members>) -> Services {
        self.members = Some(members);
        self
    }

    fn permits(&self, allow: Allow, peer: &Peer) -> bool {
        let is_raft_member = || {
            let members = self.members.as_ref();
            members.is_some_and(|members| members.is_raft_member(peer.node))
        };
        match allow {
            Allow::Members => true,
            Allow::Managers => peer.role == Role::Manager,
            Allow::RaftMembers => peer.role == Role::Manager || is_raft_member(),
        }
    }

    /// Returns the peer with its current role, or a refusal if it was removed from the cluster.
    fn still_member(&self, peer: Peer, certified: Certified) -> Result<Peer, Refusal> {
        let role = match &self.members {
            Some(members) => members.role(certified),
            None => Some(certified.role),
        };
        match role {
            Some(role) => Ok(Peer { role, ..peer }),
            None => Err(member_links::removed(peer.node)),
        }
    }
}

impl Router {
    pub fn new(peers: &Peers, services: Services) -> Router {
        Router {
            peers: peers.clone(),
            services: ServicesHandle(Arc::new(ArcSwap::from_pointee(services))),
            member_links: MemberLinks::default(),
            join_connections: ClientLimit::new(JOIN_CONNECTIONS_MAX),
        }
    }

    /// Returns a handle that replaces the services at runtime.
    pub fn services(&self) -> ServicesHandle {
        self.services.clone()
    }

    pub fn member_links(&self) -> MemberLinks {
        self.member_links.clone()
    }

    fn current_services(&self) -> Arc<Services> {
        self.services.0.load_full()
    }

    /// Accepts until the transport is closed.
    pub async fn run(self, transport: Arc<dyn Transport>) {
        let router = Arc::new(self);
        while let Some(incoming) = transport.accept().await {
            let router = router.clone();
            let serving = async move {
                if let Err(error) = router.serve_connection(incoming).await {
                    debug!(%error, "connection ended");
                }
            };
            tokio::spawn(serving.instrument(debug_span!("link", remote = Empty, node = Empty)));
        }
    }

    async fn serve_connection(
        self: &Arc<Self>,
        incoming: Box<dyn Incoming>,
    ) -> Result<(), LinkError> {
        // The end of a stalled handshake shows a joining node that the MTU is too small.
        let limit = HELLO_TIMEOUT.max(self.peers.handshake_delay_max());
        let handshake = timeout(limit, incoming.handshake()).await;
        let link =
            handshake.map_err(|_| LinkError::Lost("the handshake took too long".into()))??;
        let link: Arc<dyn Link> = Arc::from(link);
        Span::current().record("remote", display(link.remote_address()));

        if let Some(client) = link.user() {
            let service = self.current_services().users.clone();
            if let Some(service) = service {
                service.serve(link, client).await;
            }
            return Ok(());
        }

        match link.certified() {
            Some(certified) => self.serve_member(link, certified).await,
            None => self.serve_joining_node(&*link).await,
        }
    }

    /// Serves one request of a node without a certificate. Anyone can open such a connection.
    /// Therefore it gets one stream and a deadline, and the number of such connections is limited.
    async fn serve_joining_node(&self, link: &dyn Link) -> Result<(), LinkError> {
        let Some(service) = self.current_services().join.clone() else {
            link.close(
                CloseCode::CertificateRequired,
                "only managers can add nodes to the cluster",
            );
            return Ok(());
        };

        let remote = link.remote_address();
        let Some(permit) = self.join_connections.admit(remote.ip()) else {
            link.close(CloseCode::Shutdown, TOO_MANY_JOINS);
            return Ok(());
        };

        let serving = async {
            let Ok(Ok(stream)) = timeout(JOIN_REQUEST_TIMEOUT, link.accept()).await else {
                return "the node sent no request to join";
            };
            permit.establish();
            service.serve(remote, stream).await;

            // The joining node closes the connection once it has read the answer.
            let _ = timeout(JOIN_REQUEST_TIMEOUT, link.accept()).await;
            "the request to join was answered"
        };

        let reason = tokio::select! {
            reason = serving => reason,
            () = permit.revoked() => TOO_MANY_JOINS,
        };
        link.close(CloseCode::Shutdown, reason);
        Ok(())
    }

    async fn serve_member(
        self: &Arc<Self>,
        link: Arc<dyn Link>,
        certified: Certified,
    ) -> Result<(), LinkError> {
        Span::current().record("node", display(certified.node));
        self.member_links.add(&link);
        let receiving = hello::receive(&*link, self.peers.local(), certified, |peer| {
            self.current_services().still_member(peer, certified)
        });
        let received = timeout(HANDSHAKE_TIMEOUT, receiving)
            .await
            .unwrap_or_else(|_| Err(LinkError::Lost("the first frame took too long".into())));
        let (peer, link_kind) = match received {
            Ok(received) => received,
            Err(error) => {
                warn!(node = %certified.node, remote = %link.remote_address(), %error, "refused a connection");
                return linger(&*link, error).await;
            }
        };

        debug!(node = %peer.node, ?link_kind, "connected");
        self.peers.heard_from(peer);

        if certified.expired {
            return self.accept_streams(&*link, peer, certified).await;
        }

        tokio::try_join!(
            self.accept_streams(&*link, peer, certified),
            self.accept_datagrams(&*link, peer)
        )
        .map(|_| ())
    }

    async fn accept_streams(
        self: &Arc<Self>,
        link: &dyn Link,
        peer: Peer,
        certified: Certified,
    ) -> Result<(), LinkError> {
        let span = Span::current();
        loop {
            let stream = link.accept().await?;
            let router = self.clone();
            let serving = async move { router.serve_stream(peer, certified, stream).await };
            tokio::spawn(serving.instrument(span.clone()));
        }
    }

    /// Reads the kind of a stream, and passes it to the service if the peer may use it.
    async fn serve_stream(&self, peer: Peer, certified: Certified, mut stream: BoxStream) {
        let byte = timeout(STREAM_KIND_TIMEOUT, stream.read_u8()).await;
        let Some(kind) = byte
            .ok()
            .and_then(Result::ok)
            .and_then(StreamKind::from_byte)
        else {
            debug!(node = %peer.node, "stream of an unknown kind");
            return stream.reset();
        };

        if certified.expired && kind != StreamKind::Join {
            debug!(node = %peer.node, ?kind, "refused a stream of a node with an expired certificate");
            return stream.reset();
        }

        // The members are checked for each stream, so that a demotion takes effect immediately.
        let services = self.current_services();
        let Ok(peer) = services.still_member(peer, certified) else {
            return stream.reset();
        };
        let served = services.streams.get(&kind).map(|(allow, service)| {
            let permitted = services.permits(*allow, &peer);
            (permitted, service.clone())
        });

        // A long stream must not keep replaced services in memory.
        drop(services);

        match served {
            Some((true, service)) => service.serve(peer, stream).await,
            Some((false, _)) => {
                warn!(node = %peer.node, role = %peer.role, ?kind, "refused a stream that this role may not open");
                stream.reset();
            }
            None => {
                debug!(node = %peer.node, ?kind, "this node does not serve streams of this kind");
                stream.reset();
            }
        }
    }

    async fn accept_datagrams(&self, link: &dyn Link, peer: Peer) -> Result<(), LinkError> {
        let Some(service) = self.current_services().datagrams.clone() else {
            return Ok(());
        };
        loop {
            service.datagram(&peer, link.receive_datagram().await?);
        }
    }
}

/// Gives a refused peer time to read the reason, and closes the link.
async fn linger(link: &dyn Link, error: LinkError) -> Result<(), LinkError> {
    if let LinkError::Refused { code, reason } = &error {
        let _ = timeout(REFUSAL_LINGER, link.accept()).await;
        link.close(*code, reason);
    }
    Err(error)
}
