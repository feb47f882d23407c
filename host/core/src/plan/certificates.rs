//! Decides which automatic certificates to create, obtain and remove. The leader calls [`schedule`].
mod previews;
mod renewal;

use std::collections::BTreeSet;

use crate::certificate::{Certificate, Issued, Source, plausible};
use crate::id::CertificateId;
use crate::limits::{
    ACME_ORDER_BURST, ACME_ORDER_INTERVAL, ACME_RETRY_AFTER_MAX, CERTIFICATES_PER_SOURCE_MAX,
    OWN_CERTIFICATE_OVERLAP,
};
use crate::state::{ClusterState, NodeStatus};
use crate::time::Timestamp;
pub use previews::exceeds_preview_budget;
use previews::{PreviewBudget, counts_until};
pub use renewal::{RenewalChecks, renewal_checks};

#[derive(Debug, Default, PartialEq)]
pub struct Schedule {
    pub steps: Vec<Step>,
    /// When the next step is due if the state does not change.
    pub wake_at: Option<Timestamp>,
}

#[derive(Debug, PartialEq)]
pub enum Step {
    /// Create the row for a host.
    Create(String),
    /// Have the local authority sign a certificate.
    Sign(CertificateId),
    /// Start or resume an ACME order.
    Order(CertificateId),
    Remove(CertificateId),
}

/// Why the cluster does not order a certificate for a public name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Wildcard,
    AcmeOff,
    /// No node could answer the challenge.
    NoNode,
}

pub fn schedule(state: &ClusterState, now: Timestamp) -> Schedule {
    schedule_replacing(state, &BTreeSet::new(), now)
}

/// Like [`schedule`], but the `outdated` certificates are due at once.
pub fn schedule_replacing(
    state: &ClusterState,
    outdated: &BTreeSet<CertificateId>,
    now: Timestamp,
) -> Schedule {
    let mut schedule = Schedule::default();
    let mut hosts = state.route_hosts();
    let own: Vec<&Issued> = state
        .certificates_from(Source::Own)
        .filter_map(Certificate::served)
        .collect();
    let authority = state.local_authority().map(|row| row.id.to_string());

    for source in [Source::Local, Source::Acme] {
        let (mut unused, mut budget) = (Vec::new(), PreviewBudget::of(state, source, now));
        for row in state.certificates_from(source) {
            let has_route = hosts.remove(row.name.as_str());
            let needed_at = needed_at(&own, &row.name);

            if !has_route || !schedule.is_due(needed_at, now) {
                unused.push(row);
            } else if source == Source::Local {
                let origin = authority.as_deref().filter(|_| !outdated.contains(&row.id));
                schedule.add(Step::Sign(row.id), sign_at(row, origin, now), now);
            } else if let Some(at) = order_at(state, row, outdated, now) {
                match state.preview_at(&row.name) {
                    Some(_) => schedule.order_for_preview(state, row, at, &mut budget, now),
                    None => schedule.add(Step::Order(row.id), at, now),
                }
            }
        }

        let room =
            CERTIFICATES_PER_SOURCE_MAX.saturating_sub(state.certificates_from(source).count());
        let missing = schedule.missing_hosts(&hosts, source, &own, now);
        let (of_previews, mut missing): (Vec<_>, Vec<_>) = missing
            .into_iter()
            .partition(|host| state.preview_at(host).is_some());
        missing.extend(of_previews.into_iter().take(budget.rows));
        let lacking = missing.len().saturating_sub(room);
        for (position, row) in unused.into_iter().enumerate() {
            let at = if position < lacking {
                now
            } else {
                kept_until(row, now)
            };
            schedule.add(Step::Remove(row.id), at, now);
        }
        schedule
            .steps
            .extend(missing.into_iter().take(room).map(Step::Create));
    }
    schedule
}

pub fn obstacle(state: &ClusterState, host: &str) -> Option<Obstacle> {
    let mut ready = state
        .nodes
        .values()
        .filter(|node| node.status == NodeStatus::Ready);
    if host.starts_with("*.") {
        Some(Obstacle::Wildcard)
    } else if state
        .acme()
        .is_none_or(|acme| acme.settings.email.is_none())
    {
        Some(Obstacle::AcmeOff)
    } else if !ready.any(|node| state.answers_routes(node)) {
        Some(Obstacle::NoNode)
    } else {
        None
    }
}

impl Schedule {
    fn add(&mut self, step: Step, at: Timestamp, now: Timestamp) {
        if self.is_due(at, now) {
            self.steps.push(step);
        }
    }

    /// Previews leave half of a burst of orders to the other hosts.
    fn order_for_preview(
        &mut self,
        state: &ClusterState,
        row: &Certificate,
        at: Timestamp,
        budget: &mut PreviewBudget,
        now: Timestamp,
    ) {
        let turn = state
            .acme()
            .filter(|_| row.order.is_none())
            .map(|acme| acme.next_order_at(now));
        let turn = turn.map(|at| at + ACME_ORDER_INTERVAL * (ACME_ORDER_BURST / 2));
        if !self.is_due(at.max(turn.unwrap_or_default()), now) {
            return;
        }

        if counts_until(row, now).is_none() {
            let Some(rest) = budget.orders.checked_sub(1) else {
                self.wake_at = self.wake_at.into_iter().chain(budget.grows_at).min();
                return;
            };
            budget.orders = rest;
        }
        self.steps.push(Step::Order(row.id));
    }

    /// Whether the time has come. If not, the leader wakes up then.
    fn is_due(&mut self, at: Timestamp, now: Timestamp) -> bool {
        if at > now {
            self.wake_at = Some(self.wake_at.map_or(at, |other| other.min(at)));
        }
        at <= now
    }

    /// Returns those of the hosts that need a certificate from this source now.
    fn missing_hosts(
        &mut self,
        hosts: &BTreeSet<&str>,
        source: Source,
        own: &[&Issued],
        now: Timestamp,
    ) -> Vec<String> {
        let mut missing = Vec::new();
        for host in hosts {
            if Source::of_host(host) == source && self.is_due(needed_at(own, host), now) {
                missing.push((*host).to_owned());
            }
        }
        missing
    }
}

/// A host needs an automatic certificate shortly before the user's own ones expire.
pub fn needed_at(own: &[&Issued], host: &str) -> Timestamp {
    let covering = own.iter().filter(|issued| issued.covers(host));
    let ends = covering.map(|issued| {
        issued
            .renew_at()
            .max(issued.not_after - OWN_CERTIFICATE_OVERLAP)
    });
    ends.max().unwrap_or_default()
}

fn sign_at(row: &Certificate, authority: Option<&str>, now: Timestamp) -> Timestamp {
    match &row.issued {
        // The clock of an earlier leader was ahead.
        Some(issued) if issued.not_before > now => retry_at(row, now),
        _ => due_at(row, authority, now),
    }
}

fn order_at(
    state: &ClusterState,
    row: &Certificate,
    outdated: &BTreeSet<CertificateId>,
    now: Timestamp,
) -> Option<Timestamp> {
    if obstacle(state, &row.name).is_some() {
        return None;
    }

    let acme = state.acme()?;
    let origin = (!outdated.contains(&row.id)).then_some(acme.settings.directory.as_str());
    let at = match row.order {
        Some(_) => retry_at(row, now),
        None => due_at(row, origin, now).max(acme.next_order_at(now)),
    };
    Some(at.max(acme.pause_end(now)))
}

/// A certificate is replaced at once unless it is from `origin`.
fn due_at(row: &Certificate, origin: Option<&str>, now: Timestamp) -> Timestamp {
    match &row.issued {
        Some(issued) if Some(issued.origin.as_str()) == origin => {
            row.renew_at().unwrap_or_default().max(retry_at(row, now))
        }
        _ => retry_at(row, now),
    }
}

fn retry_at(row: &Certificate, now: Timestamp) -> Timestamp {
    row.failure
        .as_ref()
        .map(|failure| plausible(failure.retry_at, now, ACME_RETRY_AFTER_MAX))
        .unwrap_or_default()
}

/// A route that returns must cause neither a new order nor an early retry.
fn kept_until(row: &Certificate, now: Timestamp) -> Timestamp {
    match (row.source, &row.issued) {
        (Source::Acme, Some(issued)) => issued.not_after.max(retry_at(row, now)),
        (Source::Acme, None) => retry_at(row, now),
        _ => Timestamp(0),
    }
}
