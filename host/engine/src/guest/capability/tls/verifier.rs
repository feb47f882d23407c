//! Checks the certificate of a server against the roots of the system and those of `--egress-ca`, or
//! against those that the guest has chosen.
//!
//! rustls does the checks. Its own verifier cannot be used, because it rejects the self-signed
//! certificates that `openssl req -x509` creates, even if the user has added them.
use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{
    WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio::task::spawn_blocking;
use tracing::warn;

#[derive(Debug)]
pub(super) struct Verifier {
    roots: Arc<RootCertStore>,
    added: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    check: Check,
}

pub(super) struct SystemRoots {
    store: Arc<RootCertStore>,
    pub certificates: Vec<CertificateDer<'static>>,
}

/// Each includes the checks of the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Check {
    /// The connection is only encrypted.
    Nothing,
    Issuer,
    /// The common name counts if the certificate has no other names, as in OpenSSL.
    AnyName,
    AlternativeName,
}

impl Verifier {
    pub(super) async fn new(added: Vec<CertificateDer<'static>>) -> Verifier {
        let roots = SystemRoots::get().await.store.clone();
        Verifier::with_roots(roots, added, Check::AlternativeName)
    }

    pub(super) fn only(authorities: Vec<CertificateDer<'static>>, check: Check) -> Verifier {
        Verifier::with_roots(Arc::new(RootCertStore::empty()), authorities, check)
    }

    fn with_roots(
        mut roots: Arc<RootCertStore>,
        added: Vec<CertificateDer<'static>>,
        check: Check,
    ) -> Verifier {
        if !added.is_empty() {
            Arc::make_mut(&mut roots).add_parsable_certificates(added.clone());
        }

        Verifier {
            roots,
            added,
            algorithms: aws_lc_rs::default_provider().signature_verification_algorithms,
            check,
        }
    }
}

impl SystemRoots {
    pub(super) async fn get() -> Arc<SystemRoots> {
        let read = spawn_blocking(SystemRoots::read).await;
        read.unwrap_or_else(|_| SystemRoots::of(Vec::new()))
    }

    /// Reads the roots until it has found some. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace the usual places.
    fn read() -> Arc<SystemRoots> {
        static ROOTS: OnceLock<Arc<SystemRoots>> = OnceLock::new();
        if let Some(roots) = ROOTS.get() {
            return roots.clone();
        }

        let found = rustls_native_certs::load_native_certs();
        let roots = SystemRoots::of(found.certs);
        if roots.store.is_empty() {
            warn!(errors = ?found.errors, "this machine has no root certificates; install ca-certificates");
            return roots;
        }
        ROOTS.get_or_init(|| roots).clone()
    }

    fn of(mut certificates: Vec<CertificateDer<'static>>) -> Arc<SystemRoots> {
        let mut store = RootCertStore::empty();
        certificates.retain(|certificate| store.add(certificate.clone()).is_ok());
        let store = Arc::new(store);
        Arc::new(SystemRoots {
            store,
            certificates,
        })
    }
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
        if self.check == Check::Nothing {
            return Ok(ServerCertVerified::assertion());
        }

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

        match self.check {
            Check::Issuer => {}
            Check::AnyName if has_only_common_name(certificate, name) => {}
            _ => verify_server_name(&parsed, name)?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.check {
            Check::Nothing => Ok(HandshakeSignatureValid::assertion()),
            _ => verify_tls12_signature(message, certificate, signature, &self.algorithms),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.check {
            Check::Nothing => Ok(HandshakeSignatureValid::assertion()),
            _ => verify_tls13_signature(message, certificate, signature, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Whether the certificate has no alternative names, and `name` as its common name.
fn has_only_common_name(certificate: &[u8], name: &ServerName<'_>) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else {
        return false;
    };
    let common = parsed.subject().iter_common_name().next();
    let common = common.and_then(|it| it.as_str().ok());
    let (Ok(None), Some(common)) = (parsed.subject_alternative_name(), common) else {
        return false;
    };

    let wanted = name.to_str();
    match (common.strip_prefix("*."), wanted.split_once('.'), name) {
        (Some(domain), Some((_, rest)), ServerName::DnsName(_)) => {
            domain.eq_ignore_ascii_case(rest)
        }
        _ => common.eq_ignore_ascii_case(&wanted),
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
