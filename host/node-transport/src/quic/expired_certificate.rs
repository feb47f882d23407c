//! Accepts the connections of members whose certificate is outside its validity: they were offline for
//! a long time, or a clock was wrong. `router` lets them renew it, and nothing else.
//!
//! It also lets the certificates of users through. `read_certificate` refuses them, so they reach only the
//! service for users, which verifies them.
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::identity::{Untimely, read_certificate};

/// Accepts certificates that have expired or are not valid yet, if they have no other fault.
#[derive(Debug)]
pub(super) struct AcceptExpired(pub(super) Arc<dyn ClientCertVerifier>);

impl ClientCertVerifier for AcceptExpired {
    fn offer_client_auth(&self) -> bool {
        self.0.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if crate::users::is_of_user(leaf) {
            return Ok(ClientCertVerified::assertion());
        }

        let verify = |at| self.0.verify_client_cert(leaf, intermediates, at);
        verify(now).or_else(|error| {
            let (_, untimely) = untimely(leaf, now).ok_or(error)?;
            verify(unix_time(untimely.valid_at))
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

/// If a certificate is not valid at this time, returns its node. This does not verify the signature.
pub(super) fn untimely(leaf: &CertificateDer<'_>, now: UnixTime) -> Option<(NodeId, Untimely)> {
    let (certified, _, not_before, not_after) = read_certificate(leaf).ok()?;
    let now = Timestamp(now.as_secs().saturating_mul(1_000));
    Some((certified.node, Untimely::check(not_before, not_after, now)?))
}

pub(super) fn unix_time(time: Timestamp) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_millis(time.0))
}
