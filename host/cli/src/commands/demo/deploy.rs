//! Creates the five services of DockerCoins, as a user would.
use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::{CreateNetwork, CreateService, ProgressTask};
use minicloud_core::spec::{Mount, MountKind, Protocol, PublishMode, PublishedPort};
use minicloud_core::task::TaskState;

use super::nodes::DemoNodes;
use super::{HASHER_PORT, PAGE_PORT, RNG_PORT};

const NETWORK: &str = "dockercoins";
/// The volume of redis.
pub(super) const VOLUME: &str = "coins";
const COPIES_MAX: usize = 3;
/// The services, with the ports that they publish. The first one gets the first node. That is not redis,
/// so that the commands for that node still work when the user has killed the node of redis.
const SERVICES: [(&str, Option<u16>); 5] = [
    ("rng", Some(RNG_PORT)),
    ("redis", None),
    ("hasher", Some(HASHER_PORT)),
    ("worker", None),
    ("webui", Some(PAGE_PORT)),
];

/// Deploys DockerCoins, and waits until all tasks are running.
pub(super) async fn dockercoins(nodes: &DemoNodes, workers: u32) -> anyhow::Result<()> {
    let client = nodes.client().await?;
    client
        .create_network(&CreateNetwork {
            name: NETWORK.to_owned(),
            attachable: true,
            ..CreateNetwork::default()
        })
        .await?;

    for (name, port) in SERVICES {
        let replicas = if name == "worker" { workers } else { 1 };
        let ports = port.map(|published| PublishedPort {
            published,
            target: 80,
            protocol: Protocol::Tcp,
            mode: PublishMode::Ingress,
            address: None,
        });

        let mut service = CreateService {
            name: Some(name.to_owned()),
            image: name.to_owned(),
            replicas: Some(replicas),
            networks: vec![NETWORK.to_owned()],
            ports: ports.into_iter().collect(),
            ..CreateService::default()
        };
        if name == "redis" {
            // Otherwise, the page can show a coin before the other copies have it.
            service.args = ["--appendonly", "yes", "--appendfsync", "always"]
                .map(str::to_owned)
                .into();
            service.mounts = vec![coins(nodes)];
        }
        client.create_service(&service).await?;
    }

    for (name, _) in SERVICES {
        wait_until_converged(&client, name).await?;
    }
    Ok(())
}

fn coins(nodes: &DemoNodes) -> Mount {
    Mount {
        kind: MountKind::Volume,
        source: VOLUME.to_owned(),
        target: "/data".to_owned(),
        read_only: false,
        size_bytes: None,
        copies: Some(nodes.count().min(COPIES_MAX) as u32),
    }
}

async fn wait_until_converged(client: &Client, service: &str) -> anyhow::Result<()> {
    let mut changes = client.watch_service(service).await?;
    let mut reason = String::new();

    while let Some(progress) = changes.next().await {
        let progress = progress?;
        if progress.converged {
            return Ok(());
        }

        let failed = progress.tasks.iter().find(|task| !task.error.is_empty());
        reason = failed.map_or_else(String::new, |task| task.error.clone());

        let is_rejected = |task: &ProgressTask| task.state == TaskState::Rejected;
        if progress.tasks.iter().any(is_rejected) {
            break;
        }
    }
    bail!("service {service} is not running: {reason}")
}
