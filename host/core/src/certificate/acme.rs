//! The settings, the account and the orders of ACME (RFC 8555).
//!
//! They are in the state, so that a new leader continues where the previous one stopped.
use serde::{Deserialize, Serialize};

use super::{SealedKey, plausible};
use crate::limits::{ACME_ORDER_BURST, ACME_ORDER_INTERVAL, ACME_PAUSE_MAX};
use crate::time::Timestamp;

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Acme {
    pub settings: AcmeSettings,
    pub account: Option<AcmeAccount>,
    /// The server has asked for no requests before this time.
    pub paused_until: Timestamp,
    /// When a whole burst of orders is allowed again. Each order moves this time by one interval.
    pub refilled_at: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeSettings {
    /// `None` if ACME is off.
    pub email: Option<String>,
    pub directory: String,
    /// The roots that the server's own certificate must have, in PEM format. The default is those of
    /// the system.
    pub roots: Option<String>,
}

/// A change to the settings of ACME. Absent fields do not change, and an empty text removes a value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct AcmeChange {
    pub email: Option<String>,
    /// Another directory also removes the roots of the previous one.
    pub directory: Option<String>,
    pub roots: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AcmeAccount {
    pub url: String,
    pub key: SealedKey,
}

/// An order that the server has accepted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Order {
    pub url: String,
    /// The key of the future certificate.
    pub key: SealedKey,
    pub challenge: Option<Challenge>,
}

/// The proof that the cluster controls a host. It is public.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Challenge {
    pub token: String,
    pub key_authorization: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChallengeKind {
    /// HTTP-01, on port 80.
    Http,
    /// TLS-ALPN-01, on port 443 (RFC 8737).
    TlsAlpn,
}

impl Acme {
    /// Returns the earliest time at which a new order stays within the rate limit.
    pub fn next_order_at(&self, now: Timestamp) -> Timestamp {
        self.refill_end(now) - ACME_ORDER_INTERVAL * (ACME_ORDER_BURST - 1)
    }

    pub(crate) fn refill_end(&self, now: Timestamp) -> Timestamp {
        plausible(
            self.refilled_at,
            now,
            ACME_ORDER_INTERVAL * ACME_ORDER_BURST,
        )
    }

    pub fn pause_end(&self, now: Timestamp) -> Timestamp {
        plausible(self.paused_until, now, ACME_PAUSE_MAX)
    }
}

impl Default for AcmeSettings {
    fn default() -> AcmeSettings {
        AcmeSettings {
            email: None,
            directory: LETS_ENCRYPT.to_owned(),
            roots: None,
        }
    }
}

impl AcmeChange {
    pub fn is_empty(&self) -> bool {
        *self == AcmeChange::default()
    }

    pub fn applied_to(&self, mut settings: AcmeSettings) -> AcmeSettings {
        let value = |text: &String| (!text.is_empty()).then(|| text.clone());

        if let Some(email) = &self.email {
            settings.email = value(email);
        }
        if let Some(directory) = &self.directory {
            let directory = value(directory).unwrap_or_else(|| LETS_ENCRYPT.to_owned());
            if directory != settings.directory {
                settings.directory = directory;
                settings.roots = None;
            }
        }
        if let Some(roots) = &self.roots {
            settings.roots = value(roots);
        }
        settings
    }
}

impl ChallengeKind {
    pub fn other(self) -> ChallengeKind {
        match self {
            ChallengeKind::Http => ChallengeKind::TlsAlpn,
            ChallengeKind::TlsAlpn => ChallengeKind::Http,
        }
    }
}
