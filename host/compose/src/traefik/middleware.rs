//! Decides what it means for a router that minicloud does not run its middlewares.
use std::collections::BTreeSet;

use minicloud_core::spec::HttpRoute;
use minicloud_keys::Obstacle;

use super::KEYS;
use super::labels::{Objects, Options, items, names};

/// The maximum number of middlewares of one router, including those of chains.
const COUNT_MAX: usize = 64;
/// The maximum size of their options together.
const BYTES_MAX: usize = 32 << 10;

/// The kinds that do not decide who can reach which path. All other kinds may do so.
const IGNORABLE: &[&str] = &[
    "buffering",
    "circuitbreaker",
    "compress",
    "contenttype",
    "errors",
    "grpcweb",
    "headers",
    "inflightreq",
    "ratelimit",
    "retry",
    "stripprefix",
    "stripprefixregex",
];

/// The middlewares of one router.
#[derive(Default)]
pub(super) struct Middlewares {
    /// Why the router must not work without them.
    pub restriction: Option<String>,
    /// The keys of those that do not decide who can reach which path, as `traefik.keys` has them.
    others: BTreeSet<String>,
    /// Whether the routes do not strip what Traefik would.
    strips_otherwise: bool,
    /// Whether one of them redirects to HTTPS, as the nodes do.
    pub redirects: bool,
    /// The prefixes of each `stripprefix`.
    strips: Vec<Vec<String>>,
}

impl Middlewares {
    pub(super) fn of(router: &Options, defined: &Objects) -> Middlewares {
        let mut found = Middlewares::default();
        let mut waiting = names(router, "middlewares");
        let mut seen = BTreeSet::new();
        let mut bytes = 0;

        while let Some(name) = waiting.pop() {
            if !seen.insert(name.clone()) {
                continue;
            }
            let Some(options) = defined.get(&name) else {
                found.restriction = Some(format!(
                    "its middleware '{name}' is not defined in the file and may restrict access"
                ));
                continue;
            };

            let fits = options.iter().all(|(option, value)| {
                bytes += name.len() + option.len() + value.len();
                bytes <= BYTES_MAX
            });
            if !fits || seen.len() > COUNT_MAX {
                found.restriction = Some("its middlewares are too complex".to_owned());
                break;
            }

            waiting.extend(names(options, "chain.middlewares"));
            let prefixes = Vec::from_iter(items(options, "stripprefix.prefixes"));
            if !prefixes.is_empty() {
                found.strips.push(prefixes);
            }
            for option in options.keys() {
                found.add(&name, option);
            }
        }
        found
    }

    pub(super) fn obstacles(&self) -> Vec<Obstacle> {
        let mut obstacles =
            Vec::from_iter(self.others.iter().filter_map(|key| KEYS.check(key).err()));
        if self.strips_otherwise {
            let remedy =
                "a route strips only its own path or the start of it, so use one such prefix";
            obstacles.push(KEYS.refuse("middlewares.stripprefix", "stripprefix", remedy));
        }
        obstacles
    }

    /// Lets the routes compress. They also strip their paths, if that does the same for all requests as the only
    /// `stripprefix`.
    pub(super) fn apply(&mut self, routes: &mut [HttpRoute]) {
        for route in routes.iter_mut() {
            route.rules.compress = self.others.contains("middlewares.compress");
        }

        self.strips_otherwise = !self.strips.is_empty();
        let [prefixes] = &self.strips[..] else {
            return;
        };
        let strips = routes.iter().map(|route| strip_of(prefixes, route));
        let Some(strips) = strips.collect::<Option<Vec<_>>>() else {
            return;
        };

        for (route, strip) in routes.iter_mut().zip(strips) {
            route.rules.strip = strip.to_owned();
        }
        self.strips_otherwise = false;
    }

    fn add(&mut self, name: &str, option: &str) {
        let kind = option.split('.').next().unwrap_or_default();
        if kind == "redirectscheme" {
            self.redirects = true;
        } else if IGNORABLE.contains(&kind) && !guards_headers(option) {
            let is_forwarded = option.starts_with("headers.customrequestheaders.");
            let key = if is_forwarded { option } else { kind };
            self.others.insert(format!("middlewares.{key}"));
        } else if kind != "chain" {
            self.restriction = Some(format!(
                "its middleware '{name}' ({kind}) is not supported and may restrict access"
            ));
        }
    }
}

/// Traefik removes the first prefix that a request has. Returns `None` if that depends on the request.
fn strip_of<'a>(prefixes: &'a [String], route: &HttpRoute) -> Option<&'a str> {
    for prefix in prefixes.iter().map(|prefix| prefix.trim_end_matches('/')) {
        if route.is_below(prefix) {
            return Some(prefix);
        }
        if route.path.starts_with(prefix) || prefix.starts_with(&format!("{}/", route.path)) {
            return None;
        }
    }
    Some("")
}

/// A service may trust a header because Traefik overwrites it. The nodes do that only for `X-Forwarded-*`.
fn guards_headers(option: &str) -> bool {
    match option.strip_prefix("headers.customrequestheaders.") {
        Some(header) => !header.starts_with("x-forwarded-"),
        None => option.starts_with("headers.allowedhosts"),
    }
}
