//! When the ACME server wants a certificate to be renewed (RFC 9773), and when to ask it again.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Certificate;
use crate::limits::{
    ACME_RENEWAL_AGE_MIN, ACME_RENEWAL_CHECK_DELAY_DEFAULT, ACME_RENEWAL_CHECK_DELAY_MAX,
    ACME_RENEWAL_CHECK_DELAY_MIN, ACME_RENEWAL_CHECK_OUTAGE_DELAYS_S, ACME_RENEWAL_MARGIN_PARTS,
};
use crate::time::Timestamp;

/// What the server has said about the issued certificate.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Renewal {
    /// The random time that was chosen in the last window of the server.
    pub at: Option<Timestamp>,
    /// The start and the end of that window.
    pub window: Option<(Timestamp, Timestamp)>,
    /// When to ask again.
    pub check_at: Timestamp,
    /// The number of temporary failures since the last answer.
    pub outages: u32,
}

/// The result of a request for renewal information.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenewalAnswer {
    Window {
        start: Timestamp,
        end: Timestamp,
        retry_after: Option<Duration>,
    },
    /// The server did not answer, or has a temporary problem.
    Outage,
    /// The server asks for no request during this time.
    RateLimit(Duration),
    /// The server has no renewal information, or its answer is invalid.
    Unavailable,
}

impl Certificate {
    /// Returns when the issued certificate is due: as the server suggests, or else after two thirds of its life.
    ///
    /// A window cannot make a new certificate due at once, again and again, or delay the renewal until
    /// no time is left for failures.
    pub fn renew_at(&self) -> Option<Timestamp> {
        let issued = self.issued.as_ref()?;
        let Some(suggested) = self.renewal.as_ref().and_then(|renewal| renewal.at) else {
            return Some(issued.renew_at());
        };

        let start = issued.not_before.max(issued.obtained_at);
        let margin = issued.not_after.since(start) / ACME_RENEWAL_MARGIN_PARTS;
        let earliest = start + margin.min(ACME_RENEWAL_AGE_MIN);
        Some(suggested.max(earliest).min(issued.not_after - margin))
    }

    /// Records an answer. `random` chooses the time in a new window. After a failure, the last window stays.
    pub fn record_renewal(&mut self, answer: RenewalAnswer, now: Timestamp, random: u64) {
        let renewal = self.renewal.get_or_insert_default();
        let outages = std::mem::take(&mut renewal.outages);

        let delay = match answer {
            RenewalAnswer::Window {
                start,
                end,
                retry_after,
            } if start < end => {
                // A new choice after each answer would favour the start of the window.
                if renewal.window != Some((start, end)) {
                    renewal.window = Some((start, end));
                    renewal.at = Some(Timestamp(start.0 + random % (end.0 - start.0)));
                }
                retry_after
            }
            RenewalAnswer::Outage => {
                renewal.outages = outages.saturating_add(1);
                let delay_s = ACME_RENEWAL_CHECK_OUTAGE_DELAYS_S.get(outages as usize);
                delay_s.copied().map(Duration::from_secs)
            }
            RenewalAnswer::RateLimit(delay) => Some(delay),
            RenewalAnswer::Window { .. } | RenewalAnswer::Unavailable => None,
        };

        let delay = delay.unwrap_or(ACME_RENEWAL_CHECK_DELAY_DEFAULT);
        renewal.check_at =
            now + delay.clamp(ACME_RENEWAL_CHECK_DELAY_MIN, ACME_RENEWAL_CHECK_DELAY_MAX);
    }
}
