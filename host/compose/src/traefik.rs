//! Derives routes from the labels that a compose file has for the proxy Traefik.
//!
//! A route must not expose more than the labels do. If that is in doubt, the result is an obstacle instead of
//! a route. `translate` calls this module.
mod labels;
mod middleware;
mod router;
mod rule;
mod scope;
mod settings;
mod sticky;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::spec::{HttpRoute, Labels};
use minicloud_keys::{Obstacle, Table};

use crate::limits::TRAEFIK_SCOPES_MAX;
use crate::place::{Error, Result};
use labels::{is_enabled, is_true, key_of, objects};
use router::Router;
pub(crate) use settings::Settings;
use sticky::Sticky;

const ADVICE: &str = "to expose the service anyway, use x-routes";

const KEYS: Table = Table::new("traefik", include_str!("traefik/traefik.keys"));

/// The routers of a project.
pub(crate) struct Routers<'a> {
    /// By the key of their service, with the highest rank first.
    all: BTreeMap<&'a str, Vec<Router>>,
    /// The service and index of each router that gives no route. Only these can be bypassed.
    without_route: Vec<(&'a str, usize)>,
    settings: &'a Settings,
}

/// What the labels of one service mean.
#[derive(Default)]
pub(crate) struct Derived {
    pub routes: Vec<HttpRoute>,
    pub obstacles: Vec<Obstacle>,
}

impl<'a> Routers<'a> {
    /// Reads the labels of all services, because one service can define the middlewares of another.
    pub(crate) fn new(
        project: &'a BTreeMap<String, Labels>,
        settings: &'a Settings,
    ) -> Result<Routers<'a>> {
        let middlewares = objects(project.values().flatten(), "http.middlewares");
        let mut all = BTreeMap::new();
        let mut without_route = Vec::new();
        let mut scopes = 0;

        for (key, labels) in project
            .iter()
            .filter(|(_, labels)| is_enabled(labels).unwrap_or(!settings.needs_enable))
        {
            let services = objects(labels, "http.services");
            let mut routers = Vec::new();
            for (name, options) in objects(labels, "http.routers") {
                let router = Router::new(name, &options, &services, &middlewares);
                scopes += router.count_scopes().max(1);
                if scopes > TRAEFIK_SCOPES_MAX {
                    return Err(Error::new(format!(
                        "the labels for Traefik have more than {TRAEFIK_SCOPES_MAX} hosts and paths, counted up to service '{key}': use x-routes instead"
                    )));
                }
                routers.push(router);
            }

            // The nodes redirect to HTTPS themselves.
            if routers.iter().all(Router::only_redirects) {
                for router in &mut routers {
                    router.routes = Err("it only redirects to HTTPS".to_owned());
                }
            } else {
                routers.retain(|router| !router.only_redirects());
            }
            routers.sort_by_key(|router| Reverse(router.rank));
            for (index, router) in routers.iter().enumerate() {
                if router.routes.is_err() {
                    without_route.push((key.as_str(), index));
                }
            }
            all.insert(key.as_str(), routers);
        }
        Ok(Routers {
            all,
            without_route,
            settings,
        })
    }

    pub(crate) fn derive(&self, key: &str, labels: &Labels) -> Derived {
        let mut derived = Derived::default();
        let Some(routers) = self.all.get(key) else {
            return derived;
        };

        let mut names = BTreeSet::new();
        for router in routers {
            let obstacles = self.add_routes(key, router, &mut derived.routes, &mut names);
            derived.obstacles.extend(obstacles);
        }
        if let Some(at) = self
            .settings
            .guards_entry_point
            .as_ref()
            .filter(|_| !derived.routes.is_empty())
        {
            let remedy = format!(
                "the service at {at} may protect all routers of an entry point, and a route would not; {ADVICE}"
            );
            let written = "entryPoints.http.middlewares";
            derived
                .obstacles
                .push(KEYS.refuse("entrypoints", written, &remedy));
        }

        for (name, options) in objects(labels, "http.services") {
            for (option, reason) in Sticky::of(&options).ignored {
                let key = format!("services.{option}");
                let label = format!("traefik.http.services.{name}.{option}");
                derived.obstacles.push(KEYS.refuse(&key, &label, reason));
            }
        }
        for (key, value) in labels
            .iter()
            .filter_map(|(label, value)| Some((key_of(label)?, value)))
        {
            if key != "services.loadbalancer.passhostheader" || !is_true(value) {
                derived.obstacles.extend(KEYS.check(&key).err());
            }
        }
        derived
    }

    /// Adds the routes of a router that are new and safe. Returns its obstacles.
    ///
    /// `names` has the names of `routes`.
    fn add_routes(
        &self,
        key: &str,
        router: &Router,
        routes: &mut Vec<HttpRoute>,
        names: &mut BTreeSet<String>,
    ) -> Vec<Obstacle> {
        let refuse = |reason: &str| {
            let (name, remedy) = (&router.name, format!("{reason}; {ADVICE}"));
            KEYS.refuse(
                &format!("router.{name}"),
                &format!("router {name}"),
                &remedy,
            )
        };
        let candidates = match &router.routes {
            Ok(candidates) => candidates,
            Err(reason) => return vec![refuse(reason)],
        };

        let mut obstacles = router.middlewares.obstacles();
        for route in candidates {
            let name = route.name();
            if names.contains(&name) {
                continue;
            }

            match self.bypassed(key, router, route) {
                Some(other) => obstacles.push(refuse(&format!(
                    "requests for {name} would bypass router '{}'",
                    other.name
                ))),
                None => {
                    routes.push(route.clone());
                    names.insert(name);
                }
            }
        }
        obstacles
    }

    /// Returns a router that keeps some requests of the route from service `key`. The router of another
    /// service may lead to a login proxy.
    fn bypassed(&self, key: &str, router: &Router, route: &HttpRoute) -> Option<&Router> {
        for (other_key, index) in &self.without_route {
            let other = &self.all[other_key][*index];
            if other.is_bypassed_by(router, route)
                || *other_key != key && other.falls_through_to(router, route)
            {
                return Some(other);
            }
        }
        None
    }
}
