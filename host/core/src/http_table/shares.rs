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
    if let [only] = &claims[..] {
        return vec![(only.target(), WEIGHT_MAX.into())];
    }

    claims.sort_by_key(|claim| claim.served.since);
    claims.retain(|claim| claim.served.weight != Some(0));
    if claims.iter().any(Claim::is_available) {
        claims.retain(Claim::is_available);
    }

    let weights = claims.iter().filter_map(|claim| claim.served.weight);
    let mut rest = weights.fold(WEIGHT_MAX, u8::saturating_sub);

    let mut targets = Vec::new();
    for claim in claims {
        let share = claim
            .served
            .weight
            .unwrap_or_else(|| std::mem::take(&mut rest));
        if share > 0 {
            targets.push((claim.target(), share.into()));
        }
    }
    targets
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
