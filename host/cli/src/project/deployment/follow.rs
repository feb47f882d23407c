//! Shows a deployment while the cluster carries it out, and turns its end into the result of the command.
use anyhow::{Context, anyhow};
use minicloud_client::types::{DeployedService, DeploymentQuery, DeploymentSummary};
use minicloud_client::{Client, ClientError};
use minicloud_core::deployment::{DeploymentState, StepAction};

use super::persist;
use crate::project::files::title;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::{print_error, say};

/// Calls `show` with the last and the new version of the deployment, until it has ended.
pub(crate) async fn until_end(
    client: &Client,
    started: DeploymentSummary,
    show: impl Fn(&DeploymentSummary, &DeploymentSummary) -> anyhow::Result<()>,
) -> anyhow::Result<DeploymentSummary> {
    let stack = started.stack.clone();
    let following = async {
        let mut last = started;
        show(&DeploymentSummary::default(), &last)?;
        while !last.state.has_ended() {
            let new = next(client, &last).await.with_context(|| {
                format!(
                    "the cluster continues the deployment; see 'minicloud stack history {stack}'"
                )
            })?;
            let new = new.with_context(|| format!("the stack {stack} was removed meanwhile"))?;
            show(&last, &new)?;
            last = new;
        }
        Ok(last)
    };

    tokio::select! {
        biased;
        () = interrupted() => Err(Interrupted::deployment(&stack).into()),
        ended = following => ended,
    }
}

/// Waits for a change, or for some seconds. Returns `None` if the deployment is gone.
pub(super) async fn next(
    client: &Client,
    last: &DeploymentSummary,
) -> Result<Option<DeploymentSummary>, ClientError> {
    let query = DeploymentQuery {
        id: Some(last.id),
        after: Some(last.revision),
    };
    let mut found = persist(async || client.deployments(&last.stack, &query).await).await?;
    Ok(found.pop())
}

/// Returns the services that the deployment has reached since `old`.
pub(crate) fn reached<'a>(
    old: &DeploymentSummary,
    new: &'a DeploymentSummary,
) -> Vec<(&'a DeployedService, StepAction)> {
    let is_new = |at: &usize| old.services.get(*at).is_none_or(|old| old.action.is_none());
    let services = new.services.iter().enumerate().filter(|(at, _)| is_new(at));
    // A service that was to be removed is gone already if it counts as unchanged.
    let services =
        services.filter(|(_, it)| it.image.is_some() || it.action == Some(StepAction::Removed));
    services
        .filter_map(|(_, service)| Some((service, service.action?)))
        .collect()
}

/// Shows the changes as `deploy` and `stack rollback` do.
pub(crate) fn show(old: &DeploymentSummary, new: &DeploymentSummary) -> anyhow::Result<()> {
    for snapshot in new
        .snapshots
        .iter()
        .filter(|it| !old.snapshots.contains(it))
    {
        if let Some(name) = &snapshot.name {
            say!("Snapshot {name}  created");
        }
    }
    for (service, action) in reached(old, new) {
        say!("Service {}  {action}", service.name);
    }
    for (kind, name) in &new.removed_files {
        say!("{} {name}  removed", title(*kind));
    }

    if let Some(failure) = new.failure.as_ref().filter(|_| old.failure.is_none())
        && let Some((task, error)) = &failure.task
    {
        eprintln!("Task {task} failed: {error}");
        for line in &failure.log {
            eprintln!("{task} | {line}");
        }
    }
    for (at, service) in new.services.iter().enumerate().rev() {
        let is_new = old.services.get(at).is_none_or(|old| old.undo.is_none());
        if let Some(undo) = service.undo.filter(|_| is_new) {
            eprintln!("Service {}  {undo}", service.name);
        }
    }
    Ok(())
}

/// Fails unless a deployment that can be taken back has succeeded.
pub(crate) fn check(ended: &DeploymentSummary) -> anyhow::Result<()> {
    if ended.state == DeploymentState::Succeeded {
        return Ok(());
    }

    let (stack, failure) = (&ended.stack, ended.failure.clone().unwrap_or_default());
    for leftover in &failure.leftovers {
        print_error(leftover);
    }
    for line in snapshot_advice(ended) {
        eprintln!("{line}");
    }
    Err(
        anyhow!(failure.causes.join("; ")).context(match ended.state {
            DeploymentState::TakenBack => format!("the deployment of {stack} was rolled back"),
            _ => format!("the deployment of {stack} failed; see 'minicloud stack ps {stack}'"),
        }),
    )
}

pub(crate) fn snapshot_advice(deployment: &DeploymentSummary) -> Vec<String> {
    let names = deployment
        .snapshots
        .iter()
        .filter_map(|it| it.name.as_ref());
    let advice = |name| {
        format!(
            "The snapshot {name} has the data from before the migrations; to return to it, run 'minicloud volume restore --force {name}'"
        )
    };
    names.map(advice).collect()
}
