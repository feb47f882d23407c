//! Reports where a service answers, and which of its ports and routes do not work.
use std::time::Duration;

use minicloud_client::Client;
use minicloud_client::types::ServiceDetail;
use tokio::time::{Instant, sleep};

use crate::terminal::output::{say, warn};

/// How long a command waits until all nodes have the routes of a service and their certificates.
const ROUTES_WAIT_MAX: Duration = Duration::from_secs(15);
const ROUTES_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Prints the problems and the URLs of a service.
pub(crate) async fn report(client: &Client, service: &str) -> anyhow::Result<()> {
    for url in check(client, service).await? {
        say!("Service {service} answers at {url}");
    }
    Ok(())
}

/// Waits for the routes of a service, and prints its problems. Returns its URLs.
pub(crate) async fn check(client: &Client, service: &str) -> anyhow::Result<Vec<String>> {
    let detail = wait_for_routes(client, service).await?;
    warn(&closed_ports(&detail));
    warn(&detail.route_warnings);
    Ok(detail.urls)
}

/// Returns the service when its routes work, or with a warning if that takes too long.
pub(crate) async fn wait_for_routes(
    client: &Client,
    service: &str,
) -> anyhow::Result<ServiceDetail> {
    let deadline = Instant::now() + ROUTES_WAIT_MAX;
    let mut detail = client.service(service).await?;
    while detail.routes_pending && Instant::now() < deadline {
        sleep(ROUTES_POLL_INTERVAL).await;
        detail = client.service(service).await?;
    }

    if detail.routes_pending {
        detail.route_warnings.push(format!(
            "some nodes cannot answer for service {service} yet; see 'minicloud cert ls'"
        ));
    }
    Ok(detail)
}

/// One line for each port of the service that a node could not open.
pub(crate) async fn closed(client: &Client, service: &str) -> anyhow::Result<Vec<String>> {
    Ok(closed_ports(&client.service(service).await?))
}

fn closed_ports(service: &ServiceDetail) -> Vec<String> {
    let mut lines = Vec::new();
    for problem in &service.port_problems {
        lines.push(format!(
            "port {} of service {} is not open on {}: {}",
            problem.listen, service.spec.name, problem.node, problem.error
        ));
    }
    lines
}
