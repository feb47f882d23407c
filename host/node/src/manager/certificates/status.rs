//! Describes certificates, and why a host has none.
use std::collections::BTreeSet;

use minicloud_client::types::CertificateDetail;
use minicloud_core::certificate::{Certificate, Issued, Source};
use minicloud_core::limits::CERTIFICATES_PER_SOURCE_MAX;
use minicloud_core::plan::certificates::{Obstacle, exceeds_preview_budget, needed_at, obstacle};
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;

/// Returns a warning if the host has no valid certificate, and will not get one within a moment.
pub(crate) fn certificate_problem(
    state: &ClusterState,
    route_host: &str,
    now: Timestamp,
) -> Option<String> {
    if let Some(domain) = route_host
        .strip_prefix("*.")
        .filter(|domain| !domain.contains('.'))
    {
        return Some(format!(
            "clients do not accept a certificate for {route_host}; use a name such as *.apps.{domain}"
        ));
    }
    let mut served = state.certificates.values().filter_map(|row| row.served());
    if served.any(|issued| now < issued.not_after && issued.covers(route_host)) {
        return None;
    }

    let source = Source::of_host(route_host);
    let row = state.certificate_named(source, route_host);
    let reason = match why_not_obtained(state, route_host, row, now) {
        Some(reason) => reason,
        None if row.is_none()
            && state.certificates_from(source).count() >= CERTIFICATES_PER_SOURCE_MAX =>
        {
            format!(
                "the cluster has reached its limit of {CERTIFICATES_PER_SOURCE_MAX}; use a wildcard certificate"
            )
        }
        None if source == Source::Local => return None,
        None => "it is being ordered; see 'minicloud cert ls'".to_owned(),
    };
    Some(format!("{route_host} has no valid certificate: {reason}"))
}

/// Returns warnings for the routes that a change has left without a certificate.
pub(crate) fn new_problems(
    before: &ClusterState,
    after: &ClusterState,
    now: Timestamp,
) -> Vec<String> {
    let mut warnings = Vec::new();
    for host in after.route_hosts() {
        if certificate_problem(before, host, now).is_none() {
            warnings.extend(certificate_problem(after, host, now));
        }
    }
    warnings
}

/// `routed` contains the hosts of all routes.
pub(crate) fn detail(
    state: &ClusterState,
    routed: &BTreeSet<&str>,
    row: &Certificate,
    now: Timestamp,
) -> CertificateDetail {
    let issued = row.issued.as_ref();
    let is_used = is_used(state, routed, row, now);
    let is_renewed = is_used && row.source.is_automatic();
    let is_expired = issued.is_some_and(|issued| issued.not_after <= now);

    let problem = if is_renewed {
        why_not_obtained(state, &row.name, Some(row), now)
    } else {
        (is_expired && row.source == Source::Own)
            .then(|| "replace it with 'minicloud cert add'".to_owned())
    };
    let status = match issued {
        _ if is_expired => "expired",
        _ if !is_used => "unused",
        Some(_) => "valid",
        None if problem.is_some() => "missing",
        None => "pending",
    };

    let retry_at = row.failure.as_ref().map(|failure| failure.retry_at);
    CertificateDetail {
        id: row.id,
        name: row.name.clone(),
        source: row.source,
        hosts: issued.map_or_else(|| vec![row.name.clone()], |issued| issued.hosts.clone()),
        status: status.to_owned(),
        problem,
        not_before_ms: issued.map(|issued| issued.not_before),
        not_after_ms: issued.map(|issued| issued.not_after),
        renew_at_ms: retry_at.or(row.renew_at()).filter(|_| is_renewed),
        chain: issued.map(|issued| issued.chain.clone()),
    }
}

/// An automatic certificate is unused without its route, and while an own one with much life left replaces it.
fn is_used(
    state: &ClusterState,
    routed: &BTreeSet<&str>,
    row: &Certificate,
    now: Timestamp,
) -> bool {
    if !row.source.is_automatic() {
        return true;
    }

    let own: Vec<&Issued> = state
        .certificates_from(Source::Own)
        .filter_map(Certificate::served)
        .collect();
    routed.contains(row.name.as_str()) && needed_at(&own, &row.name) <= now
}

fn why_not_obtained(
    state: &ClusterState,
    host: &str,
    row: Option<&Certificate>,
    now: Timestamp,
) -> Option<String> {
    let failure = row.and_then(|row| row.failure.as_ref());
    if Source::of_host(host) == Source::Local {
        return failure.map(|failure| failure.reason.clone());
    }

    let acme = state.acme()?;
    let is_new =
        row.is_none_or(|row| row.issued.is_none() && row.order.is_none() && failure.is_none());
    let reason = match obstacle(state, host) {
        Some(Obstacle::Wildcard) => "wildcards cannot be ordered; use 'minicloud cert add'",
        Some(Obstacle::AcmeOff) => {
            "ACME is off; use 'minicloud update --acme-email ADDRESS' or 'minicloud cert add'"
        }
        Some(Obstacle::NoNode) => {
            "no node answers for routes; check 'minicloud update --route-nodes'"
        }
        None if exceeds_preview_budget(state, host, now) => {
            "previews have used up their certificates for this week; add a wildcard for their domain with 'minicloud cert add'"
        }
        None if is_new && now < acme.pause_end(now).max(acme.next_order_at(now)) => {
            "the order waits for the rate limit of the ACME server"
        }
        None => &failure?.reason,
    };
    Some(reason.to_owned())
}
