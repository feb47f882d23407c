//! The real transport: QUIC with mutual TLS 1.3. One UDP socket carries all traffic between nodes.
//!
//! There are two application protocols. `node` requires a certificate of the cluster. `join`
//! requires none, but only reaches the join service. TLS cannot require a certificate for only one
//! of them. Therefore it is optional in the TLS handshake, and this file checks it afterwards.
mod config;
mod expired_certificate;
mod join;
mod stream;
mod yielding_runtime;

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use quinn::crypto::rustls::HandshakeData;
use quinn::{Connection, ConnectionError, Endpoint, EndpointConfig, VarInt};
use rustls::pki_types::CertificateDer;
use socket2::{Domain, Protocol, Socket, Type};
use tracing::debug;

use crate::client_limit::{ClientLimit, Permit};
use crate::env::Clock;
use crate::limits::{
    HANDSHAKES_MAX, HANDSHAKES_VALIDATED_MAX, PACKET_BYTES_MAX, STREAMS_PER_LINK_MAX,
};
use crate::transport::identity::{self, Identity, node_name, role_name};
use crate::transport::{BoxStream, Certified, CloseCode, Incoming, Link, LinkError, Transport};
pub use config::ResetKey;
pub use join::{JoinConnection, connect_joining_node};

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
    clock: Arc<dyn Clock>,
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
            .max_udp_payload_size(PACKET_BYTES_MAX)
            .map_err(io::Error::other)?;

        let server = config::server(identity, &clock).map_err(io::Error::other)?;
        let clients = config::Clients::new(identity, &clock).map_err(io::Error::other)?;
        let endpoint = Endpoint::new(
            config,
            Some(server),
            socket,
            Arc::new(yielding_runtime::YieldingRuntime),
        )?;
        Ok(Quic {
            endpoint,
            clients: Arc::new(ArcSwap::from_pointee(clients)),
            clock,
            handshakes: Arc::default(),
            validated: ClientLimit::new(HANDSHAKES_VALIDATED_MAX),
        })
    }
}

#[async_trait]
impl Transport for Quic {
    fn set_identity(&self, identity: &Identity) -> io::Result<()> {
        let server = config::server(identity, &self.clock).map_err(io::Error::other)?;
        let clients = config::Clients::new(identity, &self.clock).map_err(io::Error::other)?;
        self.endpoint.set_server_config(Some(server));
        self.clients.store(Arc::new(clients));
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
        let connection = connecting
            .await
            .map_err(|error| refused(&error).unwrap_or_else(|| unreachable(error.to_string())))?;

        let certified = certified(&connection, &*self.clock).map_err(unreachable)?;
        Ok(Box::new(QuicLink {
            connection,
            certified: Some(certified),
        }))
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
                under_way,
            }));
        }
    }

    fn local_address(&self) -> io::Result<SocketAddr> {
        self.endpoint.local_addr()
    }

    fn replace_socket(&self, socket: UdpSocket) -> io::Result<()> {
        self.endpoint.rebind(socket)
    }

    async fn close(&self) {
        self.endpoint.close(
            VarInt::from_u32(CloseCode::Shutdown as u32),
            b"the node is shutting down",
        );
        let _ = tokio::time::timeout(CLOSE_WAIT, self.endpoint.wait_idle()).await;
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

        let certified = match protocol.as_deref() {
            Some(ALPN_JOIN) => None,
            Some(ALPN_NODE) => match certified(&connection, &*self.clock) {
                Ok(certified) => {
                    connection.set_receive_window(VarInt::MAX);
                    connection
                        .set_max_concurrent_bi_streams(VarInt::from_u32(STREAMS_PER_LINK_MAX));
                    Some(certified)
                }
                Err(reason) => {
                    close(&connection, CloseCode::CertificateRequired, &reason);
                    return Err(LinkError::Refused {
                        code: CloseCode::CertificateRequired,
                        reason,
                    });
                }
            },
            _ => {
                return Err(LinkError::Lost(format!(
                    "{remote} uses an unsupported application protocol"
                )));
            }
        };

        Ok(Box::new(QuicLink {
            connection,
            certified,
        }))
    }
}

/// A QUIC connection to another node.
struct QuicLink {
    connection: Connection,
    certified: Option<Certified>,
}

#[async_trait]
impl Link for QuicLink {
    fn certified(&self) -> Option<Certified> {
        self.certified
    }

    fn remote_address(&self) -> SocketAddr {
        let address = self.connection.remote_address();
        SocketAddr::new(address.ip().to_canonical(), address.port())
    }

    async fn open(&self) -> Result<BoxStream, LinkError> {
        let (send, receive) = self
            .connection
            .open_bi()
            .await
            .map_err(|error| lost(&error))?;
        Ok(stream::boxed(send, receive))
    }

    async fn accept(&self) -> Result<BoxStream, LinkError> {
        let (send, receive) = self
            .connection
            .accept_bi()
            .await
            .map_err(|error| lost(&error))?;
        Ok(stream::boxed(send, receive))
    }

    fn send_datagram(&self, payload: Bytes) {
        if let Err(error) = self.connection.send_datagram(payload) {
            debug!(%error, "dropped a datagram");
        }
    }

    fn datagram_bytes_max(&self) -> Option<usize> {
        self.connection.max_datagram_size()
    }

    async fn receive_datagram(&self) -> Result<Bytes, LinkError> {
        self.connection
            .read_datagram()
            .await
            .map_err(|error| lost(&error))
    }

    fn is_closed(&self) -> bool {
        self.connection.close_reason().is_some()
    }

    fn close(&self, code: CloseCode, reason: &str) {
        close(&self.connection, code, reason);
    }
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

/// Returns the content of the peer's certificate, or the reason why it is missing or invalid.
fn certified(connection: &Connection, clock: &dyn Clock) -> Result<Certified, String> {
    let chain = connection
        .peer_identity()
        .and_then(|identity| identity.downcast::<Vec<CertificateDer<'static>>>().ok());
    let leaf = chain
        .as_ref()
        .and_then(|chain| chain.first())
        .ok_or("a certificate of the cluster is required")?;

    let (certified, _, _, not_after) =
        identity::read_certificate(leaf).map_err(|error| error.to_string())?;
    Ok(Certified {
        expired: clock.now() > not_after,
        ..certified
    })
}

fn close(connection: &Connection, code: CloseCode, reason: &str) {
    connection.close(VarInt::from_u32(code as u32), reason.as_bytes());
}

fn lost(error: &ConnectionError) -> LinkError {
    refused(error).unwrap_or_else(|| LinkError::Lost(error.to_string()))
}

/// Returns the reason for which the peer closed the connection, unless a later attempt can succeed.
fn refused(error: &ConnectionError) -> Option<LinkError> {
    let ConnectionError::ApplicationClosed(closed) = error else {
        return None;
    };
    let code = CloseCode::from_number(closed.error_code.into_inner())
        .filter(|code| *code != CloseCode::Shutdown)?;
    Some(LinkError::Refused {
        code,
        reason: String::from_utf8_lossy(&closed.reason).into_owned(),
    })
}
