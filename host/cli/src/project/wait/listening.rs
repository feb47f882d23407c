//! Waits until a server listens on one of its published ports.
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::bail;
use minicloud_client::Client;
use minicloud_compose::Service;
use minicloud_core::spec::Protocol;
use tokio::time::sleep;

use super::POLL_INTERVAL;
use crate::terminal::output::warn;

/// How long `compose up` waits until a running task listens on one of its published ports.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(30);
/// So many ports are named in one message.
const PORTS_SHOWN: usize = 8;

/// Fails if no port answers. Warns if only some do, because projects also publish ports for debuggers.
pub async fn check(client: &Client, service: &Service) -> anyhow::Result<()> {
    let tcp = service
        .ports
        .iter()
        .filter(|port| port.protocol == Protocol::Tcp);
    let targets = BTreeSet::from_iter(tcp.map(|port| port.target));
    if targets.is_empty() || service.is_job() {
        return Ok(());
    }

    let (key, started) = (&service.key, Instant::now());
    // During an update, the old tasks can use other ports.
    while has_old_tasks(client, &service.name).await? && started.elapsed() < LISTEN_TIMEOUT {
        sleep(POLL_INTERVAL).await;
    }

    loop {
        let explanations = client.why(&service.name).await?;
        let Some(found) = explanations.iter().find(|it| it.subject == "service") else {
            return Ok(());
        };
        let closed = found
            .closed_ports
            .iter()
            .take(PORTS_SHOWN)
            .map(u16::to_string);
        let closed = Vec::from_iter(closed).join(", ");

        let has_udp = service
            .ports
            .iter()
            .any(|port| port.protocol == Protocol::Udp);
        if closed.is_empty() {
            return Ok(());
        } else if found.closed_ports.len() < targets.len() || has_udp {
            warn(&[format!(
                "service {key} publishes port {closed}, but does not listen there"
            )]);
            return Ok(());
        } else if started.elapsed() > LISTEN_TIMEOUT {
            bail!(
                "service {key} publishes port {closed}, but has not listened there for {} s: {}",
                LISTEN_TIMEOUT.as_secs(),
                found.advice.join(" ")
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn has_old_tasks(client: &Client, name: &str) -> anyhow::Result<bool> {
    let progress = client.watch_service(name).await?.next().await.transpose()?;
    Ok(progress.is_some_and(|progress| progress.stopping > 0))
}
