//! Where the routes of a service answer, and what keeps them from working.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::limits::WEIGHT_MAX;
use minicloud_core::spec::{Protocol, RoutePorts};
use minicloud_core::state::{ClusterState, Service};

use super::super::Context;
use super::super::certificate::certificate_problem;
use super::super::route_ports::{node_warnings, queries};
use crate::api::usage::QueryAnswer;

#[derive(Default)]
pub struct Report {
    pub urls: Vec<String>,
    pub warnings: Vec<String>,
    pub is_pending: bool,
}

pub async fn report(api: &Context, state: &ClusterState, service: &Service) -> Report {
    let mut report = Report::default();
    if !concerns_routes(state, service) {
        return report;
    }

    let routes = &service.spec.routes;
    let mut certified = Vec::new();
    for host in routes
        .iter()
        .map(|route| &route.host)
        .collect::<BTreeSet<_>>()
    {
        match certificate_problem(state, host, api.clock.now()) {
            Some(problem) => report.warnings.push(problem),
            None => certified.push(host.clone()),
        }
    }

    let mut statuses = BTreeMap::new();
    for (node, answer) in api.ask(queries(state, certified)).await {
        if let QueryAnswer::Routes {
            status,
            has_certificates,
        } = answer
        {
            let lacks_route = service
                .routed_since
                .values()
                .any(|since| *since > status.index);
            report.is_pending |= lacks_route || !has_certificates;
            statuses.insert(node, status);
        }
    }
    report.warnings.extend(node_warnings(state, &statuses));

    let mut own_first = statuses
        .get(&api.own_id())
        .into_iter()
        .chain(statuses.values());
    let port = own_first.find_map(|status| status.https_port);
    for route in routes {
        report
            .warnings
            .extend(share_warning(state, service, &route.name()));
        report
            .urls
            .extend(port.map(|port| url(&route.host, port, &route.path)));
    }
    report
}

/// A service without routes can still take a port from the routes of others.
fn concerns_routes(state: &ClusterState, service: &Service) -> bool {
    let mut tcp = service
        .ports
        .iter()
        .filter(|port| port.protocol == Protocol::Tcp);
    let takes_port = tcp.any(|port| RoutePorts::UNPRIVILEGED.contains(port.published));
    !service.removing
        && (!service.spec.routes.is_empty() || takes_port && !state.route_hosts().is_empty())
}

/// Explains why the service does not get the share of a route that its user may expect.
fn share_warning(state: &ClusterState, service: &Service, route: &str) -> Option<String> {
    let sharing = || {
        state
            .services
            .values()
            .filter(|other| !other.removing && other.routed_since.contains_key(route))
    };
    let weights: u32 = sharing()
        .filter_map(|other| other.spec.weight.map(u32::from))
        .sum();
    let unweighted = sharing().filter(|other| other.spec.weight.is_none());
    let main = unweighted.min_by_key(|other| other.routed_since.get(route));

    let (name, all) = (&service.spec.name, u32::from(WEIGHT_MAX));
    match main {
        Some(main) if main.id != service.id && service.spec.weight.is_none() => Some(format!(
            "service '{}' gets the requests for {route}; to send some to '{name}', run 'minicloud service update --weight 10 {name}'",
            main.spec.name
        )),
        None if weights == 0 => Some(format!(
            "no service gets the requests for {route}; raise a weight"
        )),
        _ if weights > all || (main.is_none() && weights < all) => Some(format!(
            "the weights for {route} add up to {weights} instead of 100, so all requests are divided in proportion to them"
        )),
        _ => None,
    }
}

fn url(host: &str, port: u16, path: &str) -> String {
    if port == RoutePorts::STANDARD.https {
        format!("https://{host}{path}")
    } else {
        format!("https://{host}:{port}{path}")
    }
}
