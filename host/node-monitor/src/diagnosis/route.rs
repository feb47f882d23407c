//! The problems of routes: their certificates, and the services behind them.
use minicloud_client::types::Explanation;
use minicloud_core::certificate::Source;
use minicloud_core::spec::HttpRoute;
use minicloud_core::state::Service;

use super::service::advice_without_tasks;
use super::{Finding, Kind, Situation};
use crate::limits::CERTIFICATE_NOTICE;
use crate::text::{count, span};

impl Situation {
    pub(super) fn of_host(&self, host: &str) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.of_certificate(host));
        let mut nodes = self.state.nodes.values();
        if !nodes.any(|node| node.is_ready() && self.state.answers_routes(node)) {
            findings.push(Finding::problem(
                Kind::PortClosed,
                format!("No node answers for {host}."),
                "Give a node the labels of --route-nodes, or run 'minicloud update --route-nodes all'.".to_owned(),
            ));
        }
        findings
    }

    /// `name` is a host, with or without `https://`, a port, a path and a query.
    pub(super) fn explain_route(&self, name: &str) -> Option<Explanation> {
        let name = name.split(['?', '#']).next()?;
        let name = name.split_once("://").map_or(name, |(_, rest)| rest);
        let (authority, path) = name.split_at(name.find('/').unwrap_or(name.len()));
        let asked = authority
            .split(':')
            .next()?
            .trim_end_matches('.')
            .to_ascii_lowercase();

        let hosts = self.state.route_hosts();
        let wildcard = asked
            .split_once('.')
            .map(|(_, domain)| format!("*.{domain}"));
        let host = *hosts
            .get(asked.as_str())
            .or_else(|| hosts.get(wildcard?.as_str()))?;

        let (mut sentences, mut findings) = (Vec::new(), self.of_host(host));
        let mut history = self.refusals_of_host(&asked);
        if self.state.dashboard_host() == Some(host) {
            sentences.push(format!("{host} is the host name of the dashboard."));
        }
        for (route, service) in self.routes_of(host, path) {
            let running = self
                .state
                .tasks_of_service(service.id)
                .filter(|task| self.state.serves(task));
            let (name, running) = (&service.spec.name, running.count());
            sentences.push(format!(
                "{} leads to {name}, which runs {}.",
                route.name(),
                count(running, "task")
            ));

            let of_service = self.of_service(service);
            if running == 0 && self.desired.get(&service.id) == Some(&0) {
                findings.push(Finding::problem(
                    Kind::LacksTasks,
                    "Its clients get the status 503.".to_owned(),
                    advice_without_tasks(service),
                ));
            }
            history.extend(self.refusals_beside(service, &of_service).history);
            findings.extend(of_service);
        }
        if sentences.is_empty() {
            sentences.push(format!(
                "No route of {host} covers this path, so its clients get the status 404."
            ));
        }
        sentences.extend(history);
        Some(self.explanation("route", host, sentences, findings))
    }

    /// With a path, returns only the routes that would get its requests.
    fn routes_of(&self, host: &str, path: &str) -> Vec<(&HttpRoute, &Service)> {
        let mut routes = Vec::new();
        for service in self
            .state
            .services
            .values()
            .filter(|service| !service.removing)
        {
            let own = service
                .spec
                .routes
                .iter()
                .filter(|route| route.host == host);
            routes.extend(own.map(|route| (route, &**service)));
        }

        if !path.is_empty() {
            routes.retain(|(route, _)| format!("{path}/").starts_with(&format!("{}/", route.path)));
            let longest = routes.iter().map(|(route, _)| route.path.len()).max();
            routes.retain(|(route, _)| Some(route.path.len()) == longest);
        }
        routes.sort_by_key(|(route, service)| (&route.path, &service.spec.name));
        routes
    }

    fn of_certificate(&self, host: &str) -> Option<Finding> {
        let advice = "See 'minicloud cert ls'. A public name needs ACME and a DNS record for the nodes, or 'minicloud cert add'.".to_owned();
        let automatic = self.state.certificate_named(Source::of_host(host), host);
        let failure = automatic.and_then(|row| row.failure.as_ref());
        if let Some(reason) = self.uncertified.get(host) {
            let is_ordered = automatic.is_some_and(|row| row.order.is_some()) && failure.is_none();
            return Some(match is_ordered {
                true => Finding::warning(
                    Kind::CertificatePending,
                    format!("{reason}."),
                    "Wait a minute.".to_owned(),
                ),
                false => Finding::problem(Kind::Certificate, format!("{reason}."), advice),
            });
        }

        let served = self
            .state
            .certificates
            .values()
            .filter_map(|row| Some((row, row.served()?)));
        let covering = served.filter(|(_, issued)| issued.covers(host));
        let (row, issued) = covering.max_by_key(|(_, issued)| issued.not_after)?;
        let left = issued.not_after.since(self.now);
        let expiry = format!("The certificate of {host} expires in {}", span(left));

        match failure {
            Some(failure) if row.source != Source::Own => {
                let summary = format!("{expiry}, and its renewal fails: {}.", failure.reason);
                Some(Finding::warning(Kind::Certificate, summary, advice))
            }
            _ if row.source == Source::Own && left < CERTIFICATE_NOTICE => Some(Finding::warning(
                Kind::Certificate,
                format!("{expiry}."),
                format!(
                    "Replace certificate '{}' with 'minicloud cert add'.",
                    row.name
                ),
            )),
            _ => None,
        }
    }
}
