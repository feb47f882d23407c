//! Where the routes of a service answer, and what keeps them from working.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::spec::{Protocol, RoutePorts};
use minicloud_core::state::{ClusterState, Service};

use super::super::Context;
use super::super::certificate::certificate_problem;
use super::super::route_ports::{node_warnings, queries};
use super::sharing::Sharing;
use crate::api::usage::QueryAnswer;

#[derive(Default)]
pub(super) struct Report {
    pub urls: Vec<String>,
    pub warnings: Vec<String>,
    pub is_pending: bool,
}

pub(super) async fn report(api: &Context, state: &ClusterState, service: &Service) -> Report {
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
        let sharing = Sharing::of(state, route.name());
        report.warnings.extend(sharing.warning(service));
        if sharing.gives_requests_to(service) && route.rules.redirect.is_none() {
            report
                .urls
                .extend(port.map(|port| url(&route.host, port, &route.path)));
        }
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

pub(crate) fn url(host: &str, port: u16, path: &str) -> String {
    if port == RoutePorts::STANDARD.https {
        format!("https://{host}{path}")
    } else {
        format!("https://{host}:{port}{path}")
    }
}
