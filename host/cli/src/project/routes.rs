//! Finds out where the services of a project or stack answer.
use std::collections::BTreeSet;

use futures::future::join_all;
use minicloud_client::Client;
use minicloud_compose::{Project, Service};

use crate::rollout::ports;
use crate::terminal::output::warn;

/// Waits for the routes of the services, and prints each of their problems once. Returns their URLs.
pub(crate) async fn check<'a>(client: &Client, project: &'a Project) -> Vec<(&'a Service, String)> {
    let exposed = project
        .services
        .iter()
        .filter(|service| !service.routes.is_empty() || !service.ports.is_empty());
    let waits =
        exposed.map(async |service| (service, ports::wait_for_routes(client, &service.name).await));

    let mut warnings = BTreeSet::new();
    let mut urls = Vec::new();
    for (service, detail) in join_all(waits).await {
        // After a failure, which the caller reports, some services do not exist.
        let Ok(detail) = detail else {
            continue;
        };
        warnings.extend(detail.route_warnings);
        urls.extend(detail.urls.into_iter().map(|url| (service, url)));
    }

    warn(&Vec::from_iter(warnings));
    urls
}
