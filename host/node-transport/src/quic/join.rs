//! The connection of a joining node to a manager. The node has no certificate yet. It knows the
//! certificate authority of the cluster by the fingerprint in the token.
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use minicloud_core::state::Role;
use quinn::{ConnectionError, Endpoint};
use rustls::pki_types::CertificateDer;
use tokio::time::{Instant, sleep};

use super::config;
use super::explain_clock::ExplainClock;
use super::link::QuicLink;
use super::path::{self, Path};
use super::pinned::PinnedAuthority;
use crate::identity::{Fingerprint, role_name};
use crate::limits::HANDSHAKE_SLOW;
use crate::{BoxStream, Link, LinkError};

/// A connection to a manager of the cluster that the token belongs to.
pub struct JoinConnection {
    link: QuicLink,
    authority: CertificateDer<'static>,
}

impl JoinConnection {
    /// Returns the certificate authority of the cluster. Its fingerprint is the one in the token.
    pub fn authority(&self) -> &CertificateDer<'static> {
        &self.authority
    }

    pub async fn open(&self) -> Result<BoxStream, LinkError> {
        self.link.open().await
    }
}

/// Connects from `local` to the manager at `address`. Fails if the certificate authority of its
/// cluster has another fingerprint.
pub async fn connect_joining_node(
    address: SocketAddr,
    authority: Fingerprint,
    local: IpAddr,
) -> Result<JoinConnection, LinkError> {
    let unreachable = |reason: String| LinkError::Unreachable { address, reason };
    let pin = Arc::new(PinnedAuthority::new(authority));
    let config =
        config::joining_node(pin.clone()).map_err(|error| unreachable(error.to_string()))?;

    let endpoint = Endpoint::client(path::source(local, address))
        .map_err(|error| unreachable(error.to_string()))?;
    let connecting = endpoint
        .connect_with(config, address, &role_name(Role::Manager))
        .map_err(|error| unreachable(error.to_string()))?;
    let started = Instant::now();
    let connected = tokio::select! {
        biased;
        connected = connecting => connected,
        reason = path_is_too_small(local, address) => return Err(unreachable(reason)),
    };

    if pin.is_foreign() {
        let reason = format!(
            "the manager at {address} belongs to another cluster than the token: check the address and the token"
        );
        return Err(LinkError::Refused {
            code: crate::CloseCode::WrongCluster,
            reason,
        });
    }

    let connection = match connected {
        Ok(connection) => connection,
        Err(error) => {
            let mut reason = ExplainClock::message(&error);
            // The manager ends a stalled handshake with a small packet.
            if matches!(error, ConnectionError::ConnectionClosed(_))
                && started.elapsed() > HANDSHAKE_SLOW
            {
                reason = Path::probe(local, address).await.explain(address);
            }
            return Err(unreachable(reason.unwrap_or_else(|| error.to_string())));
        }
    };
    let authority = pin
        .authority()
        .ok_or_else(|| unreachable("it sent no certificate authority".into()))?;

    Ok(JoinConnection {
        link: QuicLink::of_joining_node(connection),
        authority,
    })
}

/// Runs during a handshake. Returns a message if the MTU of the path keeps it from completing.
async fn path_is_too_small(local: IpAddr, address: SocketAddr) -> String {
    sleep(HANDSHAKE_SLOW).await;
    let path = Path::probe(local, address).await;
    match path.explain(address) {
        Some(message) if path.is_too_small() => message,
        _ => std::future::pending().await,
    }
}
