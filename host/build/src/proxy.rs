//! What replaces a proxy. `nginx` and `caddy` read the configuration.
mod caddy;

use std::collections::BTreeSet;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Proxy {
    /// The setting for each path that leads to a service.
    routes: Vec<String>,
    /// The directives that change what a client may see or gets, and that these routes lack.
    essential: BTreeSet<String>,
}

/// A path that leads to a service.
pub(crate) struct Upstream<'a> {
    pub host: &'a str,
    /// Without a slash at its end.
    pub path: &'a str,
    /// `SERVICE` or `SERVICE:PORT`
    pub address: &'a str,
    /// The start of the path that the service does not get.
    pub strip: &'a str,
}

impl Proxy {
    pub(crate) fn add_route(&mut self, upstream: &Upstream<'_>) {
        let Upstream {
            host,
            path,
            address,
            strip,
        } = upstream;
        let (service, port) = address.split_once(':').unwrap_or((address, "80"));
        let option = if strip.is_empty() { "" } else { ",strip=" };
        let route =
            format!("'x-routes: [\"{host}{path},port={port}{option}{strip}\"]' on {service}");
        if !self.routes.contains(&route) {
            self.routes.push(route);
        }
    }

    pub(crate) fn add_essential(&mut self, directive: &str) {
        self.essential.insert(directive.to_owned());
    }

    pub(crate) fn has_routes(&self) -> bool {
        !self.routes.is_empty()
    }

    fn essential(&self) -> Vec<&str> {
        self.essential.iter().map(String::as_str).collect()
    }

    pub fn advice(&self) -> String {
        let routes = match self.routes.is_empty() {
            true => "'x-routes: [HOST]' on the service behind it".to_owned(),
            false => self.routes.join(", and "),
        };
        let mut advice = format!(
            "every node is a proxy already, so remove this service, and set {routes}; the image 'static' serves files"
        );
        if !self.essential.is_empty() {
            advice += &format!(
                "; these routes do NOT replace {}, for which a route has at most the options allow, user and redirect",
                self.essential().join(", ")
            );
        }
        advice
    }
}
