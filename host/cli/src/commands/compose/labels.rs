//! Finds the services of a project by their labels.
use std::collections::BTreeSet;

use minicloud_client::Client;
use minicloud_client::types::ServiceSummary;
use minicloud_core::spec::Labels;

pub(super) use crate::project::ownership::{ONE_OFF_OF, PROJECT};
use crate::project::stack;

/// Label with the name of the service in the compose file.
pub(super) const SERVICE: &str = "com.docker.compose.service";
/// Label of a service that `compose stop` has stopped, with its number of tasks. For a global
/// service, the value is `global` or `global-job`.
pub(super) const STOPPED: &str = "minicloud.compose.stopped";

/// Whether an object with these labels belongs to the project.
pub(super) fn is_of(labels: &Labels, project: &str) -> bool {
    labels.get(PROJECT).is_some_and(|name| name == project)
}

/// All services of a project.
pub(super) async fn services(
    client: &Client,
    project: &str,
) -> anyhow::Result<Vec<ServiceSummary>> {
    let mut services = client.services().await?;
    services.retain(|service| is_of(&service.labels, project));
    Ok(services)
}

/// The names of the services that `compose stop` has stopped.
pub(super) async fn stopped(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let mut services = client.services().await?;
    services.retain(|service| service.labels.contains_key(STOPPED));
    Ok(services.into_iter().map(|service| service.name).collect())
}

/// The name of a service in the compose file.
pub(super) fn key(service: &ServiceSummary) -> &str {
    service
        .labels
        .get(SERVICE)
        .map_or(&service.name, String::as_str)
}

/// The services of the project that the user named, or all if `keys` is empty.
pub(super) async fn chosen(
    client: &Client,
    project: &str,
    keys: &[String],
) -> anyhow::Result<Vec<ServiceSummary>> {
    let mut services = services(client, project).await?;
    if services.is_empty() && !stack::services(client, project).await?.is_empty() {
        anyhow::bail!(
            "{project} is a deployed stack; use 'minicloud stack services {project}' and the commands of 'minicloud service'"
        );
    }
    for wanted in keys {
        if !services.iter().any(|service| key(service) == wanted) {
            let hint = match minicloud_compose::nearest(wanted, services.iter().map(key)) {
                Some(nearest) => format!("; did you mean '{nearest}'?"),
                None => String::new(),
            };
            anyhow::bail!("project {project} has no service '{wanted}'{hint}");
        }
    }

    services.retain(|service| keys.is_empty() || keys.iter().any(|wanted| key(service) == wanted));
    Ok(services)
}

/// The name of a task in the output of `compose`: `worker-3` for the task `shop_worker.3`.
pub(super) fn task_name(service: &ServiceSummary, task: &str) -> String {
    match task
        .strip_prefix(service.name.as_str())
        .and_then(|rest| rest.strip_prefix('.'))
    {
        Some(slot) => format!("{}-{slot}", key(service)),
        None => task.to_owned(),
    }
}
