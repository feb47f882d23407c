//! The certificates of routes. No response contains a private key.
use minicloud_core::certificate::Source;
use minicloud_core::id::CertificateId;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `POST /v1/certificates`
// It does not implement `Debug`, so that nobody prints the key by accident.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct AddCertificate {
    pub name: String,
    /// The certificate and then its intermediates, in PEM format.
    pub chain: String,
    /// The private key, in PEM format.
    pub key: String,
}

/// `GET /v1/certificates`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CertificateDetail {
    pub id: CertificateId,
    pub name: String,
    /// `own`, `acme`, `local` or `authority`.
    #[schema(value_type = String)]
    pub source: Source,
    pub hosts: Vec<String>,
    /// `valid`, `unused`, `expired`, `pending` or `missing`.
    pub status: String,
    /// Why the certificate cannot be obtained, renewed or used.
    pub problem: Option<String>,
    pub not_before_ms: Option<Timestamp>,
    pub not_after_ms: Option<Timestamp>,
    /// The time of the renewal, or of the next attempt after a failure.
    pub renew_at_ms: Option<Timestamp>,
    /// The certificate and its intermediates, in PEM format. Lists do not contain it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chain: Option<String>,
}
