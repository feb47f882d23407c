//! Checks the egress settings in requests.
use minicloud_core::spec::EgressChange;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::SpecError;

/// Returns the change with clean PEM, in which every node finds all certificates.
pub fn check_authorities(change: &EgressChange) -> Result<EgressChange, SpecError> {
    let mut change = change.clone();
    for pem in &mut change.authorities_add {
        if let Some(problem) = authority_problem(pem, "--egress-ca") {
            return Err(SpecError::invalid(problem));
        }
        *pem = clean_pem("file for --egress-ca", pem)?;
    }
    Ok(change)
}

/// Cleans the PEM in a request. `what` names it in the error.
pub fn clean_pem(what: &str, text: &str) -> Result<String, SpecError> {
    minicloud_core::pem::clean(text)
        .map_err(|error| SpecError::invalid(format!("invalid {what}: {error}")))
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
    match minicloud_core::pem::clean(pem) {
        Ok(pem) if has_valid_certificates(&pem) => None,
        Ok(_) => Some(format!(
            "invalid file for {setting}: use certificates in PEM format"
        )),
        Err(error) => Some(format!("invalid file for {setting}: {error}")),
    }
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
