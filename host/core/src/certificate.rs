//! The certificates of HTTP routes, as the state contains them.
//!
//! `plan::certificates` decides which host needs a certificate and when, and `failure` decides when to try
//! again. `renewal` has the times that an ACME server suggests. Nothing here parses a certificate or
//! decrypts a key; the managers do that.
mod acme;
mod failure;
mod renewal;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::id::{CertificateId, FileId, Index};
use crate::spec::{Fingerprint, Payload};
use crate::time::Timestamp;

pub use acme::{Acme, AcmeAccount, AcmeChange, AcmeSettings, Challenge, ChallengeKind, Order};
pub use failure::{Cause, Failure};
pub use renewal::{Renewal, RenewalAnswer};

/// The domains that the public DNS never contains (RFC 6761, 6762 and 8375, and ICANN for `internal`).
pub const LOCAL_DOMAINS: [&str; 7] = [
    "localhost",
    "test",
    "internal",
    "local",
    "home.arpa",
    "example",
    "invalid",
];

/// A certificate, or the attempt to get one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Certificate {
    pub id: CertificateId,
    /// Unique among the certificates of one source. An automatic certificate has the name of its host.
    pub name: String,
    pub source: Source,
    pub issued: Option<Issued>,
    pub order: Option<Order>,
    /// The challenge that the next order prefers.
    pub challenge_kind: ChallengeKind,
    pub failure: Option<Failure>,
    pub version: Index,
    /// `None` until the ACME server was asked about `issued`.
    #[serde(default)]
    pub renewal: Option<Renewal>,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Source {
    /// A user added the certificate.
    Own,
    Acme,
    /// The local authority signs the certificate.
    Local,
    /// The root of the local authority. Its key never leaves the managers.
    Authority,
}

/// A signed certificate with its key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Issued {
    /// The certificate and its intermediates, in PEM format.
    pub chain: String,
    pub key: SealedKey,
    /// The DNS names of the certificate, in lower case.
    pub hosts: Vec<String>,
    /// The URL of the ACME directory, or the id of the local authority. Empty for other sources.
    pub origin: String,
    pub not_before: Timestamp,
    pub not_after: Timestamp,
    pub obtained_at: Timestamp,
}

/// A private key that is encrypted like a secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SealedKey {
    /// The random id to which the encryption is bound. Each issued certificate has a new one.
    pub id: FileId,
    pub data: Payload,
    pub sealed_with: Fingerprint,
}

/// The commands for certificates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum CertificateChange {
    /// Writes a row. Precondition: the current row has the same version, or there is none and the
    /// version is 0.
    Put(Box<Certificate>),
    Remove(CertificateId),
    Configure(AcmeChange),
    /// Precondition: the cluster has these settings, and `replaces` is the key of its account.
    SetAccount {
        settings: AcmeSettings,
        replaces: Option<FileId>,
        account: Option<AcmeAccount>,
    },
}

impl Certificate {
    pub fn new(id: CertificateId, source: Source, name: &str) -> Certificate {
        Certificate {
            id,
            name: name.to_owned(),
            source,
            issued: None,
            order: None,
            challenge_kind: ChallengeKind::Http,
            failure: None,
            version: Index(0),
            renewal: None,
        }
    }

    /// Replaces the signed certificate, and ends the attempt to get it.
    pub fn succeed(&mut self, issued: Issued) {
        self.issued = Some(issued);
        self.order = None;
        self.failure = None;
        self.renewal = None;
    }

    /// Returns what the nodes that answer for routes get.
    pub fn served(&self) -> Option<&Issued> {
        self.issued
            .as_ref()
            .filter(|_| self.source != Source::Authority)
    }

    pub fn keys(&self) -> impl Iterator<Item = &SealedKey> {
        let ordered = self.order.iter().map(|order| &order.key);
        self.issued.iter().map(|issued| &issued.key).chain(ordered)
    }
}

impl Source {
    /// Returns where the host of a route gets its automatic certificate.
    pub fn of_host(host: &str) -> Source {
        for domain in LOCAL_DOMAINS {
            let rest = host.strip_suffix(domain);
            if rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.')) {
                return Source::Local;
            }
        }
        Source::Acme
    }

    pub fn is_automatic(self) -> bool {
        matches!(self, Source::Acme | Source::Local)
    }
}

impl Issued {
    /// Whether the certificate is for this host. Only a wildcard covers a wildcard.
    pub fn covers(&self, host: &str) -> bool {
        let parent = host.split_once('.').map(|(_, parent)| parent);
        self.hosts.iter().any(|name| match name.strip_prefix("*.") {
            Some(domain) => Some(domain) == parent,
            None => name == host,
        })
    }

    /// Returns the end of two thirds of the life. The time before the certificate was obtained does
    /// not count, because a backdated certificate could otherwise be due at once, again and again.
    pub fn renew_at(&self) -> Timestamp {
        let start = self.not_before.max(self.obtained_at);
        self.not_after - self.not_after.since(start) / 3
    }
}

/// Returns a number that identifies a set of certificates by the ids of their keys. It is 0 for none.
pub fn checksum(keys: impl Iterator<Item = FileId>) -> u64 {
    keys.fold(0, |sum, key| sum ^ key.0)
}

/// Returns the end of a delay. One far beyond its maximum was stored while a clock was ahead, and counts
/// as over. It could otherwise outlast the certificates.
pub(crate) fn plausible(end: Timestamp, now: Timestamp, delay_max: Duration) -> Timestamp {
    if end > now + delay_max * 2 { now } else { end }
}
