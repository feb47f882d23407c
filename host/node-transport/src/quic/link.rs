//! A QUIC connection as a [`Link`], and the checks that run while it is open.
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_node_base::env::Clock;
use quinn::{Connection, ConnectionError, VarInt};
use rustls::pki_types::CertificateDer;
use tokio::time::sleep;
use tracing::debug;

use super::problems::{Cause, Problems, Symptom};
use super::stream;
use crate::identity::{Untimely, read_certificate};
use crate::limits::{
    PATH_PROBE_PAUSE, RENEWAL_LINK_LIFE, STREAMS_PER_LINK_INITIAL, STREAMS_PER_LINK_MAX,
    USER_STREAMS_MAX, USER_WINDOW_BYTES,
};
use crate::users::Unverified;
use crate::{BoxStream, Certified, CloseCode, Link, LinkError};

/// A QUIC connection to another node.
pub(super) struct QuicLink {
    /// The checks have weak references, so that they keep no connection open.
    connection: Arc<Connection>,
    /// `None` if one end is a joining node or a user.
    member: Option<(Certified, Problems)>,
    is_of_user: bool,
}

impl QuicLink {
    pub(super) fn of_joining_node(connection: Connection) -> QuicLink {
        QuicLink {
            connection: Arc::new(connection),
            member: None,
            is_of_user: false,
        }
    }

    pub(super) fn of_user(connection: Connection) -> QuicLink {
        QuicLink {
            connection: Arc::new(connection),
            member: None,
            is_of_user: true,
        }
    }

    /// Fails with the reason if the certificate of the peer is missing or invalid.
    pub(super) fn between_members(
        connection: &Connection,
        clock: &dyn Clock,
        problems: &Problems,
    ) -> Result<QuicLink, String> {
        let leaf =
            peer_certificate(connection).ok_or("a certificate of the cluster is required")?;
        let (mut certified, _, not_before, not_after) =
            read_certificate(&leaf).map_err(|error| error.to_string())?;

        let connection = Arc::new(connection.clone());
        let (weak, shared) = (Arc::downgrade(&connection), problems.clone());
        match Untimely::check(not_before, not_after, clock.now()) {
            Some(untimely) => {
                certified.expired = true;
                tokio::spawn(close_after_renewal(weak, certified, untimely, shared));
            }
            None => _ = tokio::spawn(watch_losses(weak, shared)),
        }

        Ok(QuicLink {
            connection,
            member: Some((certified, problems.clone())),
            is_of_user: false,
        })
    }
}

#[async_trait]
impl Link for QuicLink {
    fn certified(&self) -> Option<Certified> {
        self.member.as_ref().map(|(certified, _)| *certified)
    }

    fn user(&self) -> Option<Unverified> {
        let presented = || Unverified(peer_certificate(&self.connection));
        self.is_of_user.then(presented)
    }

    fn trust_user(&self) {
        let connection = &self.connection;
        connection.set_receive_window(VarInt::from_u32(USER_WINDOW_BYTES));
        connection.set_max_concurrent_bi_streams(VarInt::from_u32(USER_STREAMS_MAX));
    }

    fn remote_address(&self) -> SocketAddr {
        remote_address(&self.connection)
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

        // Streams arrive in the order of their indexes, so this happens once.
        if self.member.is_some() && send.id().index() == u64::from(STREAMS_PER_LINK_INITIAL / 2) {
            let all = VarInt::from_u32(STREAMS_PER_LINK_MAX);
            self.connection.set_max_concurrent_bi_streams(all);
        }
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

/// Reports the reason if the peer has closed the link in [`close_after_renewal`].
impl Drop for QuicLink {
    fn drop(&mut self) {
        if let Some((peer, problems)) = &self.member
            && let Some(error) = self.connection.close_reason()
            && let Some(LinkError::Refused {
                code: CloseCode::CertificateRequired,
                reason,
            }) = refused(&error)
        {
            let message = format!("node {} refuses this node: {reason}", peer.node);
            problems.report(self.remote_address(), Cause::OwnCertificate, message);
        }
    }
}

/// Closes a link that the peer may only use to renew its certificate.
///
/// A peer whose clock accepts the certificate does not renew it. It would keep this link, even after
/// the clock of this node is corrected.
async fn close_after_renewal(
    connection: Weak<Connection>,
    peer: Certified,
    untimely: Untimely,
    problems: Problems,
) {
    sleep(RENEWAL_LINK_LIFE).await;
    let Some(connection) = still_open(&connection) else {
        return;
    };

    let reason = untimely.explain("this node", "that node");
    close(&connection, CloseCode::CertificateRequired, &reason);
    let message = untimely.explain(&format!("node {}", peer.node), "this machine");
    problems.report(remote_address(&connection), Cause::PeerCertificate, message);
}

/// Probes the path whenever packets were lost, because its MTU can shrink while the link is open.
async fn watch_losses(connection: Weak<Connection>, problems: Problems) {
    let mut lost_before = 0;
    loop {
        sleep(PATH_PROBE_PAUSE).await;
        let Some(connection) = still_open(&connection) else {
            return;
        };

        let lost = connection.stats().path.lost_packets;
        if lost > std::mem::replace(&mut lost_before, lost) {
            problems.probe(remote_address(&connection), Symptom::LostPackets);
        }
    }
}

fn peer_certificate(connection: &Connection) -> Option<CertificateDer<'static>> {
    let identity = connection.peer_identity()?;
    let chain = identity.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    chain.into_iter().next()
}

fn still_open(connection: &Weak<Connection>) -> Option<Arc<Connection>> {
    let connection = connection.upgrade()?;
    connection.close_reason().is_none().then_some(connection)
}

fn remote_address(connection: &Connection) -> SocketAddr {
    // A socket for IPv6 reports IPv4 addresses in their mapped form.
    let address = connection.remote_address();
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

pub(super) fn close(connection: &Connection, code: CloseCode, reason: &str) {
    connection.close(VarInt::from_u32(code as u32), reason.as_bytes());
}

pub(super) fn lost(error: &ConnectionError) -> LinkError {
    refused(error).unwrap_or_else(|| LinkError::Lost(error.to_string()))
}

/// Returns the reason for which the peer closed the connection, unless a later attempt can succeed.
pub(super) fn refused(error: &ConnectionError) -> Option<LinkError> {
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
