//! A set of requests that a Traefik rule describes: those with one host and one prefix of the path.
use minicloud_core::spec::HttpRoute;

#[derive(Clone)]
pub(super) struct Scope {
    /// `None` for all hosts.
    host: Option<String>,
    /// Unlike the path of a route, it can end within a segment.
    prefix: String,
}

impl Scope {
    pub(super) const ALL: Scope = Scope {
        host: None,
        prefix: String::new(),
    };

    pub(super) fn of_host(host: &str) -> Scope {
        Scope {
            host: Some(host.trim_end_matches('.').to_ascii_lowercase()),
            prefix: String::new(),
        }
    }

    pub(super) fn of_prefix(prefix: &str) -> Scope {
        Scope {
            host: None,
            prefix: prefix.to_owned(),
        }
    }

    /// Whether some requests of the route are in this scope.
    pub(super) fn overlaps(&self, route: &HttpRoute) -> bool {
        self.host.as_ref().is_none_or(|host| *host == route.host)
            && (self.prefix.starts_with(&route.path) || route.path.starts_with(&self.prefix))
    }

    /// Returns the requests that are in both scopes, if there are any.
    pub(super) fn intersection(&self, other: &Scope) -> Option<Scope> {
        if self.host.is_some() && other.host.is_some() && self.host != other.host {
            return None;
        }

        let mut prefixes = [&self.prefix, &other.prefix];
        prefixes.sort_by_key(|prefix| prefix.len());
        let [shorter, longer] = prefixes;
        longer.starts_with(shorter).then(|| Scope {
            host: self.host.clone().or_else(|| other.host.clone()),
            prefix: longer.clone(),
        })
    }

    /// The error says why no route has this scope.
    pub(super) fn route(&self) -> Result<HttpRoute, String> {
        let host = self.host.as_ref().ok_or("its rule matches every host")?;
        let name = format!("{host}{}", self.prefix);

        // A comma would start the options of the route.
        match name.parse::<HttpRoute>() {
            Ok(route) if route.host == *host && !name.contains(',') => Ok(route),
            _ => Err(format!("'{name}' is not a valid route")),
        }
    }
}
