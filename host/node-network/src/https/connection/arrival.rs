//! A new connection, and how the node learns who has opened it.
use std::future::pending;
use std::io;
use std::net::IpAddr;

use futures::future::BoxFuture;
use minicloud_net::RouteEntry;
use minicloud_net::monitor::Cause;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::proxy_protocol;
use super::transport::Stream;
use crate::https::Proxy;
use crate::https::origin::{Origin, Side};
use crate::limits::HTTPS_FIRST_REQUEST_TIMEOUT;

/// A new connection.
pub struct Arrival {
    pub stream: Box<dyn Stream>,
    pub client: IpAddr,
    pub entry: RouteEntry,
    /// Ends the connection at once.
    pub revoked: BoxFuture<'static, ()>,
    /// Ends the connection after its current requests.
    pub port_closed: CancellationToken,
}

impl Arrival {
    /// The connection of a task. The limits of the task apply instead of those of a port.
    pub(in crate::https) fn of_task(
        stream: impl Stream,
        client: IpAddr,
        entry: RouteEntry,
    ) -> Arrival {
        Arrival {
            stream: Box::new(stream),
            client,
            entry,
            revoked: Box::pin(pending()),
            port_closed: CancellationToken::new(),
        }
    }
}

impl Origin {
    /// Also returns the bytes that were read beyond a PROXY header. Returns `None` if the connection must close.
    pub(in crate::https) async fn of(
        proxy: &Proxy,
        arrival: &mut Arrival,
        side: Side,
    ) -> Option<(Origin, Vec<u8>)> {
        let peer = arrival.client.to_canonical();
        let mut origin = Origin {
            address: peer,
            side,
            had_tls: false,
        };
        let settings = proxy.settings();
        if side == Side::Task || !settings.clients.expects_proxy_protocol(peer) {
            return Some((origin, Vec::new()));
        }

        let reading = proxy_protocol::read(&mut *arrival.stream, settings.ports.https);
        let read = tokio::select! {
            read = timeout(HTTPS_FIRST_REQUEST_TIMEOUT, reading) => read.ok()?,
            () = &mut arrival.revoked => return None,
        };

        match read {
            Ok(header) => {
                origin.address = header.client.unwrap_or(peer);
                origin.had_tls = header.has_tls && arrival.entry == RouteEntry::Http;
                Some((origin, header.rest))
            }
            Err(error) => {
                let is_invalid = error.kind() == io::ErrorKind::InvalidData;
                if is_invalid {
                    proxy.count_refusal(Cause::ProxyHeader, &peer.to_string());
                }
                if is_invalid && proxy.warnings.allows() {
                    warn!(%peer, "closed a connection without a valid PROXY header; turn the protocol on in the balancer, or remove its address with 'minicloud update --proxy-protocol'");
                }
                None
            }
        }
    }
}
