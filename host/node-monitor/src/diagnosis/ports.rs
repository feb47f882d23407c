//! Compares the ports to which routes and published ports lead with those on which the tasks listen. This needs no
//! requests.
use std::collections::BTreeSet;
use std::net::SocketAddr;

use minicloud_core::spec::Protocol;
use minicloud_core::state::Service;

use super::{Finding, Kind, Situation};
use crate::text::list;

/// Why no task accepts connections at a port.
pub(super) struct ClosedPort {
    pub reason: String,
    pub advice: String,
}

impl Situation {
    pub(super) fn of_listeners(&self, service: &Service) -> Vec<Finding> {
        let (spec, mut findings) = (&service.spec, Vec::new());
        for route in spec
            .routes
            .iter()
            .filter(|route| route.rules.redirect.is_none())
        {
            let port = route.port.unwrap_or(spec.task.http_port);
            findings.extend(self.closed_port(service, port).map(|closed| {
                let summary = format!(
                    "The route {} leads to port {port}. {}",
                    route.name(),
                    closed.reason
                );
                Finding::problem(Kind::PortClosed, summary, closed.advice)
            }));
        }

        // Compose files often publish ports that nobody uses, and whole ranges.
        let published = service
            .ports
            .iter()
            .filter(|port| port.protocol == Protocol::Tcp);
        let mut closed =
            published.filter_map(|port| Some((port, self.closed_port(service, port.target)?)));
        findings.extend(closed.next().map(|(port, closed)| {
            let summary = format!(
                "The published port {} leads to port {}. {}",
                port.published, port.target, closed.reason
            );
            Finding::warning(Kind::Refused, summary, closed.advice)
        }));
        findings
    }

    /// Whether the reports lack tasks or listeners of a service that has this name, and has published ports.
    pub fn is_outdated_for(&self, name: &str) -> bool {
        let mut services = self.state.services.values();
        let Some(service) = services.find(|it| it.spec.name == name && !it.ports.is_empty()) else {
            return false;
        };

        let nodes = self.load.nodes.values();
        let reports = nodes.filter_map(|node| node.report.services.get(&service.id));
        let reported: usize = reports.map(|report| report.tasks as usize).sum();
        let tasks = self.state.tasks_of_service(service.id);
        reported != tasks.filter(|task| task.is_running()).count()
            || self.closed_targets(service).is_none()
    }

    pub(super) fn closed_targets(&self, service: &Service) -> Option<Vec<u16>> {
        let mut tasks = self.state.tasks_of_service(service.id);
        if tasks.any(|task| task.is_running()) {
            self.listeners(service)?;
        }

        let tcp = service
            .ports
            .iter()
            .filter(|port| port.protocol == Protocol::Tcp);
        let targets = BTreeSet::from_iter(tcp.map(|port| port.target)).into_iter();
        Some(
            targets
                .filter(|port| self.closed_port(service, *port).is_some())
                .collect(),
        )
    }

    /// The addresses at which the tasks listen. Returns `None` if they are not known.
    fn listeners(&self, service: &Service) -> Option<Vec<SocketAddr>> {
        // During an update, the old tasks can use another port.
        let mut tasks = self.state.tasks_of_service(service.id);
        if tasks.any(|task| task.is_running() && task.template_version != service.template_version)
        {
            return None;
        }

        let reports = self
            .load
            .nodes
            .values()
            .filter_map(|node| node.report.services.get(&service.id));
        let known: Option<Vec<_>> = reports
            .filter(|report| report.tasks > 0)
            .map(|report| report.listening.as_ref())
            .collect();
        let known = known.filter(|known| !known.is_empty())?;
        Some(known.into_iter().flatten().copied().collect())
    }

    /// Returns `None` if a task listens on the port, or if that is not known.
    pub(super) fn closed_port(&self, service: &Service, port: u16) -> Option<ClosedPort> {
        let addresses = self.listeners(service)?.into_iter();
        let (own, open): (Vec<_>, Vec<_>) =
            addresses.partition(|address| address.ip().is_loopback());
        let open = BTreeSet::from_iter(open.iter().map(|address| address.port()));
        if open.contains(&port) {
            return None;
        }

        let name = &service.spec.name;
        if let Some(address) = own.iter().find(|address| address.port() == port) {
            return Some(ClosedPort {
                reason: format!(
                    "The tasks of {name} listen only on their loopback address, at {address}."
                ),
                advice: format!("Let the program listen on 0.0.0.0:{port}."),
            });
        }
        Some(match open.first() {
            Some(first) => ClosedPort {
                reason: format!(
                    "The tasks of {name} listen on {}.",
                    list(open.iter().map(u16::to_string).collect())
                ),
                advice: format!(
                    "Use a port on which {name} listens, such as {first}, in place of {port}."
                ),
            },
            None => ClosedPort {
                reason: format!("The tasks of {name} listen on no port that others can reach."),
                advice: format!(
                    "Let the program listen on 0.0.0.0:{port}. 'minicloud service logs {name}' shows its output."
                ),
            },
        })
    }
}
