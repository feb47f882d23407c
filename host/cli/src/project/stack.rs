//! Finds the services of a stack by their labels, for `stack` and `deploy`.
use minicloud_client::Client;
use minicloud_client::types::ServiceSummary;
use minicloud_compose::Project;
use minicloud_core::spec::Labels;

use super::ownership::ONE_OFF_OF;

/// Label with the name of the stack.
pub(crate) const NAMESPACE: &str = minicloud_core::deployment::STACK_LABEL;

/// Whether an object with these labels belongs to the stack.
pub(crate) fn is_of(labels: &Labels, stack: &str) -> bool {
    labels.get(NAMESPACE).is_some_and(|name| name == stack)
}

pub(crate) async fn services(client: &Client, stack: &str) -> anyhow::Result<Vec<ServiceSummary>> {
    let mut services = client.services().await?;
    services.retain(|service| is_of(&service.labels, stack));
    Ok(services)
}

/// The names of the services of the stack that its file does not have, with any profile.
pub(crate) async fn orphans(client: &Client, project: &Project) -> anyhow::Result<Vec<String>> {
    let all = services(client, &project.name).await?.into_iter();
    // These are commands of `compose exec` and `compose run`.
    let names = all.filter(|service| !service.labels.contains_key(ONE_OFF_OF));
    let is_known = |name: &String| {
        let mut disabled = project.disabled.iter();
        project.services.iter().any(|known| known.name == *name)
            || disabled.any(|key| *name == format!("{}_{}", project.name, key.to_lowercase()))
    };
    Ok(names
        .map(|service| service.name)
        .filter(|name| !is_known(name))
        .collect())
}
