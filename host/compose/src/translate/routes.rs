//! Translates the HTTP routes of services: `x-routes` and `x-weight`, or else the labels for Traefik.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::limits::WEIGHT_MAX;
use minicloud_core::spec::{HttpRoute, Protocol};

use super::Context;
use super::egress::has_no_network;
use crate::model::{At, ServiceModel, StringOrList};
use crate::place::{Error, Result};
use crate::project::Service;
use crate::traefik::Routers;

impl Context<'_> {
    pub(super) fn add_routes(&mut self, services: &mut [Service]) -> Result<()> {
        let declared = &self.loaded.compose.services;

        // Disabled services count too, so that `up SERVICE` gives the same routes as `up`. Only their label
        // files can still be missing here.
        let mut labels = BTreeMap::new();
        for service in &*services {
            labels.insert(service.key.clone(), service.labels.clone());
        }
        for (key, model) in declared {
            if !labels.contains_key(key) {
                labels.insert(
                    key.clone(),
                    self.service_labels(key, model).unwrap_or_default(),
                );
            }
        }
        let routers = Routers::new(&labels, &self.loaded.traefik)?;

        for service in services {
            let model = &declared[&service.key].value;
            if let Some(routes) = &model.routes {
                service.routes = parse(routes)?;
            } else {
                let derived = routers.derive(&service.key, &service.labels);
                service.routes = derived.routes;
                service.http_port = service.http_port.or_else(|| traefik_port(model, service));
                for obstacle in &derived.obstacles {
                    self.refuse(&service.key, &service.at, obstacle);
                }
            }

            if has_no_network(model) && !service.routes.is_empty() {
                self.warn(
                    &service.at,
                    "routes are ignored: the service has 'network_mode: none'",
                );
                service.routes.clear();
            }
            service.weight = self.weight(model, &service.routes)?;
        }
        Ok(())
    }

    fn weight(&mut self, model: &ServiceModel, routes: &[HttpRoute]) -> Result<Option<u8>> {
        let Some(At { value: text, at }) = &model.weight else {
            return Ok(None);
        };
        let Ok(weight @ ..=WEIGHT_MAX) = text.strip_suffix('%').unwrap_or(text).parse() else {
            let text = text.escape_debug();
            return Err(Error::at(
                at,
                format!("invalid weight '{text}': use a percentage from 0 to 100"),
            ));
        };

        if routes.is_empty() {
            self.warn(at, "'x-weight' is ignored: the service has no route");
            return Ok(None);
        }
        Ok(Some(weight))
    }
}

/// Returns the port at which Traefik would expect the service, if there is no doubt. An HTTP component then
/// serves there, as its container did.
fn traefik_port(model: &ServiceModel, service: &Service) -> Option<u16> {
    let labelled = service.routes.first()?.port;
    if service.routes.iter().any(|route| route.port != labelled) {
        return None;
    }

    let mut ports = BTreeSet::from_iter(labelled);
    for port in service
        .ports
        .iter()
        .filter(|port| port.protocol == Protocol::Tcp)
    {
        ports.insert(port.target);
    }
    if labelled.is_none() {
        for text in &model.expose.0 {
            ports.extend(
                text.trim_end_matches("/tcp")
                    .parse::<u16>()
                    .ok()
                    .filter(|port| *port > 0),
            );
        }
    }
    ports.first().copied().filter(|_| ports.len() == 1)
}

fn parse(texts: &At<StringOrList>) -> Result<Vec<HttpRoute>> {
    let mut routes = Vec::new();
    for text in &texts.value.0 {
        // YAML splits `[a.example,port=81]` at the comma.
        let options = [
            "port=",
            "protocol=",
            "strip=",
            "compress=",
            "sticky=",
            "sticky-name=",
            "sticky-samesite=",
            "sticky-maxage=",
            "sticky-httponly=",
            "redirect=",
            "access=",
            "allow=",
            "user=",
        ];
        if options.iter().any(|option| text.starts_with(option)) {
            let advice =
                "put a route with options in quotes, as in [\"shop.example.com,port=8080\"]";
            return Err(Error::at(&texts.at, format!("invalid route: {advice}")));
        }

        let route = text.parse::<HttpRoute>();
        routes.push(route.map_err(|error| Error::at(&texts.at, error.to_string()))?);
    }
    Ok(routes)
}
