//! Compares the networks of a project with those that exist. A network cannot change, so a difference is an error.
use std::collections::BTreeSet;

use anyhow::{anyhow, bail};
use minicloud_client::Client;
use minicloud_client::types::NetworkSummary;
use minicloud_compose::{Project, ProjectNetwork};

use super::ownership::PROJECT;
use super::stack::NAMESPACE;
use crate::flags::parse;

/// The labels that start like this are not from the file.
const OWN_LABELS: [&str; 2] = ["com.docker.", "minicloud."];

/// Fails if the file describes a network differently from how it exists.
pub(crate) async fn check_unchanged(client: &Client, project: &Project) -> anyhow::Result<()> {
    let existing = client.networks().await?;
    for wanted in project.networks.iter().filter(|network| !network.external) {
        let Some(found) = existing.iter().find(|found| found.name == wanted.name) else {
            continue;
        };
        let Some(key) = difference(wanted, found, &project.name)? else {
            continue;
        };

        let (name, stack) = (&wanted.name, &project.name);
        let removal = if found.labels.get(NAMESPACE) == Some(stack) {
            format!("stack rm {stack}")
        } else if found.labels.get(PROJECT) == Some(stack) {
            "compose down".to_owned()
        } else {
            format!("network rm {name}")
        };
        let at = wanted
            .at
            .as_ref()
            .map(|at| format!("{at}: "))
            .unwrap_or_default();
        bail!(
            "{at}'{key}' of the network {name} cannot change; give the network another 'name:', so that its services move to a new one, or run 'minicloud {removal}' first"
        );
    }
    Ok(())
}

/// Returns the first key of the compose file whose value the network lacks.
fn difference(
    wanted: &ProjectNetwork,
    found: &NetworkSummary,
    project: &str,
) -> anyhow::Result<Option<&'static str>> {
    let subnet = wanted.subnet.as_deref().map(parse::subnet).transpose();
    let subnet = subnet.map_err(|message| anyhow!("network {}: {message}", wanted.name))?;
    if wanted.internal != found.internal {
        return Ok(Some("internal"));
    }
    if subnet.is_some() && subnet != found.subnet {
        return Ok(Some("subnet"));
    }

    // The rest can differ in a network that somebody else has created.
    let is_own = |key: &str| {
        wanted.labels.contains_key(key) && found.labels.get(key).is_some_and(|name| name == project)
    };
    if !is_own(NAMESPACE) && !is_own(PROJECT) {
        return Ok(None);
    }
    if wanted.attachable != found.attachable {
        return Ok(Some("attachable"));
    }

    let mut keys = BTreeSet::from_iter(wanted.labels.keys().chain(found.labels.keys()));
    keys.retain(|key| !OWN_LABELS.iter().any(|start| key.starts_with(start)));
    let differs = keys
        .iter()
        .any(|key| wanted.labels.get(*key) != found.labels.get(*key));
    Ok(differs.then_some("labels"))
}
