//! Connections between nodes. A node has several links to each peer, which carry streams and
//! datagrams.
//!
//! `quic` is the real transport, and `tests/sim` contains a simulated one. `peers` opens the
//! outgoing links. `router` accepts the incoming ones, and decides who may open which streams.
pub mod accept;
pub mod frame;
pub mod hello;
pub mod identity;
pub mod limits;
pub mod memory_stream;
pub mod peers;
pub mod quic;
pub mod router;
pub mod upgraded_stream;
pub mod users;

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::Role;
use minicloud_net::ClientStream;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};

use identity::Identity;

/// A stream of bytes in both directions. `shutdown` ends the direction in which this side writes.
/// If the stream is dropped before that, it is reset, and the next read of the peer fails.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin + 'static {
    /// Ends both directions immediately. The peer gets an error instead of the end of the stream.
    fn reset(&mut self);
}

impl ByteStream for Box<dyn ClientStream> {
    fn reset(&mut self) {
        ClientStream::reset(self.as_mut());
    }
}

pub type BoxStream = Box<dyn ByteStream>;

/// The purpose of a stream. It is the first byte of the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum StreamKind {
    Raft = 1,
    Dispatcher = 2,
    /// Proposals, reads and membership changes that are forwarded to the leader.
    Forward = 3,
    Overlay = 4,
    Logs = 5,
    Blob = 6,
    Query = 7,
    /// Certificates, for joining nodes and for members that renew theirs. Joining nodes use the
    /// join protocol.
    Join = 8,
    /// A datagram between tasks that is too large for a packet.
    Datagram = 9,
    /// The key that seals secrets. Only managers exchange it.
    SealKey = 10,
    /// The secrets and configs of a node's tasks.
    File = 11,
    /// The standard streams of a task, for `minicloud run`.
    Console = 13,
    /// The certificates of HTTP routes, with their private keys.
    Certificate = 14,
    /// The TLS connection of a task to a route, from a node that has no private keys.
    Https = 15,
    /// The changes to a volume, from its leading copy to another one.
    Copies = 16,
    /// The leases between nodes that hold copies of the same volumes.
    Leases = 17,
    /// Work on the data of a volume that a user has asked for, such as a snapshot.
    VolumeWork = 18,
    /// The credentials for the continuous backup of a volume.
    Bucket = 19,
    /// A request to the API that a worker passes on to a manager.
    Api = 20,
    /// The orders of an upgrade, and its program.
    Program = 21,
    /// The checks of `minicloud doctor`.
    Checkup = 22,
    /// The measurements of a node.
    Monitor = 23,
    /// A request of a browser for the dashboard, which a worker passes on to a manager.
    Dashboard = 24,
    /// The requests of `minicloud tap`, and the samples of `minicloud profile`.
    Inspection = 25,
}

impl StreamKind {
    pub const ALL: [StreamKind; 24] = [
        StreamKind::Raft,
        StreamKind::Dispatcher,
        StreamKind::Forward,
        StreamKind::Overlay,
        StreamKind::Logs,
        StreamKind::Blob,
        StreamKind::Query,
        StreamKind::Join,
        StreamKind::Datagram,
        StreamKind::SealKey,
        StreamKind::File,
        StreamKind::Console,
        StreamKind::Certificate,
        StreamKind::Https,
        StreamKind::Copies,
        StreamKind::Leases,
        StreamKind::VolumeWork,
        StreamKind::Bucket,
        StreamKind::Api,
        StreamKind::Program,
        StreamKind::Checkup,
        StreamKind::Monitor,
        StreamKind::Dashboard,
        StreamKind::Inspection,
    ];

    pub fn from_byte(byte: u8) -> Option<StreamKind> {
        StreamKind::ALL.into_iter().find(|kind| *kind as u8 == byte)
    }

    /// Returns the first link that streams of this kind can use.
    pub fn link(self) -> LinkPurpose {
        match self {
            StreamKind::Raft
            | StreamKind::Dispatcher
            | StreamKind::Forward
            | StreamKind::Query
            | StreamKind::Join
            | StreamKind::Leases
            | StreamKind::Checkup
            | StreamKind::Monitor
            | StreamKind::SealKey => LinkPurpose::Control,
            StreamKind::Logs
            | StreamKind::Blob
            | StreamKind::File
            | StreamKind::Certificate
            | StreamKind::Copies
            | StreamKind::VolumeWork
            | StreamKind::Bucket
            | StreamKind::Api
            | StreamKind::Dashboard
            | StreamKind::Inspection
            | StreamKind::Program
            | StreamKind::Console => LinkPurpose::Bulk,
            StreamKind::Overlay | StreamKind::Https => LinkPurpose::Connections(0),
            StreamKind::Datagram => LinkPurpose::DATAGRAMS,
        }
    }
}

/// The links to a peer. Each has its own congestion window and its own limit of streams.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkPurpose {
    Control,
    /// Images, logs, consoles, secrets, backups and the copies of volumes.
    Bulk,
    /// Connections of tasks and clients. A further link is opened if the earlier ones are full.
    Connections(u16),
}

impl LinkPurpose {
    /// The link that also carries the datagrams of tasks.
    pub const DATAGRAMS: LinkPurpose = LinkPurpose::Connections(0);

    pub fn kind(self) -> LinkKind {
        match self {
            LinkPurpose::Control => LinkKind::Control,
            LinkPurpose::Bulk | LinkPurpose::Connections(_) => LinkKind::Data,
        }
    }
}

/// What a node reports to its peer about a new link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum LinkKind {
    Control,
    Data,
}

/// The node at the other end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The node id in the verified certificate.
    pub node: NodeId,
    /// The role in the verified certificate.
    pub role: Role,
    /// The address at which the node says that it can be reached.
    pub address: SocketAddr,
}

/// The content of the certificate of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Certified {
    pub node: NodeId,
    pub role: Role,
    /// The index of the state from which the signer took the role. 0 means that the index is
    /// unknown.
    pub issued: Index,
    /// Whether the certificate has expired or is not valid yet, because its owner was away for a long
    /// time or a clock was wrong. The owner may then only renew it.
    pub expired: bool,
}

impl Certified {
    /// Returns the current role of the node, or `None` if it was removed from the cluster.
    ///
    /// `listed` is the role of the node in the state or the view at `index`.
    pub fn current_role(self, listed: Option<Role>, index: Index) -> Option<Role> {
        if self.issued > index {
            // The manager that signed the certificate knew a later state.
            return Some(self.role);
        }
        match listed {
            Some(Role::Worker) => Some(Role::Worker),
            // A promotion takes effect when the node has the certificate for it.
            Some(Role::Manager) => Some(self.role),
            // The id of a node is the index of the entry that added it.
            None if self.node.0 > index.0 => Some(self.role),
            None => None,
        }
    }
}

/// Opens and accepts links, and authenticates the peers. Every peer with a certificate of the
/// cluster gets a link.
#[async_trait]
pub trait Transport: Send + Sync + 'static {
    /// Uses a renewed certificate for all new connections. Open connections continue.
    fn set_identity(&self, identity: &Identity) -> io::Result<()>;
    /// Opens a link. If `node` is `None`, the peer can be any manager. The idle timeout depends on
    /// `role`, the known role of the peer.
    async fn connect(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
        role: Role,
    ) -> Result<Box<dyn Link>, LinkError>;
    /// Returns the next connection, or `None` if the transport is closed.
    async fn accept(&self) -> Option<Box<dyn Incoming>>;
    /// Returns the address that the transport listens on.
    fn local_address(&self) -> io::Result<SocketAddr>;
    /// Continues on another socket. The links that peers have opened are lost.
    fn replace_socket(&self, _socket: UdpSocket) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Returns a message for each current cause of failing connections that the operator must remove.
    fn problems(&self) -> Vec<String> {
        Vec::new()
    }
    /// Reports whether the machine at this address says that no program listens there. It is false if the machine
    /// does not answer. Nothing authenticates the answer, so it is only a hint.
    async fn is_closed(&self, _address: SocketAddr) -> bool {
        false
    }
    /// Returns the current settings of TLS, for the users who connect over TCP.
    fn server_tls(&self) -> Option<Arc<rustls::ServerConfig>> {
        None
    }
    /// Closes all links, and waits briefly until the peers have been notified.
    async fn close(&self);
}

/// An incoming connection before the end of its handshake.
#[async_trait]
pub trait Incoming: Send + 'static {
    async fn handshake(self: Box<Self>) -> Result<Box<dyn Link>, LinkError>;
}

/// An authenticated connection.
#[async_trait]
pub trait Link: Send + Sync + 'static {
    /// Returns the content of the peer's certificate. `None` means that the peer is a joining node
    /// without a certificate, which can only reach the join service.
    fn certified(&self) -> Option<Certified>;
    /// Returns what the peer has presented, if it has connected as a user.
    fn user(&self) -> Option<users::Unverified> {
        None
    }
    /// Lifts the limits for strangers, because the certificate of the user is genuine.
    fn trust_user(&self) {}
    fn remote_address(&self) -> SocketAddr;
    async fn open(&self) -> Result<BoxStream, LinkError>;
    async fn accept(&self) -> Result<BoxStream, LinkError>;
    /// Sends a datagram without waiting. It is dropped if it does not fit.
    fn send_datagram(&self, payload: Bytes);
    /// Returns the current maximum size of a datagram, in bytes.
    fn datagram_bytes_max(&self) -> Option<usize>;
    async fn receive_datagram(&self) -> Result<Bytes, LinkError>;
    fn is_closed(&self) -> bool;
    fn close(&self, code: CloseCode, reason: &str);
}

/// The reason why a link is closed. The peer receives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u32)]
pub enum CloseCode {
    /// The node shuts down gracefully.
    Shutdown = 0,
    CertificateRequired = 1,
    WrongCluster = 2,
    /// One of the nodes has missed a forced recovery of the cluster.
    WrongEpoch = 3,
    /// The nodes support no common version of the protocol.
    Protocol = 4,
    /// The first frame and the certificate name different nodes, or the node was removed.
    NotAMember = 5,
    /// The first frame is invalid.
    Garbage = 6,
}

impl CloseCode {
    pub fn from_number(number: u64) -> Option<CloseCode> {
        use CloseCode::*;
        [
            Shutdown,
            CertificateRequired,
            WrongCluster,
            WrongEpoch,
            Protocol,
            NotAMember,
            Garbage,
        ]
        .into_iter()
        .find(|code| *code as u64 == number)
    }
}

/// Why a link or a stream could not be opened, or was lost.
#[derive(Clone, Debug, thiserror::Error)]
pub enum LinkError {
    #[error("cannot connect to {address}: {reason}")]
    Unreachable { address: SocketAddr, reason: String },
    /// The peer refused the connection, and would refuse it again.
    #[error("{reason}")]
    Refused { code: CloseCode, reason: String },
    #[error("connection lost: {0}")]
    Lost(String),
}

/// The cryptography of all TLS connections of a node.
pub fn tls_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::aws_lc_rs::default_provider()
}
