//! The overlay network: connections and datagrams between tasks on different nodes.
//!
//! Each connection uses one QUIC stream. The stream starts with a header and an answer of one byte.
//! Then it carries the data of both directions, with half-close and reset as in TCP (see [`pump`]).
//! The switch of the node that opens the connection chooses the task. The switch of the receiving
//! node adds the connection to the queue of the listener, or refuses it.
//!
//! Datagrams are sent as QUIC datagrams. Those that are too large get a stream of their own.
mod datagrams;
pub mod pump;
mod source;

use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::view::NodeView;
use minicloud_net::{
    Connection, DatagramHeader, NetError, OpenFuture, StreamHeader, Switch, Uplink,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use crate::limits::{DATAGRAMS_UNVERIFIED_MAX, LARGE_DATAGRAMS_MAX, STREAM_KIND_TIMEOUT};
use crate::transport::frame;
use crate::transport::peers::{PeerError, Peers};
use crate::transport::router::StreamService;
use crate::transport::{BoxStream, Peer, StreamKind};
pub use datagrams::LargeDatagrams;
use pump::pump;
use source::Source;

/// The answer of the receiving node to a new connection: the byte before the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum ConnectReply {
    Accepted = 0,
    Refused = 1,
    Unreachable = 2,
}

impl ConnectReply {
    fn from_byte(byte: u8) -> Option<ConnectReply> {
        [
            ConnectReply::Accepted,
            ConnectReply::Refused,
            ConnectReply::Unreachable,
        ]
        .into_iter()
        .find(|verdict| *verdict as u8 == byte)
    }
}

/// How the overlay reaches other nodes. `Peers` implements it, and so do tests, in memory.
#[async_trait]
pub trait NodeTransport: Send + Sync + 'static {
    /// Opens a stream of kind `Overlay` or `Datagram`.
    async fn open(&self, node: NodeId, kind: StreamKind) -> Result<BoxStream, PeerError>;
    fn send_datagram(&self, node: NodeId, payload: Bytes);
    /// Returns the maximum size of a datagram on the connection to the node, or `None` if there is
    /// no connection.
    fn datagram_bytes_max(&self, node: NodeId) -> Option<usize>;
}

#[async_trait]
impl NodeTransport for Peers {
    async fn open(&self, node: NodeId, kind: StreamKind) -> Result<BoxStream, PeerError> {
        Peers::open(self, node, kind).await
    }

    fn send_datagram(&self, node: NodeId, payload: Bytes) {
        Peers::send_datagram(self, node, payload);
    }

    fn datagram_bytes_max(&self, node: NodeId) -> Option<usize> {
        Peers::datagram_bytes_max(self, node)
    }
}

/// Opens connections and sends datagrams to tasks on other nodes.
pub struct Overlay {
    carrier: Arc<dyn NodeTransport>,
    /// The runtime of the node. Guests call from a different one, which must not drive the
    /// connections between nodes.
    runtime: Handle,
    large_datagrams: Arc<Semaphore>,
}

impl Overlay {
    /// Must be called on the runtime of the node, because connections and datagrams are processed
    /// there.
    pub fn new(carrier: Arc<dyn NodeTransport>) -> Overlay {
        Overlay {
            carrier,
            runtime: Handle::current(),
            large_datagrams: Arc::new(Semaphore::new(LARGE_DATAGRAMS_MAX)),
        }
    }
}

impl Uplink for Overlay {
    fn open(&self, node: NodeId, header: StreamHeader, first: Bytes) -> OpenFuture {
        let opening = open(self.carrier.clone(), node, header, first);
        let opening = AbortOnDropHandle::new(self.runtime.spawn(opening));
        Box::pin(async move { opening.await.unwrap_or(Err(NetError::Unreachable)) })
    }

    fn send(&self, node: NodeId, header: DatagramHeader, payload: Bytes) {
        let _runtime = self.runtime.enter();
        self.send_datagram(node, &header, &payload);
    }
}

async fn open(
    carrier: Arc<dyn NodeTransport>,
    node: NodeId,
    header: StreamHeader,
    first: Bytes,
) -> Result<Connection, NetError> {
    let opened = carrier.open(node, StreamKind::Overlay).await;
    let mut stream = opened.map_err(|error| {
        debug!(%node, %error, "cannot open an overlay stream");
        NetError::Unreachable
    })?;

    match ask(&mut stream, header, &first).await {
        Ok(ConnectReply::Accepted) => Ok(pumped(stream, header)),
        Ok(ConnectReply::Refused) => Err(NetError::Refused),
        Ok(ConnectReply::Unreachable) => Err(NetError::Unreachable),
        Err(error) => {
            debug!(%node, %error, "an overlay stream broke before the node answered");
            Err(NetError::Unreachable)
        }
    }
}

/// Sends the header together with the first data, and reads the answer. A node that refuses the
/// connection discards the data.
async fn ask(
    stream: &mut BoxStream,
    header: StreamHeader,
    first: &[u8],
) -> io::Result<ConnectReply> {
    let mut opening = frame::to_bytes(&header)?;
    opening.extend_from_slice(first);
    stream.write_all(&opening).await?;

    let byte = stream.read_u8().await?;
    ConnectReply::from_byte(byte).ok_or_else(|| {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("invalid reply to a connection request: {byte}"),
        )
    })
}

/// Returns the near end of a connection, and sends the data of the far end over `stream`.
fn pumped(stream: BoxStream, header: StreamHeader) -> Connection {
    let (near, far) = Connection::pair(header.source, header.destination);
    tokio::spawn(pump(stream, far));
    near
}

/// Receives streams and datagrams for tasks on this node.
pub struct OverlayService {
    switch: Switch,
    views: watch::Receiver<Arc<NodeView>>,
    /// One permit for each datagram that waits for a view with its source address.
    unverified_datagrams: Arc<Semaphore>,
}

impl OverlayService {
    pub fn new(switch: Switch, views: watch::Receiver<Arc<NodeView>>) -> OverlayService {
        OverlayService {
            switch,
            views,
            unverified_datagrams: Arc::new(Semaphore::new(DATAGRAMS_UNVERIFIED_MAX)),
        }
    }
}

#[async_trait]
impl StreamService for OverlayService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        match self.receive(peer.node, &mut stream).await {
            Ok(Some(connection)) => pump(stream, connection).await,
            Ok(None) => drop(stream.shutdown().await),
            Err(error) => debug!(node = %peer.node, %error, "invalid header of an overlay stream"),
        }
    }
}

impl OverlayService {
    /// Reads the header, passes the connection to its task, and answers. Returns `None` if the
    /// connection was refused.
    async fn receive(
        &self,
        node: NodeId,
        stream: &mut BoxStream,
    ) -> io::Result<Option<Connection>> {
        let header: StreamHeader = timeout(STREAM_KIND_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;

        let source = Source::of_stream(node, &header);
        let delivered = if source.becomes_valid(self.views.clone()).await {
            self.switch.deliver(header)
        } else {
            Err(NetError::Unreachable)
        };

        let (verdict, connection) = match delivered {
            Ok(connection) => (ConnectReply::Accepted, Some(connection)),
            Err(NetError::Unreachable) => (ConnectReply::Unreachable, None),
            Err(_) => (ConnectReply::Refused, None),
        };

        if let Err(error) = stream.write_u8(verdict as u8).await {
            if let Some(connection) = connection {
                connection.reset();
            }
            return Err(error);
        }
        Ok(connection)
    }
}

#[cfg(test)]
mod tests;
