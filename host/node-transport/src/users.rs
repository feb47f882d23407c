//! The connections of users to the API of a manager: QUIC on the port of the nodes, or TLS over TCP on the
//! same port where UDP is blocked. Both give a [`Link`], and each of its streams carries one HTTP request.
//!
//! The handshake proves only that the client has the key of its certificate. The [`UserService`] checks who
//! has signed it, because the authority of the users is in the replicated state.
mod certificate;
mod h2_stream;
mod tcp;
mod token;

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use rustls::pki_types::CertificateDer;

use crate::identity::Fingerprint;
use crate::{Link, LinkError, quic};

pub(crate) use certificate::is_of_user;
pub use certificate::{UserCertificate, UserKey, create_authority};
pub use tcp::{bind_tcp, serve_tcp};
pub use token::LoginToken;

/// The application protocol of users.
pub(crate) const ALPN_USER: &[u8] = b"minicloud-user/1";

/// Serves the connection of a user until it ends.
#[async_trait]
pub trait UserService: Send + Sync + 'static {
    async fn serve(&self, link: Arc<dyn Link>, client: Unverified);
}

/// The certificate that a client has presented. A client that logs in has none.
#[derive(Clone, Debug)]
pub struct Unverified(pub Option<CertificateDer<'static>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Carrier {
    Udp,
    Tcp,
}

/// Opens the connections of one user.
#[derive(Clone)]
pub struct Dialer {
    authority: Fingerprint,
    /// The key and the certificate, in PEM format.
    identity: Option<Arc<str>>,
}

impl Dialer {
    /// Trusts the managers of the cluster whose authority has this fingerprint.
    pub fn new(authority: Fingerprint, identity_pem: Option<&str>) -> Dialer {
        Dialer {
            authority,
            identity: identity_pem.map(Arc::from),
        }
    }

    /// Fails with [`LinkError::Refused`] if a node answers that is not a manager of the cluster.
    pub async fn connect(
        &self,
        address: SocketAddr,
        carrier: Carrier,
    ) -> Result<Arc<dyn Link>, LinkError> {
        let pin = Arc::new(quic::PinnedAuthority::new(self.authority));
        let tls = quic::user_client_tls(pin.clone(), self.identity.as_deref());
        let tls = tls.map_err(|_| LinkError::Refused {
            code: crate::CloseCode::CertificateRequired,
            reason: "its key or certificate is damaged; log in again".to_owned(),
        })?;

        let connected = match carrier {
            Carrier::Udp => quic::connect_user(address, tls).await,
            Carrier::Tcp => tcp::connect(address, tls).await,
        };
        connected.map_err(|error| match pin.objection() {
            Some(objection) => LinkError::Refused {
                code: crate::CloseCode::WrongCluster,
                reason: format!("{address} {objection}"),
            },
            None => LinkError::Unreachable {
                address,
                reason: error.to_string(),
            },
        })
    }
}
