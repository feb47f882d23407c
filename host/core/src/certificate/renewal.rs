//! When the ACME server wants a certificate to be renewed (RFC 9773), and when to ask it again.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Certificate, Issued, Schedule, Source, needed_at, obstacle, plausible};
use crate::id::CertificateId;
use crate::limits::{
    ACME_RENEWAL_AGE_MIN, ACME_RENEWAL_CHECK_DELAY_DEFAULT, ACME_RENEWAL_CHECK_DELAY_MAX,
    ACME_RENEWAL_CHECK_DELAY_MIN, ACME_RENEWAL_CHECK_OUTAGE_DELAYS_S, ACME_RENEWAL_MARGIN_PARTS,
};
use crate::state::ClusterState;
use crate::time::Timestamp;
use crate::version::ClusterVersion;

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

/// Whose renewal information to request.
#[derive(Debug, Default, PartialEq)]
pub struct RenewalChecks {
    /// The certificate that has waited longest.
    pub due: Option<CertificateId>,
    /// When the next one is due if the state does not change.
    pub wake_at: Option<Timestamp>,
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

/// Decides for which certificate the leader asks next. Only certificates that it would renew count.
pub fn renewal_checks(state: &ClusterState, now: Timestamp) -> RenewalChecks {
    let is_stored = state.cluster_version() >= ClusterVersion::V0_4;
    let Some(acme) = state.acme().filter(|_| is_stored) else {
        return RenewalChecks::default();
    };
    let hosts = state.route_hosts();
    let own: Vec<&Issued> = state
        .certificates_from(Source::Own)
        .filter_map(Certificate::served)
        .collect();

    let mut timers = Schedule::default();
    let mut due = Vec::new();
    for row in state.certificates_from(Source::Acme) {
        let is_current = row.issued.as_ref().is_some_and(|issued| {
            issued.origin == acme.settings.directory && now < issued.not_after
        });
        if !is_current || !hosts.contains(row.name.as_str()) || obstacle(state, &row.name).is_some()
        {
            continue;
        }

        let check_at = row.renewal.as_ref().map(|renewal| renewal.check_at);
        let at = plausible(
            check_at.unwrap_or_default(),
            now,
            ACME_RENEWAL_CHECK_DELAY_MAX,
        );
        let at = at.max(needed_at(&own, &row.name));
        if timers.is_due(at.max(acme.pause_end(now)), now) {
            due.push((at, row.id));
        }
    }

    RenewalChecks {
        due: due.into_iter().min().map(|(_, id)| id),
        wake_at: timers.wake_at,
    }
}
