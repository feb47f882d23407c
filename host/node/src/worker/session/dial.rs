//! Connects a session to a manager: through the peers, or inside the process if the manager is this
//! node itself.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use async_trait::async_trait;
use minicloud_node_transport::peers::{PeerError, Peers, first_to_connect};
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, ByteStream, Peer, StreamKind};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};

use super::Manager;
use crate::limits::LOCAL_STREAM_BYTES;

/// Opens streams to dispatchers.
#[async_trait]
pub trait Dial: Send + Sync + 'static {
    /// Opens a stream to the dispatcher of a manager. If the error is a refusal, it comes from a node
    /// with the certificate of a manager.
    async fn dial(&self, manager: Manager) -> Result<BoxStream, PeerError>;

    /// Uses a new connection to the manager next time, because it does not respond on this one.
    fn redial(&self, _manager: Manager) {}
}

/// Connects through the peers, or directly to the dispatcher of this node.
pub struct PeersDial {
    pub peers: Peers,
    pub own: OwnDispatcher,
}

/// The dispatcher of this node, while the node is a manager. Cheap to clone. All clones share the
/// same dispatcher.
#[derive(Clone, Default)]
pub struct OwnDispatcher(Arc<Mutex<Option<Own>>>);

/// This node as a peer of its own dispatcher, and the dispatcher.
type Own = (Peer, Arc<dyn StreamService>);

impl OwnDispatcher {
    pub fn fill(&self, own: Peer, dispatcher: Arc<dyn StreamService>) {
        *self.0.lock() = Some((own, dispatcher));
    }

    pub fn empty(&self) {
        *self.0.lock() = None;
    }
}

#[async_trait]
impl Dial for PeersDial {
    async fn dial(&self, manager: Manager) -> Result<BoxStream, PeerError> {
        let own = self.own.0.lock().clone();
        let address = self.peers.local().address();
        if let Some((own, service)) = own
            && (manager.node == Some(own.node) || manager.address == address)
        {
            return Ok(serve_within(Peer { address, ..own }, service));
        }

        // Another node may have this address by now. It knows the leader too.
        let at_address = async {
            let opening = self.peers.open_at(manager.address, StreamKind::Dispatcher);
            opening.await.map(|(stream, _)| stream)
        };
        let known = manager
            .node
            .and_then(|node| Some((node, self.peers.endpoint(node)?)));
        let Some((node, (known, _))) = known else {
            return at_address.await;
        };

        let to_node = self.peers.open(node, StreamKind::Dispatcher);
        if known != manager.address {
            // The manager has moved, and either address can be the old one.
            return first_to_connect(to_node, at_address).await;
        }
        match to_node.await {
            Ok(stream) => Ok(stream),
            Err(_) => at_address.await,
        }
    }

    fn redial(&self, manager: Manager) {
        self.peers.redial_manager(manager.node, manager.address);
    }
}

/// Opens a stream to a service in the same process.
pub fn serve_within(peer: Peer, service: Arc<dyn StreamService>) -> BoxStream {
    let (near, far) = tokio::io::duplex(LOCAL_STREAM_BYTES);
    crate::spawn(async move { service.serve(peer, Box::new(LocalStream(Some(far)))).await });
    Box::new(LocalStream(Some(near)))
}

/// One end of a stream inside the process.
struct LocalStream(Option<DuplexStream>);

impl LocalStream {
    fn stream(&mut self) -> io::Result<Pin<&mut DuplexStream>> {
        self.0
            .as_mut()
            .map(Pin::new)
            .ok_or_else(|| io::ErrorKind::ConnectionReset.into())
    }
}

impl ByteStream for LocalStream {
    fn reset(&mut self) {
        self.0 = None;
    }
}

impl AsyncRead for LocalStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stream()?.poll_read(cx, buffer)
    }
}

impl AsyncWrite for LocalStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stream()?.poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream()?.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream()?.poll_shutdown(cx)
    }
}
