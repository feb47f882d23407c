//! Divides the requests of a route among the services that have it.
//!
//! A service with a weight gets that percentage. The rest goes to one service without a weight: the one
//! that got the route first. A new service therefore takes no request away by accident.
use std::collections::BTreeMap;

use super::HttpTarget;
use crate::id::ServiceId;
use crate::limits::WEIGHT_MAX;
use crate::spec::RouteRules;
use crate::view::{ServedRoute, ServiceRoute};

pub(super) struct Claim<'a> {
    pub service: &'a ServiceRoute,
    pub served: &'a ServedRoute,
}

/// Returns the relative share for each weight. The weights are in the order in which their services got the route.
pub fn divide(weights: &[Option<u8>]) -> Vec<u8> {
    if weights.len() == 1 {
        return vec![WEIGHT_MAX];
    }

    let given = weights.iter().flatten().copied();
    let mut rest = given.fold(WEIGHT_MAX, u8::saturating_sub);

    let mut shares = Vec::new();
    for weight in weights {
        shares.push(weight.unwrap_or_else(|| std::mem::take(&mut rest)));
    }
    shares
}

pub(super) fn shares(mut claims: Vec<Claim>) -> Vec<(HttpTarget, u32)> {
    let can_serve = |claim: &Claim| claim.served.weight != Some(0) && claim.is_available();
    if claims.iter().any(can_serve) {
        claims.retain(can_serve);
    }

    claims.sort_by_key(|claim| claim.served.since);
    let weights: Vec<_> = claims.iter().map(|claim| claim.served.weight).collect();

    let mut targets = Vec::new();
    for (claim, share) in claims.iter().zip(divide(&weights)) {
        if share > 0 {
            targets.push((claim.target(), share.into()));
        }
    }
    targets
}

/// Each kind of rule comes from the first service that has one. So a new release that lacks a rule exposes nothing.
pub(super) fn rules(claims: &[Claim]) -> RouteRules {
    let mut routes = Vec::from_iter(claims.iter().map(|claim| claim.served));
    routes.sort_by_key(|served| served.since);

    let mut rules = RouteRules::default();
    for own in routes.iter().map(|served| &served.route.rules) {
        if rules.allow.is_empty() {
            rules.allow.clone_from(&own.allow);
        }
        if rules.users.is_empty() {
            rules.users.clone_from(&own.users);
        }
        if rules.sticky.is_none() {
            rules.sticky.clone_from(&own.sticky);
        }
        rules.access = rules.access.or(own.access);
        rules.compress |= own.compress;
    }

    // A new service must not take the requests away with a redirect.
    rules.redirect = routes
        .first()
        .and_then(|first| first.route.rules.redirect.clone());
    rules
}

pub(super) fn strips(claims: &[Claim]) -> BTreeMap<ServiceId, String> {
    let all = claims
        .iter()
        .map(|claim| (claim.service.id, claim.served.route.rules.strip.clone()));
    all.filter(|(_, strip)| !strip.is_empty()).collect()
}

impl Claim<'_> {
    fn target(&self) -> HttpTarget {
        HttpTarget {
            service: self.service.id,
            port: self.served.port,
            follows_http_port: self.served.route.port.is_none(),
            protocol: self.served.route.protocol,
        }
    }

    /// Requests wait for a service without a weight. Otherwise each of its restarts would send all requests
    /// to a release that is only being tried.
    fn is_available(&self) -> bool {
        !self.service.backends.is_empty()
            || (self.served.weight.is_none() && self.service.expects_tasks)
    }
}
