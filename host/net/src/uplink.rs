//! The interface to other nodes: what the switch expects of an overlay, and the headers of the
//! streams and datagrams that it sends.
use std::future::{Future, ready};
use std::net::SocketAddr;
use std::pin::Pin;

use bytes::Bytes;
use minicloud_core::id::{NetworkId, NodeId, TaskId};
use minicloud_core::spec::HttpVersion;
use serde::{Deserialize, Serialize};

use crate::connection::Connection;
use crate::error::NetError;
use crate::udp_port::UdpPortId;

/// Identifies the two ends of a stream between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StreamHeader {
    pub network: NetworkId,
    /// The address that the target sees as its peer.
    pub source: SocketAddr,
    /// The address that the target sees as its own.
    pub destination: SocketAddr,
    pub task: TaskId,
    /// The maximum number of unread bytes in each direction. The target can choose a lower one.
    pub capacity_bytes: usize,
    /// The number of bytes of the stream that are sent together with this header.
    #[serde(default)]
    pub first_bytes: usize,
    /// Set if the stream carries requests for an HTTP route, whose headers the node has checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub routed: Option<HttpVersion>,
}

/// Identifies the two ends of a datagram between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DatagramHeader {
    pub network: NetworkId,
    /// The address that the target sees as the sender.
    pub source: SocketAddr,
    /// The address that the target sees as its own.
    pub destination: SocketAddr,
    /// The task that receives the datagram, or sends it if the passage is [`Passage::Outward`] or
    /// [`Passage::Refusal`].
    pub task: TaskId,
    #[serde(default, skip_serializing_if = "Passage::is_within")]
    pub passage: Passage,
}

/// Whether a datagram stays in the cluster, enters it or leaves it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Passage {
    /// From one task to another.
    #[default]
    Within,
    /// From an external client to a task. The client sent it to this published port of the sending
    /// node.
    Inward(UdpPortId),
    /// From a task to an external client, as an answer. It leaves through this published port of
    /// the receiving node.
    Outward(UdpPortId),
    /// Reports that no socket is bound to the source address, like "port unreachable" of ICMP. It
    /// has no payload.
    Refusal,
}

impl Passage {
    fn is_within(&self) -> bool {
        *self == Passage::Within
    }
}

/// The result of [`Uplink::open`].
pub type OpenFuture = Pin<Box<dyn Future<Output = Result<Connection, NetError>> + Send>>;

/// Carries streams and datagrams to other nodes.
pub trait Uplink: Send + Sync + 'static {
    /// Opens a stream and sends `first`, its first bytes, together with the request. Resolves once
    /// the listener on the other node has accepted the stream, or with the reason why it failed.
    /// Dropping the future cancels the attempt.
    fn open(&self, node: NodeId, header: StreamHeader, first: Bytes) -> OpenFuture;

    /// Sends a datagram, without any guarantee. If it cannot be sent immediately, it is dropped.
    fn send(&self, node: NodeId, header: DatagramHeader, payload: Bytes);
}

/// An uplink that reaches no other node.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoUplink;

impl Uplink for NoUplink {
    fn open(&self, _: NodeId, _: StreamHeader, _: Bytes) -> OpenFuture {
        Box::pin(ready(Err(NetError::Unreachable)))
    }

    fn send(&self, _: NodeId, _: DatagramHeader, _: Bytes) {}
}
