//! The content of a certificate, and how to read it.
//!
//! The certificate of a node contains its id (CN), its role (OU) and the cluster (O). Its SANs are
//! the names that clients use in the TLS handshake: `n7.minicloud` and `manager.minicloud`. The
//! upper half of the serial number is the log index of the state that the signer used. From that
//! index, a manager can detect that its own state is older.
//!
//! `authority` writes this content. The transport reads it from the certificates of other nodes.
use minicloud_core::id::{ClusterId, Index, NodeId};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use rcgen::SerialNumber;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use sha2::{Digest, Sha256};
use x509_parser::prelude::{FromDer, X509Certificate};

use super::IdentityError;
use crate::Certified;

/// The SHA-256 hash of the authority's certificate. Join tokens contain it.
pub type Fingerprint = [u8; 32];

/// Returns the node, role, cluster and validity period of a certificate. This verifies neither the
/// signature nor the validity.
pub fn read_certificate(
    der: &[u8],
) -> Result<(Certified, ClusterId, Timestamp, Timestamp), IdentityError> {
    let bad = |what: &str| IdentityError::Certificate(what.to_owned());
    let certificate = parsed(der)?;
    // The handshake does not check the signature of such a certificate.
    if crate::users::is_of_user(der) {
        return Err(bad("it belongs to a user"));
    }

    let subject = certificate.subject();
    let node = subject
        .iter_common_name()
        .next()
        .and_then(|name| name.as_str().ok())
        .and_then(|text| text.parse().ok());
    let role = subject
        .iter_organizational_unit()
        .next()
        .and_then(|name| name.as_str().ok())
        .and_then(parse_role);
    let cluster = subject
        .iter_organization()
        .next()
        .and_then(|name| name.as_str().ok())
        .and_then(|text| text.parse().ok());

    let validity = certificate.validity();
    let at = |seconds: i64| Timestamp(u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000));
    let certified = Certified {
        node: node.ok_or_else(|| bad("it contains no node id"))?,
        role: role.ok_or_else(|| bad("it contains no role"))?,
        issued: issued_at(certificate.raw_serial()),
        expired: false,
    };
    Ok((
        certified,
        cluster.ok_or_else(|| bad("it contains no cluster id"))?,
        at(validity.not_before.timestamp()),
        at(validity.not_after.timestamp()),
    ))
}

pub fn certificate_from_pem(text: &[u8]) -> Result<CertificateDer<'static>, IdentityError> {
    CertificateDer::from_pem_slice(text)
        .map_err(|error| IdentityError::Certificate(error.to_string()))
}

pub fn fingerprint(certificate: &[u8]) -> Fingerprint {
    Sha256::digest(certificate).into()
}

/// Returns the TLS name of `node`.
pub fn node_name(node: NodeId) -> String {
    format!("{node}.minicloud")
}

/// Returns the TLS name for a node of which only the role is known.
pub fn role_name(role: Role) -> String {
    format!("{role}.minicloud")
}

/// Returns the public key of a certificate, as an X.509 SubjectPublicKeyInfo in DER.
pub(super) fn public_key_info(der: &[u8]) -> Result<Vec<u8>, IdentityError> {
    Ok(parsed(der)?.public_key().raw.to_vec())
}

fn parsed(der: &[u8]) -> Result<X509Certificate<'_>, IdentityError> {
    let (_, certificate) = X509Certificate::from_der(der)
        .map_err(|error| IdentityError::Certificate(error.to_string()))?;
    Ok(certificate)
}

/// Returns a serial number: the index in the upper half, and a hash of the request in the lower
/// half, so that serial numbers are unique.
pub(super) fn serial(issued: Index, request_der: &[u8]) -> SerialNumber {
    let hash = Sha256::digest(request_der);
    SerialNumber::from([&issued.0.to_be_bytes(), &hash[..8]].concat())
}

/// Returns the index in a serial number from [`serial`]. Serial numbers have no leading zeros.
fn issued_at(serial: &[u8]) -> Index {
    let index: &[u8] = match serial.len().checked_sub(8) {
        Some(length) if length <= 8 => &serial[..length],
        _ => &[],
    };

    let mut number = 0;
    for byte in index {
        number = number << 8 | u64::from(*byte);
    }
    Index(number)
}

fn parse_role(text: &str) -> Option<Role> {
    [Role::Manager, Role::Worker]
        .into_iter()
        .find(|role| role.to_string() == text)
}
