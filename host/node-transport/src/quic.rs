//! The real transport: QUIC with mutual TLS 1.3. One UDP socket carries all traffic between nodes.
//!
//! There are three application protocols. `node` requires a certificate of the cluster. `join`
//! requires none, but only reaches the join service. `user` only reaches the service for users. TLS
//! cannot require a certificate for only one of them. Therefore it is optional in the TLS handshake,
//! and this file checks it afterwards.
mod config;
mod congestion;
mod draining_driver;
mod expired_certificate;
mod explain_clock;
mod join;
mod link;
mod path;
mod pinned;
mod problems;
mod stream;
mod yielding_runtime;

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use minicloud_node_base::client_limit::{ClientLimit, Permit};
use minicloud_node_base::env::Clock;
use quinn::crypto::rustls::HandshakeData;
use quinn::{Connecting, Connection, Endpoint, EndpointConfig, VarInt};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::time::timeout;

use crate::identity::{Identity, Untimely, node_name, role_name};
use crate::limits::{
    HANDSHAKE_SLOW, HANDSHAKES_MAX, HANDSHAKES_VALIDATED_MAX, PACKET_BYTES_MAX,
    STREAMS_PER_LINK_INITIAL,
};
use crate::users::ALPN_USER;
use crate::{CloseCode, Incoming, Link, LinkError, Transport};
pub use config::ResetKey;
pub(crate) use config::user_client_tls;
use explain_clock::ExplainClock;
pub use join::{JoinConnection, connect_joining_node};
use link::{QuicLink, close, lost, refused};
pub use path::check_path;
pub(crate) use pinned::PinnedAuthority;
use problems::{Cause, Problems, Symptom};

/// The application protocol of members.
const ALPN_NODE: &[u8] = b"minicloud-node/1";
/// The application protocol of joining nodes.
const ALPN_JOIN: &[u8] = b"minicloud-join/1";
/// The requested size of the socket's buffers. The system may choose a smaller one.
const SOCKET_BUFFER_BYTES: usize = 4 << 20;
/// How long `close` waits until the peers have been notified.
const CLOSE_WAIT: Duration = Duration::from_millis(300);

/// The transport of a member. Cheap to clone.
#[derive(Clone)]
pub struct Quic {
    endpoint: Endpoint,
    clients: Arc<ArcSwap<config::Clients>>,
    server_tls: Arc<ArcSwap<rustls::ServerConfig>>,
    /// The first and the last time at which the certificate of this node is valid.
    validity: Arc<ArcSwap<(Timestamp, Timestamp)>>,
    clock: Arc<dyn Clock>,
    problems: Problems,
    handshakes: Arc<AtomicUsize>,
    /// Limits the handshakes of clients that have proved their addresses.
    validated: ClientLimit,
}

impl Quic {
    /// Uses a socket from [`bind_socket`]. Must be called inside a tokio runtime. `clock` decides
    /// whether certificates are valid.
    pub fn new(
        socket: UdpSocket,
        identity: &Identity,
        reset_key: &ResetKey,
        clock: Arc<dyn Clock>,
    ) -> io::Result<Quic> {
        let mut config = EndpointConfig::new(reset_key.hmac());
        config
            .cid_generator(|| Box::new(path::RandomIds))
            .max_udp_payload_size(PACKET_BYTES_MAX)
            .map_err(io::Error::other)?;

        let tls = config::server_tls(identity, &clock).map_err(io::Error::other)?;
        let server = config::server(tls.clone()).map_err(io::Error::other)?;
        let clients = config::Clients::new(identity, &clock).map_err(io::Error::other)?;
        let problems = Problems::new(socket.local_addr()?.ip());
        let endpoint = Endpoint::new(
            config,
            Some(server),
            socket,
            Arc::new(yielding_runtime::YieldingRuntime::default()),
        )?;
        Ok(Quic {
            endpoint,
            clients: Arc::new(ArcSwap::from_pointee(clients)),
            server_tls: Arc::new(ArcSwap::new(tls)),
            validity: Arc::new(ArcSwap::from_pointee((
                identity.not_before,
                identity.not_after,
            ))),
            clock,
            problems,
            handshakes: Arc::default(),
            validated: ClientLimit::new(HANDSHAKES_VALIDATED_MAX),
        })
    }

    /// Completes the handshake of an outgoing connection, and looks for the cause if it does not.
    async fn handshake(
        &self,
        mut connecting: Connecting,
        address: SocketAddr,
    ) -> Result<Connection, LinkError> {
        let connected = match timeout(HANDSHAKE_SLOW, &mut connecting).await {
            Ok(connected) => connected,
            Err(_) => {
                self.problems.probe(address, Symptom::SlowHandshake);
                connecting.await
            }
        };

        let error = match connected {
            Ok(connection) => {
                self.problems.connected(address);
                return Ok(connection);
            }
            Err(error) => error,
        };
        if let Some(reason) = ExplainClock::message(&error) {
            self.problems
                .report(address, Cause::PeerCertificate, reason.clone());
            return Err(LinkError::Unreachable { address, reason });
        }

        let reason = error.to_string();
        Err(refused(&error).unwrap_or(LinkError::Unreachable { address, reason }))
    }
}

#[async_trait]
impl Transport for Quic {
    fn set_identity(&self, identity: &Identity) -> io::Result<()> {
        let tls = config::server_tls(identity, &self.clock).map_err(io::Error::other)?;
        let server = config::server(tls.clone()).map_err(io::Error::other)?;
        let clients = config::Clients::new(identity, &self.clock).map_err(io::Error::other)?;
        self.endpoint.set_server_config(Some(server));
        self.server_tls.store(tls);
        self.clients.store(Arc::new(clients));
        self.validity
            .store(Arc::new((identity.not_before, identity.not_after)));
        self.problems.renewed();
        Ok(())
    }

    async fn connect(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
        role: Role,
    ) -> Result<Box<dyn Link>, LinkError> {
        let unreachable = |reason: String| LinkError::Unreachable { address, reason };
        let name = node.map_or_else(|| role_name(Role::Manager), node_name);
        let config = self.clients.load().towards(role);

        let connecting = self
            .endpoint
            .connect_with(config, address, &name)
            .map_err(|error| unreachable(error.to_string()))?;
        let connection = self.handshake(connecting, address).await?;

        let link = QuicLink::between_members(&connection, &*self.clock, &self.problems);
        Ok(Box::new(link.map_err(unreachable)?))
    }

    async fn accept(&self) -> Option<Box<dyn Incoming>> {
        loop {
            let incoming = self.endpoint.accept().await?;
            let mut permit = None;
            if incoming.remote_address_validated() {
                permit = self.validated.admit(incoming.remote_address().ip());
            } else if self.handshakes.load(Ordering::Relaxed) >= HANDSHAKES_MAX {
                // This costs the node nothing. The client needs one more round trip, which proves
                // its address.
                let _ = incoming.retry();
                continue;
            }

            self.handshakes.fetch_add(1, Ordering::Relaxed);
            let under_way = Handshake {
                count: self.handshakes.clone(),
                permit,
            };
            return Some(Box::new(QuicIncoming {
                incoming,
                clock: self.clock.clone(),
                problems: self.problems.clone(),
                under_way,
            }));
        }
    }

    fn local_address(&self) -> io::Result<SocketAddr> {
        self.endpoint.local_addr()
    }

    fn replace_socket(&self, socket: UdpSocket) -> io::Result<()> {
        self.problems.move_to(socket.local_addr()?.ip());
        self.endpoint.rebind(socket)
    }

    fn problems(&self) -> Vec<String> {
        let mut problems = self.problems.current();
        let (not_before, not_after) = **self.validity.load();
        if let Some(untimely) = Untimely::check(not_before, not_after, self.clock.now()) {
            // One message is enough for one clock.
            problems.retain(|(cause, _)| *cause == Cause::Mtu);
            let message = untimely.explain("this node", "this machine");
            problems.push((Cause::OwnCertificate, message));
        }
        problems.into_iter().map(|(_, message)| message).collect()
    }

    async fn is_closed(&self, address: SocketAddr) -> bool {
        match self.endpoint.local_addr() {
            Ok(local) => path::is_closed(local.ip(), address).await,
            Err(_) => false,
        }
    }

    fn server_tls(&self) -> Option<Arc<rustls::ServerConfig>> {
        Some(self.server_tls.load_full())
    }

    async fn close(&self) {
        self.endpoint.close(
            VarInt::from_u32(CloseCode::Shutdown as u32),
            b"the node is shutting down",
        );
        let _ = timeout(CLOSE_WAIT, self.endpoint.wait_idle()).await;
    }
}

/// A running handshake. Dropping it decrements the count.
struct Handshake {
    count: Arc<AtomicUsize>,
    permit: Option<Permit>,
}

impl Handshake {
    /// Returns when another handshake has taken the place of this one.
    async fn replaced(self) {
        match &self.permit {
            Some(permit) => permit.revoked().await,
            None => std::future::pending().await,
        }
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}

struct QuicIncoming {
    incoming: quinn::Incoming,
    clock: Arc<dyn Clock>,
    problems: Problems,
    under_way: Handshake,
}

#[async_trait]
impl Incoming for QuicIncoming {
    async fn handshake(self: Box<Self>) -> Result<Box<dyn Link>, LinkError> {
        let remote = self.incoming.remote_address();
        let connection = tokio::select! {
            biased;
            () = self.under_way.replaced() => {
                return Err(LinkError::Lost("too many handshakes are in progress".into()));
            }
            connected = self.incoming => connected.map_err(|error| lost(&error))?,
        };

        let protocol = connection
            .handshake_data()
            .and_then(|data| data.downcast::<HandshakeData>().ok())
            .and_then(|data| data.protocol);

        match protocol.as_deref() {
            Some(ALPN_NODE) => {}
            Some(ALPN_JOIN) => return Ok(Box::new(QuicLink::of_joining_node(connection))),
            Some(ALPN_USER) => return Ok(Box::new(QuicLink::of_user(connection))),
            _ => {
                return Err(LinkError::Lost(format!(
                    "{remote} uses an unsupported application protocol"
                )));
            }
        }

        match QuicLink::between_members(&connection, &*self.clock, &self.problems) {
            Ok(link) => {
                connection.set_receive_window(VarInt::MAX);
                connection
                    .set_max_concurrent_bi_streams(VarInt::from_u32(STREAMS_PER_LINK_INITIAL));
                Ok(Box::new(link))
            }
            Err(reason) => {
                close(&connection, CloseCode::CertificateRequired, &reason);
                Err(LinkError::Refused {
                    code: CloseCode::CertificateRequired,
                    reason,
                })
            }
        }
    }
}

pub(crate) async fn connect_user(
    address: SocketAddr,
    tls: rustls::ClientConfig,
) -> io::Result<Arc<dyn Link>> {
    let config = config::user(tls).map_err(io::Error::other)?;
    let anywhere = std::net::Ipv4Addr::UNSPECIFIED.into();
    let endpoint = Endpoint::client(path::source(anywhere, address))?;

    let connecting = endpoint.connect_with(config, address, &role_name(Role::Manager));
    let connection = connecting.map_err(io::Error::other)?.await?;
    Ok(Arc::new(QuicLink::of_user(connection)))
}

/// Binds the UDP socket. An unspecified IPv6 address includes IPv4.
pub fn bind_socket(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(
        Domain::for_address(address),
        Type::DGRAM,
        Some(Protocol::UDP),
    )?;
    if address.is_ipv6() {
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }

    // Small buffers reduce the throughput, but are not an error.
    let _ = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(SOCKET_BUFFER_BYTES);

    socket.bind(&address.into())?;
    Ok(socket.into())
}
