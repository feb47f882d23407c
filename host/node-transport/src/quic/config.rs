//! The settings of QUIC and TLS.
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::state::Role;
use minicloud_node_base::env::Clock;
use quinn::crypto::HmacKey;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{ClientConfig, MtuDiscoveryConfig, ServerConfig, TransportConfig, VarInt};
use rustls::RootCertStore;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;

use super::expired_certificate::{AcceptExpired, unix_time};
use super::explain_clock::ExplainClock;
use super::{ALPN_JOIN, ALPN_NODE};
use crate::identity::Identity;
use crate::limits::{
    ACCEPTED_DATAGRAM_BYTES_MAX, INITIAL_RTT, JOIN_WINDOW_BYTES, MANAGER_IDLE, MANAGER_KEEP_ALIVE,
    PACKET_BYTES_MAX, STREAMS_PER_LINK_INITIAL, USER_INITIAL_RTT, WORKER_IDLE, WORKER_KEEP_ALIVE,
};
use crate::users::ALPN_USER;

type ConfigError = Box<dyn std::error::Error + Send + Sync>;

/// The key for stateless resets. With it, a restarted node can tell its peers immediately that the
/// connections to the old process are lost.
#[derive(Clone)]
pub struct ResetKey(pub [u8; ResetKey::BYTES]);

impl ResetKey {
    pub const BYTES: usize = 64;

    pub(super) fn hmac(&self) -> Arc<dyn HmacKey> {
        Arc::new(aws_lc_rs::hmac::Key::new(
            aws_lc_rs::hmac::HMAC_SHA256,
            &self.0,
        ))
    }
}

/// The settings of outgoing connections.
pub(super) struct Clients {
    managers: ClientConfig,
    others: ClientConfig,
}

impl Clients {
    pub(super) fn new(identity: &Identity, clock: &Arc<dyn Clock>) -> Result<Clients, ConfigError> {
        let mut tls =
            rustls::ClientConfig::builder_with_details(provider(), Arc::new(TimeOf(clock.clone())))
                .with_protocol_versions(&[&TLS13])?
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(ExplainClock::new(&identity.authority)?))
                .with_client_auth_cert(identity.chain(), identity.key_der())?;
        tls.alpn_protocols = vec![ALPN_NODE.to_vec()];
        let tls = Arc::new(QuicClientConfig::try_from(tls)?);

        let between_managers = identity.certified.role == Role::Manager;
        let mut managers = ClientConfig::new(tls.clone());
        managers.transport_config(if between_managers {
            manager_transport()?
        } else {
            worker_transport()?
        });
        let mut others = ClientConfig::new(tls);
        others.transport_config(worker_transport()?);

        Ok(Clients { managers, others })
    }

    /// Returns the settings for connections to a node with this role.
    pub(super) fn towards(&self, role: Role) -> ClientConfig {
        match role {
            Role::Manager => self.managers.clone(),
            Role::Worker => self.others.clone(),
        }
    }
}

/// Returns the settings of incoming connections.
pub(super) fn server(tls: Arc<rustls::ServerConfig>) -> Result<ServerConfig, ConfigError> {
    let mut config = ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(tls)?));
    config.transport_config(Arc::new(accepting_transport()?));
    // These tokens save a round trip only under attack, and quinn logs a warning for many of them.
    config.validation_token.sent(0);
    Ok(config)
}

pub(super) fn server_tls(
    identity: &Identity,
    clock: &Arc<dyn Clock>,
) -> Result<Arc<rustls::ServerConfig>, ConfigError> {
    let verifier =
        WebPkiClientVerifier::builder_with_provider(roots(&identity.authority)?, provider())
            .allow_unauthenticated()
            .build()?;

    let mut tls =
        rustls::ServerConfig::builder_with_details(provider(), Arc::new(TimeOf(clock.clone())))
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(Arc::new(AcceptExpired(verifier)))
            .with_single_cert(identity.chain(), identity.key_der())?;
    tls.alpn_protocols = vec![ALPN_NODE.to_vec(), ALPN_JOIN.to_vec(), ALPN_USER.to_vec()];
    Ok(Arc::new(tls))
}

/// Returns the settings of a joining node. It has no certificate, and trusts the managers that
/// `verifier` accepts.
pub(super) fn joining_node(
    verifier: Arc<dyn ServerCertVerifier>,
) -> Result<ClientConfig, ConfigError> {
    let mut tls = rustls::ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    tls.alpn_protocols = vec![ALPN_JOIN.to_vec()];

    let mut config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls)?));
    config.transport_config(worker_transport()?);
    Ok(config)
}

/// Returns the settings of TLS of a user. `identity` has the key and the certificate in PEM format.
pub(crate) fn user_client_tls(
    verifier: Arc<dyn ServerCertVerifier>,
    identity: Option<&str>,
) -> Result<rustls::ClientConfig, ConfigError> {
    let builder = rustls::ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier);

    let mut tls = match identity.map(str::as_bytes) {
        Some(pem) => builder.with_client_auth_cert(
            vec![CertificateDer::from_pem_slice(pem)?],
            PrivateKeyDer::from_pem_slice(pem)?,
        )?,
        None => builder.with_no_client_auth(),
    };
    tls.alpn_protocols = vec![ALPN_USER.to_vec()];
    Ok(tls)
}

/// Unlike nodes, users can be far away.
pub(super) fn user(tls: rustls::ClientConfig) -> Result<ClientConfig, ConfigError> {
    let mut transport = transport(WORKER_IDLE, WORKER_KEEP_ALIVE)?;
    transport.initial_rtt(USER_INITIAL_RTT);

    let mut config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls)?));
    config.transport_config(Arc::new(transport));
    Ok(config)
}

/// Provides the node's clock to TLS.
struct TimeOf(Arc<dyn Clock>);

impl TimeProvider for TimeOf {
    fn current_time(&self) -> Option<UnixTime> {
        Some(unix_time(self.0.now()))
    }
}

impl fmt::Debug for TimeOf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TimeOf({})", self.0.now().0)
    }
}

/// A server of rustls prefers P-384, for which a client sends no key. That would cost a round trip. A
/// post-quantum key would not fit into the first packet.
pub(super) fn provider() -> Arc<CryptoProvider> {
    let mut provider = crate::tls_provider();
    provider.kx_groups.retain(|group| {
        matches!(
            group.name(),
            rustls::NamedGroup::X25519 | rustls::NamedGroup::secp256r1
        )
    });
    Arc::new(provider)
}

pub(super) fn roots(
    authority: &CertificateDer<'static>,
) -> Result<Arc<RootCertStore>, rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add(authority.clone())?;
    Ok(Arc::new(roots))
}

fn manager_transport() -> Result<Arc<TransportConfig>, ConfigError> {
    Ok(Arc::new(transport(MANAGER_IDLE, MANAGER_KEEP_ALIVE)?))
}

fn worker_transport() -> Result<Arc<TransportConfig>, ConfigError> {
    Ok(Arc::new(transport(WORKER_IDLE, WORKER_KEEP_ALIVE)?))
}

/// Returns the settings for incoming connections. Anyone can open one, so the peer may open only
/// one stream and send few bytes. `QuicIncoming::handshake` lifts both limits when the certificate
/// is verified.
fn accepting_transport() -> Result<TransportConfig, ConfigError> {
    let mut config = transport(WORKER_IDLE, WORKER_KEEP_ALIVE)?;
    config
        .max_concurrent_bidi_streams(VarInt::from_u32(1))
        .receive_window(VarInt::from_u32(JOIN_WINDOW_BYTES))
        .datagram_receive_buffer_size(Some(ACCEPTED_DATAGRAM_BYTES_MAX));
    Ok(config)
}

fn transport(idle: Duration, keep_alive: Duration) -> Result<TransportConfig, ConfigError> {
    let mut packets = MtuDiscoveryConfig::default();
    packets.upper_bound(PACKET_BYTES_MAX);

    let mut config = TransportConfig::default();
    config
        .congestion_controller_factory(Arc::new(super::congestion::Factory))
        .mtu_discovery_config(Some(packets))
        .max_concurrent_bidi_streams(VarInt::from_u32(STREAMS_PER_LINK_INITIAL))
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .max_idle_timeout(Some(idle.try_into()?))
        .keep_alive_interval(Some(keep_alive))
        .initial_rtt(INITIAL_RTT);
    Ok(config)
}
