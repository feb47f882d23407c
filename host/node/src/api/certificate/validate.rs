//! Checks the certificates and the settings of ACME in requests.
use http::Uri;
use minicloud_client::types::AddCertificate;
use minicloud_core::certificate::AcmeChange;
use minicloud_core::limits::CERTIFICATE_BYTES_MAX;
use minicloud_core::spec::is_host_name;
use minicloud_core::time::Timestamp;
use minicloud_service_spec::authorities::{clean_pem, has_valid_certificates};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use zeroize::Zeroizing;

use crate::api::error::ApiError;
use crate::limits::{ACME_SETTING_BYTES_MAX, CERTIFICATE_CLOCK_SKEW_MAX};
use crate::manager::certificates::chain::{Chain, ChainError};

pub(super) fn check_certificate(
    request: &AddCertificate,
    now: Timestamp,
) -> Result<(Chain, PrivateKeyDer<'static>), ApiError> {
    if !is_host_name(&request.name) {
        return Err(ApiError::invalid(
            "invalid certificate name: use a name such as shop or example.com",
        ));
    }

    let chain = clean_pem("certificate", &request.chain)?;
    let key = Zeroizing::new(clean_pem("private key", &request.key)?);

    let invalid = |error: ChainError| ApiError::invalid(error.to_string());
    let key = match PrivateKeyDer::from_pem_slice(key.as_bytes()) {
        Ok(key) if request.key.len() <= CERTIFICATE_BYTES_MAX => key,
        _ => return Err(invalid(ChainError::Key)),
    };
    let mut chain = Chain::check(&chain, key.secret_der(), now).map_err(invalid)?;

    // Clients ignore a name such as `*.localhost`, so it must not replace working certificates.
    chain.hosts.retain(|host| {
        host.strip_prefix("*.")
            .is_none_or(|domain| domain.contains('.'))
    });
    if chain.hosts.is_empty() {
        return Err(ApiError::invalid(
            "the certificate names no host that clients accept; use one with names such as example.com or *.example.com in its subjectAltName",
        ));
    }
    if chain.not_before > now + CERTIFICATE_CLOCK_SKEW_MAX {
        return Err(ApiError::invalid(
            "the certificate is not valid yet; add it later, or correct the clock of this node",
        ));
    }
    Ok((chain, key))
}

/// Also replaces the roots with clean PEM, in which every manager finds all certificates.
pub(crate) fn check_acme(change: &mut AcmeChange) -> Result<(), ApiError> {
    if let Some(roots) = &mut change.roots {
        let cleaned = clean_pem("file for --acme-ca", roots)?;
        // Blank text is invalid, but an empty one would remove the roots.
        if !cleaned.is_empty() {
            *roots = cleaned;
        }
    }

    let fails = |value: &Option<String>, is_valid: fn(&str) -> bool| {
        value
            .as_ref()
            .is_some_and(|text| !text.is_empty() && !is_valid(text))
    };

    let error = if fails(&change.email, is_email) {
        "invalid address for --acme-email: use one such as admin@example.com, or none"
    } else if fails(&change.directory, is_https_url) {
        "invalid URL for --acme-directory: use one that starts with https://, or default"
    } else if fails(&change.roots, is_list_of_roots) {
        "invalid file for --acme-ca: use certificates in PEM format, without a private key"
    } else {
        return Ok(());
    };
    Err(ApiError::invalid(error))
}

fn is_email(text: &str) -> bool {
    let (user, domain) = text.split_once('@').unwrap_or_default();
    let is_user = !user.is_empty() && user.bytes().all(|c| c.is_ascii_graphic());
    is_user && is_host_name(&domain.to_ascii_lowercase()) && text.len() <= ACME_SETTING_BYTES_MAX
}

fn is_https_url(text: &str) -> bool {
    text.starts_with("https://")
        && text.len() <= ACME_SETTING_BYTES_MAX
        && text.parse::<Uri>().is_ok()
}

/// The text is stored without encryption, so it must not contain a key.
fn is_list_of_roots(pem: &str) -> bool {
    pem.len() <= CERTIFICATE_BYTES_MAX
        && !pem.contains("PRIVATE KEY-----")
        && has_valid_certificates(pem)
}
