//! Creates the five services of DockerCoins, as a user would.
use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::{CreateNetwork, CreateService, ProgressTask};
use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_core::task::TaskState;

use super::nodes::DemoNodes;
use super::{HASHER_PORT, PAGE_PORT, RNG_PORT};

const NETWORK: &str = "dockercoins";
/// The services, with the ports that they publish.
const SERVICES: [(&str, Option<u16>); 5] = [
    ("redis", None),
    ("rng", Some(RNG_PORT)),
    ("hasher", Some(HASHER_PORT)),
    ("worker", None),
    ("webui", Some(PAGE_PORT)),
];

/// Constraint that keeps redis off the first leader. In the demo, redis stores the counters only in
/// memory. On another node, they survive when the user stops the leader to test a failover.
const NOT_THE_FIRST: &str = "node.hostname!=node1";

/// Deploys DockerCoins, and waits until all tasks are running.
pub async fn dockercoins(nodes: &DemoNodes, workers: u32) -> anyhow::Result<()> {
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

        let constraints = if name == "redis" && nodes.count() > 1 {
            vec![NOT_THE_FIRST.to_owned()]
        } else {
            Vec::new()
        };
        client
            .create_service(&CreateService {
                name: Some(name.to_owned()),
                image: name.to_owned(),
                replicas: Some(replicas),
                networks: vec![NETWORK.to_owned()],
                ports: ports.into_iter().collect(),
                constraints,
                ..CreateService::default()
            })
            .await?;
    }

    for (name, _) in SERVICES {
        wait_until_converged(&client, name).await?;
    }
    Ok(())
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
