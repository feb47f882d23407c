//! Checks the egress settings in requests.
use minicloud_core::spec::EgressChange;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::error::ApiError;

pub fn check_authorities(change: &EgressChange) -> Result<(), ApiError> {
    for pem in &change.authorities_add {
        // The text is stored without encryption, and is sent to the nodes.
        if pem.contains("PRIVATE KEY-----") {
            return Err(ApiError::invalid(
                "the file of --egress-ca contains a private key; use a file with only certificates",
            ));
        }
        if !has_valid_certificates(pem) {
            return Err(ApiError::invalid(
                "invalid file for --egress-ca: use certificates in PEM format",
            ));
        }
    }
    Ok(())
}

pub fn has_valid_certificates(pem: &str) -> bool {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        if !certificate.is_ok_and(|certificate| roots.add(certificate).is_ok()) {
            return false;
        }
    }
    !roots.is_empty()
}
