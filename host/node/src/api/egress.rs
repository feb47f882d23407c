//! Checks the egress settings in requests.
use minicloud_core::spec::EgressChange;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::error::ApiError;

pub fn check_authorities(change: &EgressChange) -> Result<(), ApiError> {
    for pem in &change.authorities_add {
        if let Some(problem) = authority_problem(pem, "--egress-ca") {
            return Err(ApiError::invalid(problem));
        }
    }
    Ok(())
}

/// Says why tasks cannot get this file as their certificate authorities. `setting` is the flag or key that
/// names the file.
pub fn authority_problem(pem: &str, setting: &str) -> Option<String> {
    // The text is stored without encryption, and is sent to the nodes.
    if pem.contains("PRIVATE KEY-----") {
        return Some(format!(
            "the file of {setting} contains a private key; use a file with only certificates"
        ));
    }
    (!has_valid_certificates(pem))
        .then(|| format!("invalid file for {setting}: use certificates in PEM format"))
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
