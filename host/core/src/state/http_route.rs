//! The settings of the cluster for HTTP routes, and the checks that keep their ports and published ports apart.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::command::Rejection;
use crate::id::{Index, ServiceId};
use crate::limits::{ROUTE_CONSTRAINTS_MAX, ROUTE_PROXY_RANGES_MAX};
use crate::spec::{
    HttpsChange, Protocol, PublishedPort, RouteAccess, RouteClientsChange, RoutePorts, ServiceSpec,
};
use crate::state::Rule;

use super::cluster::no_cluster;
use super::{ClusterState, Node, Row, Service, Writer};

const MOVE_ROUTES: &str =
    "move the routes with 'minicloud update --http-port PORT --https-port PORT'";

impl Writer<'_> {
    pub(super) fn update_https(&mut self, change: &HttpsChange) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let settings = change.applied_to(row.https.clone());
        let ports = settings.ports;

        if ports.contains(0) || ports.http == ports.https {
            let text = "invalid ports for HTTP and HTTPS: use two different ones from 1 to 65535";
            return Err(Rejection::Invalid(text.to_owned()));
        }
        if settings.nodes.len() > ROUTE_CONSTRAINTS_MAX {
            let text = format!(
                "too many labels for --route-nodes: the maximum is {ROUTE_CONSTRAINTS_MAX}"
            );
            return Err(Rejection::Invalid(text));
        }
        if !self.state.route_hosts().is_empty() {
            check_unpublished(self.state.current_services(), ports)?;
        }

        let cluster = Arc::make_mut(&mut row);
        cluster.https = settings;
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }

    pub(super) fn update_route_clients(
        &mut self,
        change: &RouteClientsChange,
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        self.state.require(Rule::RouteClients)?;

        let clients = change.applied_to(row.https.clients.clone());
        for (flag, ranges) in [
            ("--trusted-proxies", &clients.trusted_proxies),
            ("--proxy-protocol", &clients.proxy_protocol),
        ] {
            if ranges.len() > ROUTE_PROXY_RANGES_MAX {
                return Err(Rejection::Invalid(format!(
                    "too many addresses for {flag}: the maximum is {ROUTE_PROXY_RANGES_MAX}; use ranges such as 192.0.2.0/24"
                )));
            }
        }

        let cluster = Arc::make_mut(&mut row);
        cluster.https.clients = clients;
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }
}

impl ClusterState {
    pub fn route_ports(&self) -> RoutePorts {
        let cluster = self.cluster.as_ref();
        cluster.map_or_else(RoutePorts::default, |cluster| cluster.https.ports)
    }

    /// Returns the hosts of all routes, including wildcards, and that of the dashboard.
    pub fn route_hosts(&self) -> BTreeSet<&str> {
        let routes = self
            .current_services()
            .flat_map(|service| &service.spec.routes);
        let hosts = routes.map(|route| route.host.as_str());
        hosts.chain(self.dashboard_host()).collect()
    }

    /// Whether the settings select this node. Only such a node gets the keys.
    pub fn answers_routes(&self, node: &Node) -> bool {
        let cluster = self.cluster.as_ref();
        cluster.is_some_and(|cluster| node.satisfies(&cluster.https.nodes))
    }

    /// Checks that the new spec of a service makes no route and published port need the same port.
    pub(super) fn check_routes(&self, id: ServiceId, spec: &ServiceSpec) -> Result<(), Rejection> {
        let ports = self.route_ports();
        let others = || self.current_services().filter(|service| service.id != id);
        if !spec.routes.is_empty() {
            check_unpublished(others(), ports)?;
        }

        check_beside_sign_on(spec)?;
        if let Some(host) = self.dashboard_host() {
            check_beside_dashboard(spec, host, ports)?;
        }

        let mut specs = others().map(|service| &*service.spec).chain([spec]);
        if let Some(port) = clash(&spec.ports, ports)
            && let Some(routed) = specs.find(|spec| !spec.routes.is_empty())
        {
            return Err(Rejection::Conflict(format!(
                "the routes of service '{}' need port {port}/tcp; publish another port, or {MOVE_ROUTES}",
                routed.name
            )));
        }
        Ok(())
    }

    pub(super) fn current_services(&self) -> impl Iterator<Item = &Arc<Service>> {
        self.services.values().filter(|service| !service.removing)
    }
}

/// At a published port, a client could send the headers that name the user.
fn check_beside_sign_on(spec: &ServiceSpec) -> Result<(), Rejection> {
    let routes = spec.routes.iter();
    for route in routes.filter(|route| route.rules.access == Some(RouteAccess::Sso)) {
        let port = route.port.unwrap_or(spec.task.http_port);
        if spec
            .ports
            .iter()
            .any(|it| it.target == port && it.protocol == Protocol::Tcp)
        {
            return Err(Rejection::Invalid(format!(
                "the published port would bypass the sign-in of {}; do not publish port {port}",
                route.name()
            )));
        }
    }
    Ok(())
}

fn check_beside_dashboard(
    spec: &ServiceSpec,
    host: &str,
    ports: RoutePorts,
) -> Result<(), Rejection> {
    if spec.routes.iter().any(|route| route.host == host) {
        return Err(Rejection::Conflict(format!(
            "{host} is the host name of the dashboard, and carries no other route; use another host"
        )));
    }
    match clash(&spec.ports, ports) {
        Some(port) => Err(Rejection::Conflict(format!(
            "the dashboard needs port {port}/tcp; publish another port, or {MOVE_ROUTES}"
        ))),
        None => Ok(()),
    }
}

pub(super) fn check_unpublished<'a>(
    services: impl Iterator<Item = &'a Arc<Service>>,
    ports: RoutePorts,
) -> Result<(), Rejection> {
    for service in services {
        if let Some(port) = clash(service.effective_ports(), ports) {
            return Err(Rejection::Conflict(format!(
                "routes need port {port}/tcp, which service '{}' publishes; remove that port, or {MOVE_ROUTES}",
                service.spec.name
            )));
        }
    }
    Ok(())
}

fn clash(published: &[PublishedPort], ports: RoutePorts) -> Option<u16> {
    let tcp = published
        .iter()
        .filter(|port| port.protocol == Protocol::Tcp);
    tcp.map(|port| port.published)
        .find(|port| ports.contains(*port))
}

/// Returns `Service::routed_since` for a spec that is written at `index`.
pub(super) fn routed_since(
    spec: &ServiceSpec,
    earlier: &BTreeMap<String, Index>,
    index: Index,
) -> BTreeMap<String, Index> {
    let mut indexes = BTreeMap::new();
    for route in &spec.routes {
        let since = earlier.get(&route.name()).copied();
        indexes.insert(route.name(), since.unwrap_or(index));
    }
    indexes
}
