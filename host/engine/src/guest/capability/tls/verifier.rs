//! Checks the certificate of a server against the roots of the system and those of `--egress-ca`.
//!
//! rustls does the checks. Its own verifier cannot be used, because it rejects the self-signed
//! certificates that `openssl req -x509` creates, even if the user has added them.
use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio::task::spawn_blocking;
use tracing::warn;

#[derive(Debug)]
pub struct Verifier {
    roots: Arc<RootCertStore>,
    added: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// `authorities` are in PEM format. The API has checked them.
    pub async fn new(
        authorities: impl Iterator<Item = &String>,
        provider: &CryptoProvider,
    ) -> Verifier {
        let mut added = Vec::new();
        for pem in authorities {
            let pem = minicloud_core::pem::clean_stored(pem);
            added.extend(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
        }

        let mut roots = spawn_blocking(system_roots)
            .await
            .unwrap_or_else(|_| Arc::new(RootCertStore::empty()));
        if !added.is_empty() {
            Arc::make_mut(&mut roots).add_parsable_certificates(added.clone());
        }

        let algorithms = provider.signature_verification_algorithms;
        Verifier {
            roots,
            added,
            algorithms,
        }
    }
}

/// Reads the roots until it has found some. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace the usual places.
fn system_roots() -> Arc<RootCertStore> {
    static ROOTS: OnceLock<Arc<RootCertStore>> = OnceLock::new();
    if let Some(roots) = ROOTS.get() {
        return roots.clone();
    }

    let found = rustls_native_certs::load_native_certs();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs);
    if roots.is_empty() {
        warn!(errors = ?found.errors, "this machine has no root certificates; install ca-certificates");
        return Arc::new(roots);
    }
    ROOTS.get_or_init(|| Arc::new(roots)).clone()
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        if self.added.iter().any(|added| added == certificate) {
            check_validity(certificate, now)?;
        } else {
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &self.roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
        }

        verify_server_name(&parsed, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn check_validity(certificate: &[u8], now: UnixTime) -> Result<(), CertificateError> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate)
        .map_err(|_| CertificateError::BadEncoding)?;
    let (validity, now) = (parsed.validity(), now.as_secs() as i64);

    if now < validity.not_before.timestamp() {
        Err(CertificateError::NotValidYet)
    } else if now > validity.not_after.timestamp() {
        Err(CertificateError::Expired)
    } else {
        Ok(())
    }
}
