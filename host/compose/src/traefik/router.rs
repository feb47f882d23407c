//! One Traefik router: its routes, or the reason why it has none.
use std::num::NonZeroU16;

use minicloud_core::spec::{HttpRoute, HttpVersion};

use super::labels::{Objects, Options, names};
use super::middleware::Middlewares;
use super::rule::Rule;
use super::scope::Scope;
use super::sticky::Sticky;

/// The usual names of the entry points for ports 80 and 443. Labels do not define entry points.
const HTTP_ENTRY_POINTS: &[&str] = &["web", "http"];
const HTTPS_ENTRY_POINTS: &[&str] = &["websecure", "web-secure", "web-secured", "https"];

pub(super) struct Router {
    pub name: String,
    /// The error says why the router gives no route.
    pub routes: Result<Vec<HttpRoute>, String>,
    pub middlewares: Middlewares,
    pub rank: Rank,
    scopes: Vec<Scope>,
    /// Whether Traefik may refuse requests that match the rule.
    is_restricted: bool,
    /// Whether it gets requests without TLS, as it does behind a load balancer that ends TLS.
    serves_http: bool,
}

/// Among the routers that match a request by HTTPS, the one with the highest rank gets it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    serves_https: bool,
    priority: i64,
}

impl Router {
    /// `services` are the Traefik services in the labels of the same compose service.
    pub(super) fn new(
        name: String,
        options: &Options,
        services: &Objects,
        defined: &Objects,
    ) -> Router {
        let rule = Rule::parse(options.get("rule").map_or("", String::as_str));
        let mut middlewares = Middlewares::of(options, defined);
        let restriction = restriction(options, &middlewares);

        let is_restricted = restriction.is_some();
        let mut routes = match restriction.or(rule.problem) {
            _ if !options.contains_key("rule") => Err("it has no rule".to_owned()),
            Some(problem) => Err(problem),
            None => routes(&rule.scopes, options, services),
        };
        if let Ok(routes) = &mut routes {
            middlewares.apply(routes);
        }

        Router {
            name,
            is_restricted,
            serves_http: serves_http(options),
            routes,
            rank: rank(options, &middlewares),
            middlewares,
            scopes: rule.scopes,
        }
    }

    pub(super) fn count_scopes(&self) -> usize {
        self.scopes.len()
    }

    pub(super) fn only_redirects(&self) -> bool {
        self.middlewares.redirects && !self.rank.serves_https && !self.is_restricted
    }

    /// Whether a route of `other` would accept requests that Traefik may refuse because of this router.
    pub(super) fn is_bypassed_by(&self, other: &Router, route: &HttpRoute) -> bool {
        let takes_precedence = if self.is_restricted {
            self.rank >= other.rank
                || other.serves_http && self.rank.priority >= other.rank.priority
        } else {
            // The entry point for HTTP often only redirects, so its rules can be too wide.
            self.routes.is_err() && self.rank.serves_https && !other.rank.serves_https
        };
        takes_precedence && self.overlaps(route)
    }

    /// Whether a route of `other` would get the requests of this router, because it has no route itself.
    pub(super) fn falls_through_to(&self, other: &Router, route: &HttpRoute) -> bool {
        self.routes.is_err() && self.rank > other.rank && self.overlaps(route)
    }

    fn overlaps(&self, route: &HttpRoute) -> bool {
        self.scopes.iter().any(|scope| scope.overlaps(route))
    }
}

fn restriction(options: &Options, middlewares: &Middlewares) -> Option<String> {
    if names(options, "tls.options")
        .iter()
        .any(|name| name != "default")
    {
        Some("its TLS options may require a client certificate".to_owned())
    } else if names(options, "service") == ["noop@internal"] {
        Some("its service 'noop@internal' refuses all requests".to_owned())
    } else {
        middlewares.restriction.clone()
    }
}

fn serves_http(options: &Options) -> bool {
    let entry_points = names(options, "entrypoints");
    let has_tls = options
        .iter()
        .any(|(key, value)| key.starts_with("tls") && value != "false");
    !has_tls && (entry_points.is_empty() || has_one_of(&entry_points, HTTP_ENTRY_POINTS))
}

fn rank(options: &Options, middlewares: &Middlewares) -> Rank {
    let entry_points = names(options, "entrypoints");
    let serves_https = if entry_points.is_empty() {
        !middlewares.redirects || options.keys().any(|key| key.starts_with("tls"))
    } else {
        entry_points
            .iter()
            .any(|name| !HTTP_ENTRY_POINTS.contains(&name.as_str()))
    };

    // The default priority is the length of the rule.
    let length = options.get("rule").map_or(0, String::len);
    let priority = match options.get("priority").and_then(|text| text.parse().ok()) {
        None | Some(0) => i64::try_from(length).unwrap_or(i64::MAX),
        Some(priority) => priority,
    };
    Rank {
        serves_https,
        priority,
    }
}

fn routes(
    scopes: &[Scope],
    options: &Options,
    services: &Objects,
) -> Result<Vec<HttpRoute>, String> {
    let entry_points = names(options, "entrypoints");
    if let Some(name) = entry_points.first()
        && !has_one_of(
            &entry_points,
            &[HTTP_ENTRY_POINTS, HTTPS_ENTRY_POINTS].concat(),
        )
    {
        return Err(format!("its entry point '{name}' may not be public"));
    }
    if scopes.is_empty() {
        return Err("its rule matches no request".to_owned());
    }

    let service = service(options, services)?;
    let cookie = service.and_then(|options| Sticky::of(options).cookie);
    let mut routes = Vec::new();
    for scope in scopes {
        let mut route = scope.route()?;
        route.rules.sticky.clone_from(&cookie);
        for (option, value) in service.into_iter().flatten() {
            apply(option, value, &mut route)?;
        }
        routes.push(route);
    }
    Ok(routes)
}

/// Returns the options of the Traefik service to which a router sends its requests.
fn service<'a>(router: &Options, services: &'a Objects) -> Result<Option<&'a Options>, String> {
    match names(router, "service").first() {
        Some(name) if services.contains_key(name) => Ok(services.get(name)),
        Some(name) => Err(format!(
            "its service '{name}' is not defined in the same labels"
        )),
        None if services.len() > 1 => {
            Err("it does not choose one of the services in the labels".to_owned())
        }
        None => Ok(services.values().next()),
    }
}

/// Applies an option of a Traefik service to a route.
fn apply(option: &str, value: &str, route: &mut HttpRoute) -> Result<(), String> {
    match (option, value) {
        ("loadbalancer.server.port", _) => {
            let port = value.parse::<NonZeroU16>();
            let port = port.map_err(|_| format!("its port '{value}' is invalid"))?;
            route.port = Some(port.get());
        }
        ("loadbalancer.server.scheme", "http") => {}
        ("loadbalancer.server.scheme", "h2c") => route.protocol = Some(HttpVersion::Http2),
        ("loadbalancer.server.scheme" | "loadbalancer.server.url", _) => {
            return Err(format!("'{option}={value}' is not supported"));
        }
        _ if option.starts_with("loadbalancer.") => {}
        _ => return Err(format!("'{option}' of its service is not supported")),
    }
    Ok(())
}

fn has_one_of(names: &[String], known: &[&str]) -> bool {
    names.iter().any(|name| known.contains(&name.as_str()))
}
