//! Verifies a manager for a joining node or a user, which know its authority only by the fingerprint.
use std::sync::OnceLock;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, SignatureScheme};
use subtle::ConstantTimeEq;

use super::config;
use super::explain_clock::ExplainClock;
use crate::identity::{Fingerprint, fingerprint};

/// Accepts a certificate chain only if it contains the authority with this fingerprint. It serves one
/// handshake, and keeps the result.
#[derive(Debug)]
pub(crate) struct PinnedAuthority {
    authority: Fingerprint,
    verdict: OnceLock<Result<CertificateDer<'static>, rustls::Error>>,
}

const FOREIGN: rustls::Error = rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer);

impl PinnedAuthority {
    pub(crate) fn new(authority: Fingerprint) -> PinnedAuthority {
        let verdict = OnceLock::new();
        PinnedAuthority { authority, verdict }
    }

    pub(super) fn authority(&self) -> Option<CertificateDer<'static>> {
        self.verdict.get()?.clone().ok()
    }

    pub(super) fn is_foreign(&self) -> bool {
        self.verdict.get() == Some(&Err(FOREIGN))
    }

    /// Why the server was refused, as the rest of a sentence about it.
    pub(crate) fn objection(&self) -> Option<String> {
        let error = self.verdict.get()?.as_ref().err()?;
        Some(match error {
            _ if self.is_foreign() => "belongs to another cluster; check the address".to_owned(),
            rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                ..
            }) => "is a worker; use the address of a manager".to_owned(),
            rustls::Error::General(message) => format!("is not trusted: {message}"),
            error => format!("is not trusted: {error}"),
        })
    }
}

impl ServerCertVerifier for PinnedAuthority {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let pinned = intermediates
            .iter()
            .find(|certificate| bool::from(fingerprint(certificate).ct_eq(&self.authority)));
        let verdict = pinned.ok_or(FOREIGN).and_then(|authority| {
            let authority = authority.clone().into_owned();
            let inner = ExplainClock::new(&authority)?;
            inner.verify_server_cert(leaf, intermediates, name, ocsp, now)?;
            Ok(authority)
        });

        let _ = self.verdict.set(verdict.clone());
        verdict.map(|_| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(
            message,
            certificate,
            signed,
            &config::provider().signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(
            message,
            certificate,
            signed,
            &config::provider().signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        config::provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}
