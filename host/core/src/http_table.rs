//! Finds the service for an HTTP request, by its host and path.
//!
//! Each node builds this table from its view.
mod shares;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::id::ServiceId;
use crate::spec::{HttpVersion, RouteRules};
use crate::view::{Routes, ServedRoute, ServiceRoute};
use shares::{Claim, rules, shares, strips};

pub use shares::divide;

/// 2^64 divided by the golden ratio. Its multiples are spread evenly, and have no short period.
const GOLDEN_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// Cloning takes constant time.
#[derive(Clone, Debug, Default)]
pub struct HttpTable {
    /// The routes of each host, the longest path first.
    names: Arc<BTreeMap<String, Vec<PathRoute>>>,
    /// The same for wildcards, without their `*.`.
    wildcards: Arc<BTreeMap<String, Vec<PathRoute>>>,
    /// The routes that have rules, by host and path.
    rules: Arc<BTreeMap<String, RulesByPath>>,
}

type RulesByPath = BTreeMap<String, Rules>;

#[derive(Debug)]
struct Rules {
    of_all: Option<Arc<RouteRules>>,
    /// Each service gets the path that it expects.
    strips: BTreeMap<ServiceId, String>,
}

#[derive(Debug)]
pub struct PathRoute {
    pub path: String,
    /// The targets that get requests, with their relative shares.
    pub targets: Vec<(HttpTarget, u32)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpTarget {
    pub service: ServiceId,
    pub port: u16,
    /// Whether the route names no port, so that the HTTP port of each task applies.
    pub follows_http_port: bool,
    pub protocol: Option<HttpVersion>,
}

impl HttpTable {
    pub fn new(routes: &Routes) -> HttpTable {
        let mut claims: BTreeMap<_, Vec<Claim>> = BTreeMap::new();
        for service in routes.services.values() {
            for served in &service.http_routes {
                // A path sorts after its prefixes.
                let key = (&served.route.host, Reverse(&served.route.path));
                claims
                    .entry(key)
                    .or_default()
                    .push(Claim { service, served });
            }
        }

        let mut names: BTreeMap<String, Vec<PathRoute>> = BTreeMap::new();
        let mut wildcards = BTreeMap::new();
        let mut rules_by_host: BTreeMap<String, RulesByPath> = BTreeMap::new();
        for ((host, Reverse(path)), claims) in claims {
            let rules = rules(&claims);
            let of_all = (!rules.is_empty()).then(|| Arc::new(rules));
            let strips = strips(&claims);
            if of_all.is_some() || !strips.is_empty() {
                let of_host = rules_by_host.entry(host.clone()).or_default();
                of_host.insert(path.clone(), Rules { of_all, strips });
            }

            let paths = match host.strip_prefix("*.") {
                Some(domain) => wildcards.entry(domain.to_owned()),
                None => names.entry(host.clone()),
            };
            paths.or_default().push(PathRoute {
                path: path.clone(),
                targets: shares(claims),
            });
        }

        HttpTable {
            names: Arc::new(names),
            wildcards: Arc::new(wildcards),
            rules: Arc::new(rules_by_host),
        }
    }

    /// Whether this change of a service can change the table.
    pub fn depends_on(old: Option<&ServiceRoute>, new: Option<&ServiceRoute>) -> bool {
        fn inputs(service: Option<&ServiceRoute>) -> Option<(&[ServedRoute], bool, bool)> {
            let service = service.filter(|service| !service.http_routes.is_empty())?;
            let has_backends = !service.backends.is_empty();
            Some((&service.http_routes, has_backends, service.expects_tasks))
        }
        inputs(old) != inputs(new)
    }

    /// Returns the longest match. A name comes before a wildcard. `host` must be in lower case.
    pub fn find(&self, host: &str, path: &str) -> Option<&PathRoute> {
        self.of_host(host).find(|route| route.covers(path))
    }

    /// Returns the rules of a route that [`HttpTable::find`] has returned for this host.
    pub fn rules(&self, host: &str, route: &PathRoute) -> Option<&Arc<RouteRules>> {
        self.rules_of(host, route)?.of_all.as_ref()
    }

    /// Returns the start of the path that a service of such a route does not get.
    pub fn strip(&self, host: &str, route: &PathRoute, service: ServiceId) -> Option<&str> {
        Some(self.rules_of(host, route)?.strips.get(&service)?)
    }

    fn rules_of(&self, host: &str, route: &PathRoute) -> Option<&Rules> {
        if self.rules.is_empty() {
            return None;
        }

        let mut of_name = self.names.get(host).into_iter().flatten();
        let of_host = if of_name.any(|own| own.path == route.path) {
            self.rules.get(host)
        } else {
            self.rules.get(&format!("*.{}", host.split_once('.')?.1))
        };
        of_host?.get(&route.path)
    }

    pub fn has_host(&self, host: &str) -> bool {
        self.of_host(host).next().is_some()
    }

    /// Whether a route of the host admits only the visitors that a manager knows.
    pub fn has_access_rule(&self, host: &str) -> bool {
        let mut rules = self
            .of_host(host)
            .filter_map(|route| self.rules(host, route));
        rules.any(|rules| rules.access.is_some())
    }

    pub fn has_paths(&self, host: &str) -> bool {
        self.of_host(host).any(|route| !route.path.is_empty())
    }

    pub fn has_same_hosts(&self, other: &HttpTable) -> bool {
        if Arc::ptr_eq(&self.names, &other.names) {
            return true;
        }
        self.names.keys().eq(other.names.keys()) && self.wildcards.keys().eq(other.wildcards.keys())
    }

    fn of_host(&self, host: &str) -> impl Iterator<Item = &PathRoute> + use<'_> {
        let wildcard = host
            .split_once('.')
            .and_then(|(_, domain)| self.wildcards.get(domain));
        self.names.get(host).into_iter().chain(wildcard).flatten()
    }
}

impl PathRoute {
    /// Returns the target for the request with this number, or `None` if all weights are 0.
    pub fn target(&self, request_number: u64) -> Option<HttpTarget> {
        let total: u64 = self
            .targets
            .iter()
            .map(|(_, share)| u64::from(*share))
            .sum();
        let fraction = request_number.wrapping_mul(GOLDEN_STEP) >> 32;
        let mut position = (fraction * total) >> 32;

        for (target, share) in &self.targets {
            match position.checked_sub(u64::from(*share)) {
                Some(rest) => position = rest,
                None => return Some(*target),
            }
        }
        None
    }

    /// `/api` covers `/api` and `/api/users`, but not `/apis`.
    fn covers(&self, path: &str) -> bool {
        let rest = path.strip_prefix(&self.path);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}
