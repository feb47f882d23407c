//! The TLS client of a task, for `wasi:tls`, for `https` in `wasi:http`, and for other clients of the host.
//!
//! It only encrypts a stream that the task already has, so the egress rules are not checked here.
mod guest_stream;
mod trust;
mod verifier;
mod wasi;

use std::io;
use std::sync::Arc;

use minicloud_net::{RouteTable, TaskNet};
use parking_lot::Mutex;
use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, ClientConfig};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_util::task::AbortOnDropHandle;
use wasmtime_wasi_tls::TlsTransport;

use super::paced::Paced;
use crate::cpu::spawner::Spawner;
use crate::limits::{TLS_HANDSHAKE_TIMEOUT, TLS_SESSIONS_MAX};
use verifier::{SystemRoots, Verifier};
pub(crate) use wasi::{WasiTls, add_to_linker};

pub(crate) type TlsStream<T> = tokio_rustls::client::TlsStream<Paced<T>>;

pub struct TlsClient {
    net: TaskNet,
    spawner: Spawner,
    /// The configuration, with the `client_epoch` that it was made for. Tasks share no sessions.
    config: Mutex<Option<(u64, Arc<ClientConfig>)>>,
}

impl TlsClient {
    pub fn new(net: TaskNet, spawner: Spawner) -> TlsClient {
        TlsClient {
            net,
            spawner,
            config: Mutex::default(),
        }
    }

    /// Runs the handshake with `host`, which is a name or an address.
    pub async fn connect<T: TlsTransport>(
        &self,
        host: &str,
        transport: T,
    ) -> io::Result<TlsStream<T>> {
        self.negotiate(host, transport, &[]).await
    }

    /// Like [`Self::connect`], and offers these application protocols.
    pub async fn negotiate<T: TlsTransport>(
        &self,
        host: &str,
        transport: T,
        protocols: &[&[u8]],
    ) -> io::Result<TlsStream<T>> {
        let (host, config) = (host.trim_matches(['[', ']']), self.config().await?);
        let result = self.handshake(config, host, transport, protocols).await;
        result.inspect_err(|error| self.explain(host, error))
    }

    async fn handshake<T: TlsTransport>(
        &self,
        config: Arc<ClientConfig>,
        host: &str,
        transport: T,
        protocols: &[&[u8]],
    ) -> io::Result<TlsStream<T>> {
        let name = ServerName::try_from(host)
            .map_err(io::Error::other)?
            .to_owned();
        let connector = TlsConnector::from(config);
        let protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();

        let handshake = self.spawner.spawn(async move {
            let connecting = connector
                .with_alpn(protocols)
                .connect(name, Paced::new(transport));
            timeout(TLS_HANDSHAKE_TIMEOUT, connecting).await?
        });
        AbortOnDropHandle::new(handshake)
            .await?
            .ok_or(io::ErrorKind::ConnectionAborted)?
    }

    async fn config(&self) -> io::Result<Arc<ClientConfig>> {
        let table = self.net.routes();
        if let Some((made_for, config)) = &*self.config.lock()
            && *made_for == table.client_epoch
        {
            return Ok(config.clone());
        }

        let mut config = client_config(Verifier::new(self.added(&table)).await)?;
        config.resumption = Resumption::in_memory_sessions(TLS_SESSIONS_MAX);

        let config = Arc::new(config);
        *self.config.lock() = Some((table.client_epoch, config.clone()));
        Ok(config)
    }

    /// Returns all certificates that the task trusts, in DER format and one after the other.
    pub async fn authorities(&self) -> Vec<u8> {
        let added = self.added(&self.net.routes());
        let system = SystemRoots::get().await;
        let all = system.certificates.iter().chain(&added);
        Vec::from_iter(all.flat_map(|it| it.iter().copied()))
    }

    /// The certificates that the service and the cluster add. The API has checked them.
    fn added(&self, table: &RouteTable) -> Vec<CertificateDer<'static>> {
        let of_cluster = (table.egress.authorities.iter()).chain(&table.https.authority);
        let mut added = Vec::new();
        for pem in self.net.egress().authorities.iter().chain(of_cluster) {
            let pem = minicloud_core::pem::clean_stored(pem);
            added.extend(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
        }
        added
    }

    /// The line quotes nothing from the certificate, because a stranger has written that.
    fn explain(&self, host: &str, error: &io::Error) {
        let Some(rustls::Error::InvalidCertificate(error)) = tls_error(error) else {
            return;
        };

        let reason = match error {
            CertificateError::NotValidForNameContext { .. } => "is for another name",
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => "has expired",
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                "is not valid yet; check the clock of the node"
            }
            _ => "is not trusted; add its authority with --egress-ca FILE",
        };
        let line = format!("connection to {host} failed: its certificate {reason}");
        self.net
            .report_refusal(format!("certificate of {host}"), line);
    }
}

fn client_config(verifier: Verifier) -> io::Result<ClientConfig> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?;
    let builder = builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    Ok(builder.with_no_client_auth())
}

pub(crate) fn tls_error(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}
