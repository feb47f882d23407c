//! Divides the requests of a route among the services that have it.
//!
//! A service with a weight gets that percentage. The rest goes to one service without a weight: the one
//! that got the route first. A new service therefore takes no request away by accident.
use super::HttpTarget;
use crate::limits::WEIGHT_MAX;
use crate::view::{ServedRoute, ServiceRoute};

pub(super) struct Claim<'a> {
    pub service: &'a ServiceRoute,
    pub served: &'a ServedRoute,
}

pub(super) fn shares(mut claims: Vec<Claim>) -> Vec<(HttpTarget, u32)> {
    claims.sort_by_key(|claim| claim.served.since);
    claims.retain(|claim| claim.served.weight != Some(0));
    if claims.iter().any(Claim::is_available) {
        claims.retain(Claim::is_available);
    }

    let weights = claims.iter().filter_map(|claim| claim.served.weight);
    let mut rest = weights.fold(WEIGHT_MAX, u8::saturating_sub);

    let mut targets = Vec::new();
    for Claim { service, served } in claims {
        let share = served.weight.unwrap_or_else(|| std::mem::take(&mut rest));
        let target = HttpTarget {
            service: service.id,
            port: served.port,
            follows_http_port: served.route.port.is_none(),
            protocol: served.route.protocol,
        };
        if share > 0 {
            targets.push((target, share.into()));
        }
    }
    targets
}

impl Claim<'_> {
    /// Requests wait for a service without a weight. Otherwise each of its restarts would send all requests
    /// to a release that is only being tried.
    fn is_available(&self) -> bool {
        !self.service.backends.is_empty()
            || (self.served.weight.is_none() && self.service.expects_tasks)
    }
}
