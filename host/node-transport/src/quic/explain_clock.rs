//! Verifies the certificate of a server. If only its validity is wrong, the error names the clock.
use std::sync::Arc;

use quinn::ConnectionError;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};

use super::config;
use super::expired_certificate::{unix_time, untimely};

/// Precedes the message in an error. quinn passes the errors of TLS on only as text.
const MARK: &str = "wrong time: ";

/// Accepts exactly the certificates that the verifier inside accepts.
#[derive(Debug)]
pub(super) struct ExplainClock(Arc<WebPkiServerVerifier>);

impl ExplainClock {
    pub(super) fn new(authority: &CertificateDer<'static>) -> Result<ExplainClock, Error> {
        WebPkiServerVerifier::builder_with_provider(config::roots(authority)?, config::provider())
            .build()
            .map(ExplainClock)
            .map_err(|error| Error::General(error.to_string()))
    }

    /// Returns the message for users if a handshake has failed because of a clock.
    pub(super) fn message(error: &ConnectionError) -> Option<String> {
        let ConnectionError::TransportError(error) = error else {
            return None;
        };
        let (_, message) = error.reason.split_once(MARK)?;
        Some(message.to_owned())
    }
}

impl ServerCertVerifier for ExplainClock {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |at| {
            self.0
                .verify_server_cert(leaf, intermediates, name, ocsp, at)
        };

        verify(now).or_else(|error| {
            let (node, untimely) = untimely(leaf, now).ok_or(error)?;
            // The validity is checked first, so the certificate can have other faults too.
            verify(unix_time(untimely.valid_at))?;
            let message = untimely.explain(&format!("node {node}"), "this machine");
            Err(Error::General(format!("{MARK}{message}")))
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
