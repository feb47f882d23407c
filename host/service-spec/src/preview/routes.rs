//! Gives a preview its host names, in place of the routes and the published ports of the original.

use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::external::is_usual_port;
use minicloud_core::limits::NAME_CHARS_MAX;
use minicloud_core::preview::HOST_SEPARATOR;
use minicloud_core::spec::{
    HttpRoute, Protocol, PublishMode, RouteAccess, RouteRules, ServiceSpec,
};

use super::Confiner;
use crate::SpecError;

impl Confiner<'_> {
    /// `specs` are all services of the preview.
    pub fn route(&mut self, specs: &mut [ServiceSpec], domain: &str) -> Result<(), SpecError> {
        for spec in specs.iter_mut() {
            for route in spec
                .routes
                .extract_if(.., |route| route.rules.redirect.is_some())
            {
                let what = format!("the redirect at {}", route.name());
                self.leave_out(what, "visit the address of its target", "");
            }
        }
        let has_routes = specs.iter().any(|spec| !spec.routes.is_empty());
        for spec in specs.iter_mut() {
            if !has_routes {
                spec.routes.extend(self.route_for_port(spec));
            }
            self.unpublish(spec);
        }

        let hosts = self.hosts(specs, domain)?;
        for spec in specs {
            spec.weight = None;
            for route in &mut spec.routes {
                if route.rules.access == Some(RouteAccess::Sso) {
                    let what = format!("the rules for the sign-in at {}", route.name());
                    self.leave_out(what, "every visitor of the preview gets this route", "");
                }
                route.host.clone_from(&hosts[&route.host]);
                route.rules.access = Some(RouteAccess::Preview);
            }
        }
        Ok(())
    }

    /// Its host is only a key for [`Confiner::hosts`].
    fn route_for_port(&self, spec: &ServiceSpec) -> Option<HttpRoute> {
        let mut ports = spec.ports.iter();
        let port =
            ports.find(|port| port.protocol == Protocol::Tcp && !is_usual_port(port.target))?;
        Some(HttpRoute {
            host: spec.name[self.preview.stack.len() + 1..].to_owned(),
            path: String::new(),
            port: Some(port.target),
            protocol: None,
            rules: RouteRules::default(),
        })
    }

    fn unpublish(&mut self, spec: &mut ServiceSpec) {
        for mut port in std::mem::take(&mut spec.ports) {
            if self.allowance.ports {
                (port.published, port.mode) = (0, PublishMode::Ingress);
                spec.ports.push(port);
            } else {
                let own = "add a route with x-routes in compose.preview.yml";
                let has_route = spec
                    .routes
                    .iter()
                    .any(|route| route.port == Some(port.target));
                let own = if has_route { "use its route" } else { own };
                self.leave_out(
                    format!("the published port {} of {}", port.target, spec.name),
                    own,
                    "--ports",
                );
            }
        }
    }

    /// Returns the new name of each host. The main one is the shortest that has a route without a path.
    fn hosts(
        &self,
        specs: &[ServiceSpec],
        domain: &str,
    ) -> Result<BTreeMap<String, String>, SpecError> {
        let mut routes = Vec::from_iter(specs.iter().flat_map(|spec| &spec.routes));
        routes.sort_by_key(|route| {
            (
                route.is_wildcard(),
                !route.path.is_empty(),
                route.host.len(),
                &route.host,
            )
        });

        let (mut hosts, mut labels) = (BTreeMap::new(), BTreeSet::new());
        for route in routes {
            if hosts.contains_key(&route.host) {
                continue;
            }

            let first = route
                .host
                .split('.')
                .next()
                .unwrap_or_default()
                .replace('*', "any")
                .replace('_', "-");
            let mut label = self.preview.label();
            let mut number = 0;
            while !labels.insert(label.clone()) {
                number += 1;
                let suffix = if number == 1 {
                    String::new()
                } else {
                    number.to_string()
                };
                label = format!("{}{HOST_SEPARATOR}{first}{suffix}", self.preview.label());
            }
            if label.len() > NAME_CHARS_MAX {
                return Err(SpecError::invalid(format!(
                    "the host name {label:.200} has more than {NAME_CHARS_MAX} characters; choose a shorter name for the preview"
                )));
            }
            hosts.insert(route.host.clone(), format!("{label}.{domain}"));
        }
        Ok(hosts)
    }
}
