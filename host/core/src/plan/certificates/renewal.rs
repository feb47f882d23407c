//! Decides when to ask the ACME server about the renewal of a certificate (RFC 9773).
use super::{Schedule, needed_at, obstacle};
use crate::certificate::{Certificate, Issued, Source, plausible};
use crate::id::CertificateId;
use crate::limits::ACME_RENEWAL_CHECK_DELAY_MAX;
use crate::state::ClusterState;
use crate::time::Timestamp;

/// Whose renewal information to request.
#[derive(Debug, Default, PartialEq)]
pub struct RenewalChecks {
    /// The certificate that has waited longest.
    pub due: Option<CertificateId>,
    /// When the next one is due if the state does not change.
    pub wake_at: Option<Timestamp>,
}

/// Decides for which certificate the leader asks next. Only certificates that it would renew count.
pub fn renewal_checks(state: &ClusterState, now: Timestamp) -> RenewalChecks {
    let Some(acme) = state.acme() else {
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
