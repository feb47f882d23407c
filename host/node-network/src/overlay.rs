//! The overlay network: connections and datagrams between tasks on different nodes.
//!
//! Each connection uses one QUIC stream. The stream starts with a header and a reply. Then it carries
//! the data of both directions, with half-close and reset as in TCP (see `relay`).
//!
//! The switch of the node that opens the connection chooses the task. The switch of the receiving
//! node adds the connection to the queue of the listener, or refuses it.
//!
//! Datagrams are sent as QUIC datagrams. Those that are too large get a stream of their own.
mod datagrams;
mod message;
pub mod pump;
mod relay;
mod reply;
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
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::STREAM_KIND_TIMEOUT;
use minicloud_node_transport::peers::{PeerError, Peers};
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use crate::limits::{DATAGRAMS_UNVERIFIED_MAX, LARGE_DATAGRAMS_MAX};
pub use datagrams::LargeDatagrams;
use relay::{FirstBytes, relay};
use reply::Reply;
use source::Source;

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

    let reply = ask(&mut stream, header, &first).await.map_err(|error| {
        debug!(%node, %error, "an overlay stream broke before the node answered");
        NetError::Unreachable
    })?;

    let (source, destination) = (header.source, header.destination);
    match reply {
        Reply::Accepted { capacity_bytes } => {
            let (near, far) = Connection::pair_with_capacity(source, destination, capacity_bytes);
            tokio::spawn(relay(stream, far, FirstBytes::Sent(first.len())));
            Ok(near)
        }
        Reply::Refused => Err(NetError::Refused),
        Reply::Unreachable => Err(NetError::Unreachable),
    }
}

/// Sends the header together with the first data, and reads the reply. A node that refuses the
/// connection discards the data.
async fn ask(stream: &mut BoxStream, header: StreamHeader, first: &[u8]) -> io::Result<Reply> {
    let mut opening = frame::to_bytes(&header)?;
    opening.extend_from_slice(first);
    stream.write_all(&opening).await?;

    Reply::read(stream).await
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
            Ok(Some((header, connection))) => {
                relay(stream, connection, FirstBytes::Expected(header.first_bytes)).await;
            }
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
    ) -> io::Result<Option<(StreamHeader, Connection)>> {
        let header: StreamHeader = timeout(STREAM_KIND_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;

        let source = Source::of_stream(node, &header);
        let delivered = if source.becomes_valid(self.views.clone()).await {
            self.switch.deliver(header)
        } else {
            Err(NetError::Unreachable)
        };

        let reply = match &delivered {
            Ok(connection) => Reply::Accepted {
                capacity_bytes: connection.writer.capacity_bytes(),
            },
            Err(NetError::Unreachable) => Reply::Unreachable,
            Err(_) => Reply::Refused,
        };

        if let Err(error) = reply.write(stream).await {
            if let Ok(connection) = delivered {
                connection.reset();
            }
            return Err(error);
        }
        Ok(delivered.ok().map(|connection| (header, connection)))
    }
}

#[cfg(test)]
mod tests;
