//! The TLS handshake with a client.
//!
//! A client lists several groups for the key exchange, but sends a key only for the first ones. If the server
//! chooses another group, the client must send a second `ClientHello`, which costs a round trip. rustls has a
//! fixed ranking, with P-384 first. So each group has a configuration of its own, and the client's order decides.
use std::io;
use std::sync::Arc;

use minicloud_net::monitor::Cause;
use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::{Ticketer, kx_group};
use rustls::server::{Acceptor, ServerSessionMemoryCache};
use rustls::{NamedGroup, ProtocolVersion, ServerConfig};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;

use super::transport::Transport;
use crate::certificates::Certificates;
use crate::https::Proxy;

pub(crate) const ALPN_HTTP2: &[u8] = b"h2";
/// The challenge TLS-ALPN-01 (RFC 8737).
pub(crate) const ALPN_ACME: &[u8] = b"acme-tls/1";

/// The default of rustls. Clients with tickets need no entry.
const SESSIONS_MAX: usize = 256;

pub(crate) struct Handshakes {
    /// Never empty. All configurations accept the sessions of the others.
    by_group: Vec<(NamedGroup, Arc<ServerConfig>)>,
}

impl Handshakes {
    pub(crate) fn new(certificates: Certificates) -> Result<Handshakes, rustls::Error> {
        let (all, certificates) = (
            minicloud_node_transport::tls_provider(),
            Arc::new(certificates),
        );
        let (ticketer, sessions) = (
            Ticketer::new()?,
            ServerSessionMemoryCache::new(SESSIONS_MAX),
        );

        let mut by_group = Vec::new();
        for group in &all.kx_groups {
            let mut kx_groups = vec![*group];
            if !group.usable_for_version(ProtocolVersion::TLSv1_2) {
                kx_groups.push(kx_group::X25519);
            }
            let provider = CryptoProvider {
                kx_groups,
                ..all.clone()
            };
            let mut config = ServerConfig::builder_with_provider(Arc::new(provider))
                .with_safe_default_protocol_versions()?
                .with_no_client_auth()
                .with_cert_resolver(certificates.clone());

            config.alpn_protocols = [ALPN_HTTP2, b"http/1.1", b"http/1.0", ALPN_ACME]
                .map(Vec::from)
                .into();
            config.ticketer = ticketer.clone();
            config.session_storage = sessions.clone();
            by_group.push((group.name(), Arc::new(config)));
        }
        Ok(Handshakes { by_group })
    }

    pub(in crate::https) async fn accept(
        &self,
        transport: Transport,
        proxy: &Proxy,
    ) -> io::Result<Box<TlsStream<Transport>>> {
        let start = LazyConfigAcceptor::new(Acceptor::default(), transport).await?;
        let hello = start.client_hello();
        let config = self.config_for(hello.named_groups().unwrap_or_default());
        let host = hello
            .server_name()
            .unwrap_or_default()
            .trim_end_matches('.')
            .to_owned();

        let stream = start.into_stream(config).await;
        if stream.is_err() && !proxy.certificates.covers(&host) {
            proxy.count_refusal(Cause::NoCertificate, &host);
        }
        stream.map(Box::new)
    }

    /// Without a common group, any configuration sends the right alert.
    fn config_for(&self, offered: &[NamedGroup]) -> Arc<ServerConfig> {
        let with = |wanted: &NamedGroup| self.by_group.iter().find(|(group, _)| group == wanted);
        let (_, config) = offered.iter().find_map(with).unwrap_or(&self.by_group[0]);
        config.clone()
    }
}
