//! Asks the ACME server when to renew a certificate (RFC 9773). `minicloud_core::certificate` decides what
//! follows from the answer.
//!
//! The request needs no account, so it also works after the contact address has changed.
use instant_acme::CertificateIdentifier;
use minicloud_core::certificate::{AcmeSettings, Cause, Certificate, Issued, RenewalAnswer};
use minicloud_core::time::Timestamp;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tracing::info;
use x509_parser::extensions::ParsedExtension;

use super::acme_client::AcmeClient;
use super::failed::Failed;

/// A failure is no problem of the certificate, which is then renewed at the usual time.
pub(super) async fn ask(row: &Certificate, settings: &AcmeSettings) -> RenewalAnswer {
    let Some(id) = row.issued.as_ref().and_then(identifier) else {
        return RenewalAnswer::Unavailable;
    };

    let Failed { cause, reason } = match request(&id, settings).await {
        Ok(answer) => return answer,
        Err(error) => Failed::of(&error),
    };
    info!(host = row.name, reason, "cannot get renewal information");
    match cause {
        Cause::Outage => RenewalAnswer::Outage,
        Cause::RateLimit(delay) => RenewalAnswer::RateLimit(delay),
        Cause::Refusal | Cause::Validation => RenewalAnswer::Unavailable,
    }
}

/// Returns `None` if the certificate does not name the key of its issuer.
pub(super) fn identifier(issued: &Issued) -> Option<CertificateIdentifier<'static>> {
    let der = CertificateDer::from_pem_slice(issued.chain.as_bytes()).ok()?;
    let (_, leaf) = x509_parser::parse_x509_certificate(&der).ok()?;

    let mut extensions = leaf.iter_extensions();
    let key = extensions.find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(authority) => authority.key_identifier.as_ref(),
        _ => None,
    })?;
    Some(CertificateIdentifier::new(
        key.0.into(),
        leaf.raw_serial().into(),
    ))
}

async fn request(
    id: &CertificateIdentifier<'_>,
    settings: &AcmeSettings,
) -> anyhow::Result<RenewalAnswer> {
    let roots = settings.roots.clone();
    let client = spawn_blocking(move || AcmeClient::new(roots.as_deref())).await??;

    let directory = client.get(&settings.directory).await?;
    let Some(url) = directory["renewalInfo"].as_str() else {
        return Ok(RenewalAnswer::Unavailable);
    };

    let url = format!("{}/{id}", url.trim_end_matches('/'));
    let window = &client.get(&url).await?["suggestedWindow"];
    Ok(match time(&window["start"]).zip(time(&window["end"])) {
        Some((start, end)) => RenewalAnswer::Window {
            start,
            end,
            retry_after: client.retry_after(),
        },
        None => RenewalAnswer::Unavailable,
    })
}

/// Reads a time in the format of RFC 3339.
fn time(value: &Value) -> Option<Timestamp> {
    let time: jiff::Timestamp = value.as_str()?.parse().ok()?;
    Some(Timestamp(time.as_millisecond().try_into().unwrap_or(0)))
}
