//! Finds out what is left on a node when a project no longer needs it. This decides whether a node
//! that was started for a project stops.
use minicloud_client::Client;
use minicloud_core::spec::{FileKind, Labels};
use minicloud_core::state::INGRESS;

use super::labels::is_of;
use crate::local_node::resting::Content;

/// What is left on a node, from the point of view of one project. Images do not count, because they
/// can be built or pulled again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Remaining {
    Nothing,
    /// Only services or volumes of the project, snapshots, or the data of removed volumes.
    Own(Content),
    /// Objects that do not belong to the project, for example `service shop_web`.
    Others(String),
}

impl Remaining {
    pub(super) async fn find(client: &Client, project: &str) -> anyhow::Result<Remaining> {
        let (services, volumes, networks, nodes) = tokio::try_join!(
            client.services(),
            client.volumes(),
            client.networks(),
            client.nodes()
        )?;
        let (secrets, configs) = tokio::try_join!(
            client.files(FileKind::Secret),
            client.files(FileKind::Config)
        )?;

        let mut others: Vec<String> = Vec::new();
        for node in &nodes {
            if !node.is_self {
                others.push(format!("node {}", node.hostname));
            }
        }

        let mut add = |kind: &str, name: &str, labels: &Labels| {
            if !is_of(labels, project) {
                others.push(format!("{kind} {name}"));
            }
        };
        for service in &services {
            add("service", &service.name, &service.labels);
        }
        for volume in &volumes {
            add("volume", &volume.name, &volume.labels);
        }
        for secret in &secrets {
            add("secret", &secret.name, &secret.labels);
        }
        for config in &configs {
            add("config", &config.name, &config.labels);
        }
        for network in &networks {
            if network.name != INGRESS {
                add("network", &network.name, &network.labels);
            }
        }

        let has_snapshots = !client.snapshots().await?.is_empty();
        let content = Content {
            deleted: client.deleted_volumes().await?,
            has_other_data: !services.is_empty() || !volumes.is_empty() || has_snapshots,
        };

        Ok(match others.as_slice() {
            [] if content.deleted.is_empty() && !content.has_other_data => Remaining::Nothing,
            [] => Remaining::Own(content),
            [only] => Remaining::Others(only.clone()),
            [first, more @ ..] => Remaining::Others(format!("{first} and {} more", more.len())),
        })
    }
}
