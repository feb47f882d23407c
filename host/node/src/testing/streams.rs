//! Streams inside the process instead of a network. Tests can disconnect nodes.
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_node_transport::peers::PeerError;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, LinkError, Peer};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;

use crate::worker::session::{Dial, Manager, serve_within};

/// The services that can be reached, and the addresses that are disconnected. Cheap to clone.
#[derive(Clone, Default)]
pub struct FakeStreams {
    services: Arc<Mutex<BTreeMap<SocketAddr, Arc<dyn StreamService>>>>,
    cut: Arc<watch::Sender<BTreeSet<SocketAddr>>>,
}

impl FakeStreams {
    /// Serves streams to this address with `service`.
    pub fn serve(&self, address: SocketAddr, service: Arc<dyn StreamService>) {
        self.services.lock().insert(address, service);
    }

    /// Disconnects an address. Its streams stay open, but no data passes any more.
    pub fn cut(&self, address: SocketAddr) {
        self.cut.send_modify(|cut| _ = cut.insert(address));
    }

    /// Undoes [`FakeStreams::cut`] for new streams. Streams that were disconnected stay silent.
    pub fn heal(&self, address: SocketAddr) {
        self.cut.send_modify(|cut| _ = cut.remove(&address));
    }

    /// Returns the way in which this node reaches managers.
    pub fn dial_from(&self, peer: Peer) -> Arc<dyn Dial> {
        Arc::new(FakeDial {
            streams: self.clone(),
            peer,
        })
    }

    fn is_cut(&self, a: SocketAddr, b: SocketAddr) -> bool {
        let cut = self.cut.borrow();
        a != b && (cut.contains(&a) || cut.contains(&b))
    }
}

struct FakeDial {
    streams: FakeStreams,
    peer: Peer,
}

#[async_trait]
impl Dial for FakeDial {
    async fn dial(&self, manager: Manager) -> Result<BoxStream, PeerError> {
        if self.streams.is_cut(self.peer.address, manager.address) {
            std::future::pending::<()>().await;
        }
        let service = self.streams.services.lock().get(&manager.address).cloned();
        let service = service.ok_or_else(|| LinkError::Unreachable {
            address: manager.address,
            reason: "nothing listens there".into(),
        })?;

        let wire = Arc::new(Wire {
            streams: self.streams.clone(),
            ends: [self.peer.address, manager.address],
            service,
        });
        Ok(serve_within(self.peer, wire))
    }
}

/// Passes bytes between two nodes. If one of them is disconnected, the stream stays silent for
/// ever.
struct Wire {
    streams: FakeStreams,
    ends: [SocketAddr; 2],
    service: Arc<dyn StreamService>,
}

#[async_trait]
impl StreamService for Wire {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let (near_reader, near_writer) = tokio::io::split(stream);
        let (far_reader, far_writer) =
            tokio::io::split(serve_within(peer, Arc::clone(&self.service)));
        tokio::select! {
            () = self.pass(near_reader, far_writer) => {}
            () = self.pass(far_reader, near_writer) => {}
        }
    }
}

impl Wire {
    /// Returns when one of the two ends is closed.
    async fn pass(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) {
        let mut buffer = vec![0; 16 << 10];
        loop {
            let read = from.read(&mut buffer).await.unwrap_or(0);
            if self.streams.is_cut(self.ends[0], self.ends[1]) {
                std::future::pending::<()>().await;
            }
            if read == 0 || to.write_all(&buffer[..read]).await.is_err() {
                return;
            }
        }
    }
}
