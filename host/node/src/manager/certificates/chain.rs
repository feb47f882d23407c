//! Reads and checks a chain of certificates with its key. Every certificate passes here before it is stored.
use base64::prelude::{BASE64_STANDARD, Engine};
use minicloud_core::certificate::{Issued, SealedKey};
use minicloud_core::limits::CERTIFICATE_BYTES_MAX;
use minicloud_core::spec::is_host_name;
use minicloud_core::time::Timestamp;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use x509_parser::prelude::{ASN1Time, GeneralName, X509Certificate};

/// The bytes in one line of PEM (RFC 7468).
const PEM_LINE_BYTES: usize = 48;

/// A chain that matches its key and has not expired.
pub struct Chain {
    /// Contains only the certificates, even if the original text also had a key.
    pem: String,
    pub hosts: Vec<String>,
    pub not_before: Timestamp,
    not_after: Timestamp,
    checked_at: Timestamp,
    /// Why clients may reject the intermediates. They can know other ones, so this is not an error.
    pub warning: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    #[error(
        "invalid certificate: use X.509 version 3 in PEM format, with at most {CERTIFICATE_BYTES_MAX} bytes"
    )]
    Certificate,
    #[error(
        "invalid private key: use RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519, in PEM format and without a passphrase"
    )]
    Key,
    #[error(
        "the key does not belong to the first certificate; check the files, and put intermediates last"
    )]
    Mismatch,
    #[error("the certificate expired on {0}; use a current one, or correct the clock of this node")]
    Expired(String),
    #[error(
        "the certificate is not for servers; use one with serverAuth in its extended key usage"
    )]
    Usage,
}

impl Chain {
    /// `key` is in DER format.
    pub fn check(pem: &str, key: &[u8], now: Timestamp) -> Result<Chain, ChainError> {
        if pem.len() > CERTIFICATE_BYTES_MAX {
            return Err(ChainError::Certificate);
        }
        let pem = minicloud_core::pem::clean(pem).map_err(|_| ChainError::Certificate)?;
        let certified = certified_key(&pem, key)?;

        let mut pem = String::new();
        let mut parsed = Vec::new();
        for der in &certified.cert {
            parsed.push(parse(der)?);
            push_pem(&mut pem, der);
        }

        let (leaf, intermediates) = parsed.split_first().ok_or(ChainError::Certificate)?;
        let validity = leaf.validity();
        if timestamp(validity.not_after) <= now {
            return Err(ChainError::Expired(validity.not_after.to_string()));
        }
        if let Ok(Some(usage)) = leaf.extended_key_usage()
            && !usage.value.server_auth
        {
            return Err(ChainError::Usage);
        }

        Ok(Chain {
            pem,
            hosts: hosts(leaf),
            not_before: timestamp(validity.not_before),
            not_after: timestamp(validity.not_after),
            checked_at: now,
            warning: check_intermediates(leaf, intermediates, now),
        })
    }

    pub fn into_issued(self, key: SealedKey, origin: String) -> Issued {
        Issued {
            chain: self.pem,
            key,
            hosts: self.hosts,
            origin,
            not_before: self.not_before,
            not_after: self.not_after,
            obtained_at: self.checked_at,
        }
    }
}

/// Prepares a chain and its key for TLS.
pub(super) fn certified_key(pem: &str, key: &[u8]) -> Result<CertifiedKey, ChainError> {
    let mut chain = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        chain.push(certificate.map_err(|_| ChainError::Certificate)?);
    }

    let key = PrivateKeyDer::try_from(key).map_err(|_| ChainError::Key)?;
    let signer = any_supported_type(&key).map_err(|_| ChainError::Key)?;
    let certified = CertifiedKey::new(chain, signer);
    match certified.keys_match() {
        Ok(()) => Ok(certified),
        Err(rustls::Error::InconsistentKeys(_)) => Err(ChainError::Mismatch),
        Err(_) => Err(ChainError::Certificate),
    }
}

fn parse(der: &[u8]) -> Result<X509Certificate<'_>, ChainError> {
    match x509_parser::parse_x509_certificate(der) {
        Ok(([], certificate)) => Ok(certificate),
        _ => Err(ChainError::Certificate),
    }
}

fn check_intermediates(
    leaf: &X509Certificate<'_>,
    intermediates: &[X509Certificate<'_>],
    now: Timestamp,
) -> Option<String> {
    let is_current_issuer = |other: &X509Certificate<'_>| {
        other.subject().as_raw() == leaf.issuer().as_raw()
            && now < timestamp(other.validity().not_after)
    };
    if intermediates.is_empty() || intermediates.iter().any(is_current_issuer) {
        return None;
    }
    Some("clients may reject the certificate: its issuer has expired or is not in the file; add the certificate again with current intermediates".to_owned())
}

fn hosts(certificate: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(names)) = certificate.subject_alternative_name() else {
        return Vec::new();
    };

    let mut hosts = Vec::new();
    for name in &names.value.general_names {
        if let GeneralName::DNSName(name) = name {
            hosts.push(name.to_ascii_lowercase());
        }
    }
    hosts.retain(|host| is_host_name(host.strip_prefix("*.").unwrap_or(host)));
    hosts
}

fn push_pem(pem: &mut String, der: &[u8]) {
    pem.push_str("-----BEGIN CERTIFICATE-----\n");
    for line in der.chunks(PEM_LINE_BYTES) {
        BASE64_STANDARD.encode_string(line, pem);
        pem.push('\n');
    }
    pem.push_str("-----END CERTIFICATE-----\n");
}

fn timestamp(time: ASN1Time) -> Timestamp {
    let seconds = u64::try_from(time.timestamp()).unwrap_or(0);
    Timestamp(seconds.saturating_mul(1_000))
}
