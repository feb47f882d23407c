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
/// How long `compose up` waits until the cluster knows the listeners. A task without any has a minute to load its data.
const LISTENERS_UNKNOWN_TIMEOUT: Duration = Duration::from_secs(70);
/// So many ports are named in one message.
const PORTS_SHOWN: usize = 8;

/// Fails if no port answers. Warns if only some do, because projects also publish ports for debuggers.
pub(super) async fn check(client: &Client, service: &Service) -> anyhow::Result<()> {
    let tcp = service
        .ports
        .iter()
        .filter(|port| port.protocol == Protocol::Tcp);
    let targets = BTreeSet::from_iter(tcp.map(|port| port.target));
    if targets.is_empty() || service.is_job() {
        return Ok(());
    }

    let has_udp = service
        .ports
        .iter()
        .any(|port| port.protocol == Protocol::Udp);
    let (key, started) = (&service.key, Instant::now());
    loop {
        let explanations = client.why(&service.name).await?;
        let found = explanations.into_iter().find(|it| it.subject == "service");
        let found = found.unwrap_or_default();

        match (
            found.closed_ports.as_deref(),
            started.elapsed() > LISTEN_TIMEOUT,
        ) {
            (Some([]), _) => return Ok(()),
            (Some(closed), _) if closed.len() < targets.len() || has_udp => {
                let ports = shown(closed);
                warn(&[format!(
                    "service {key} publishes port {ports}, but does not listen there"
                )]);
                return Ok(());
            }
            (Some(closed), true) => bail!(
                "service {key} publishes port {}, but has not listened there for {} s: {}",
                shown(closed),
                LISTEN_TIMEOUT.as_secs(),
                found.advice.join(" ")
            ),
            (None, _) if started.elapsed() > LISTENERS_UNKNOWN_TIMEOUT => {
                warn(&[format!(
                    "it is not known yet whether service {key} listens on its ports; see 'minicloud why {}'",
                    service.name
                )]);
                return Ok(());
            }
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}

fn shown(ports: &[u16]) -> String {
    Vec::from_iter(ports.iter().take(PORTS_SHOWN).map(u16::to_string)).join(", ")
}
