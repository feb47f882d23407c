//! The certificate that answers a TLS-ALPN-01 challenge (RFC 8737).
use minicloud_core::certificate::Challenge;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::CertifiedKey;
use sha2::{Digest, Sha256};

pub const PROTOCOL: &[u8] = b"acme-tls/1";

/// Creates a self-signed certificate. This costs about as much as the handshake, so it is not cached.
pub fn certificate(host: &str, challenge: &Challenge) -> Option<CertifiedKey> {
    let digest = Sha256::digest(challenge.key_authorization.as_bytes());
    let mut params = CertificateParams::new(vec![host.to_owned()]).ok()?;
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(&digest)];

    let key = KeyPair::generate().ok()?;
    let certificate = params.self_signed(&key).ok()?;
    let signer = any_supported_type(&PrivateKeyDer::Pkcs8(key.serialized_der().into())).ok()?;
    Some(CertifiedKey::new(vec![certificate.der().clone()], signer))
}
