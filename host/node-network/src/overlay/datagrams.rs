//! Datagrams of the overlay. They are sent as QUIC datagrams, or on a stream of their own if they
//! are too large. Neither guarantees delivery.
use std::sync::Arc;

use async_trait::async_trait;
use bytes::{BufMut, Bytes, BytesMut};
use minicloud_core::id::NodeId;
use minicloud_net::DatagramHeader;
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::STREAM_KIND_TIMEOUT;
use minicloud_node_transport::router::{DatagramService, StreamService};
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use tracing::debug;

use super::source::Source;
use super::{Overlay, OverlayService};
use crate::limits::{DATAGRAM_BYTES_SAFE, LARGE_DATAGRAM_BYTES_MAX};

impl Overlay {
    pub(super) fn send_datagram(&self, node: NodeId, header: &DatagramHeader, payload: &[u8]) {
        let Some(datagram) = encode(header, payload) else {
            return;
        };

        let bytes_max = self.carrier.datagram_bytes_max(node);
        if datagram.len() <= bytes_max.unwrap_or(DATAGRAM_BYTES_SAFE) {
            return self.carrier.send_datagram(node, datagram);
        }

        let Ok(permit) = self.large_datagrams.clone().try_acquire_owned() else {
            return debug!(%node, "dropped a large datagram: too many are being sent");
        };
        let carrier = self.carrier.clone();
        tokio::spawn(async move {
            let sending = async {
                let mut stream = carrier
                    .open(node, StreamKind::Datagram)
                    .await
                    .map_err(std::io::Error::other)?;
                stream.write_all(&datagram).await?;
                stream.shutdown().await
            };
            let sent = timeout(STREAM_KIND_TIMEOUT, sending).await;
            if let Err(error) = sent.unwrap_or_else(|_| Err(std::io::ErrorKind::TimedOut.into())) {
                debug!(%node, %error, "lost a large datagram");
            }
            drop(permit);
        });
    }
}

impl DatagramService for OverlayService {
    fn datagram(&self, peer: &Peer, payload: Bytes) {
        let node = peer.node;
        let Some((header, payload)) = decode(payload) else {
            return debug!(%node, "received an invalid datagram");
        };

        let source = Source::of_datagram(node, &header);
        if source.is_valid(&self.views.borrow()) {
            return self.switch.deliver_datagram(node, header, payload);
        }

        let Ok(permit) = self.unverified_datagrams.clone().try_acquire_owned() else {
            return debug!(%node, "dropped a datagram with an unknown source address");
        };
        let (switch, views) = (self.switch.clone(), self.views.clone());
        tokio::spawn(async move {
            if source.becomes_valid(views).await {
                switch.deliver_datagram(node, header, payload);
            }
            drop(permit);
        });
    }
}

/// Serves streams of kind `Datagram`. Each one carries one datagram.
pub struct LargeDatagrams(pub Arc<OverlayService>);

#[async_trait]
impl StreamService for LargeDatagrams {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let mut datagram = Vec::new();
        let mut limited = (&mut stream).take(LARGE_DATAGRAM_BYTES_MAX as u64);
        match timeout(STREAM_KIND_TIMEOUT, limited.read_to_end(&mut datagram)).await {
            Ok(Ok(_)) => self.0.datagram(&peer, datagram.into()),
            Ok(Err(error)) => {
                return debug!(node = %peer.node, %error, "the stream of a large datagram broke");
            }
            Err(_) => return debug!(node = %peer.node, "a large datagram arrived too slowly"),
        }
        let _ = stream.shutdown().await;
    }
}

/// Encodes a datagram: the length of the header in one byte, the encoded header, and the payload.
pub(super) fn encode(header: &DatagramHeader, payload: &[u8]) -> Option<Bytes> {
    let header = frame::encode(header).ok()?;

    let mut datagram = BytesMut::with_capacity(1 + header.len() + payload.len());
    datagram.put_u8(u8::try_from(header.len()).ok()?);
    datagram.put_slice(&header);
    datagram.put_slice(payload);
    Some(datagram.freeze())
}

pub(super) fn decode(mut datagram: Bytes) -> Option<(DatagramHeader, Bytes)> {
    let length = usize::from(*datagram.first()?);
    if datagram.len() < 1 + length {
        return None;
    }

    let payload = datagram.split_off(1 + length);
    Some((frame::decode(&datagram[1..]).ok()?, payload))
}
