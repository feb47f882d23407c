//! The self-signed certificates for challenges. Creating one costs about as much as the handshake, so they
//! are not cached.
use std::error::Error;

use minicloud_core::certificate::Challenge;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::CertifiedKey;
use sha2::{Digest, Sha256};
use tracing::warn;

pub(super) const PROTOCOL: &[u8] = b"acme-tls/1";

/// Returns the answer to a TLS-ALPN-01 challenge (RFC 8737).
pub(super) fn certificate(host: &str, challenge: &Challenge) -> Option<CertifiedKey> {
    let digest = Sha256::digest(challenge.key_authorization.as_bytes());
    self_signed(host, vec![CustomExtension::new_acme_identifier(&digest)])
}

/// Lets an HTTP-01 challenge arrive over TLS before the host has its first certificate. An ACME server that
/// follows a redirect to HTTPS accepts any certificate.
pub(super) fn placeholder(host: &str) -> Option<CertifiedKey> {
    self_signed(host, Vec::new())
}

fn self_signed(host: &str, extensions: Vec<CustomExtension>) -> Option<CertifiedKey> {
    try_self_signed(host, extensions)
        .inspect_err(|error| warn!(host, error, "cannot create the certificate for a challenge"))
        .ok()
}

fn try_self_signed(
    host: &str,
    extensions: Vec<CustomExtension>,
) -> Result<CertifiedKey, Box<dyn Error>> {
    let mut params = CertificateParams::new(vec![host.to_owned()])?;
    params.custom_extensions = extensions;

    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let certificate = params.self_signed(&key)?;
    let signer = any_supported_type(&PrivateKeyDer::Pkcs8(key.serialized_der().into()))?;
    Ok(CertifiedKey::new(vec![certificate.der().clone()], signer))
}
