//! Takes the snapshots of a deployment, removes old ones, and fetches the log of a task that has failed.
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_client::types::{CopyVolume, ErrorBody, LogQuery};
use minicloud_core::command::Command;
use minicloud_core::copies::snapshot_name;
use minicloud_core::deployment::{Deployment, DeploymentState};
use minicloud_core::id::{TaskId, VolumeId};
use minicloud_core::state::ClusterState;
use tracing::warn;

use super::super::error::ApiError;
use super::super::{Context, logs, volume};
use crate::limits::{DEPLOYMENT_LOG_LINES, DEPLOYMENT_SNAPSHOTS_KEPT};
use crate::manager::deployments::DeploymentChores;
use crate::manager::deployments::verdict::cut;

/// Marks the snapshots that deployments may remove. Its value is the number of the deployment.
const SNAPSHOT_LABEL: &str = "minicloud.deployment";

pub(super) struct Chores(pub(super) Arc<Context>);

#[async_trait]
impl DeploymentChores for Chores {
    async fn snapshot(&self, row: &Deployment, volume: &str) -> Result<String, String> {
        let taken = take(&self.0, row, volume, &format!("deploy-{}", row.number)).await;
        taken.map_err(|error| ErrorBody::from(error).error)
    }

    async fn last_lines(&self, task: TaskId) -> Vec<String> {
        let query = LogQuery {
            tail: Some(DEPLOYMENT_LOG_LINES),
            ..LogQuery::default()
        };
        let lines = logs::of_task(&self.0, task, query).await;
        lines.iter().map(|line| cut(line)).collect()
    }
}

/// Returns the full name of the snapshot. `name` gets a number if it is in use.
pub(super) async fn take(
    api: &Arc<Context>,
    row: &Deployment,
    volume: &str,
    name: &str,
) -> Result<String, ApiError> {
    let state = api.read().await?;
    let first = snapshot_name(volume, name);
    let (mut name, mut number) = (first.clone(), 1);
    while state
        .volume_named(&name)
        .is_some_and(|taken| !taken.is_filling)
    {
        number += 1;
        name = format!("{first}-{number}");
    }

    let mut request = CopyVolume::default();
    request
        .labels
        .insert(SNAPSHOT_LABEL.to_owned(), row.number.to_string());
    volume::snapshots::copy_as(api, volume, "take a snapshot of", name.clone(), request).await?;

    for id in outdated(&api.read().await?, &row.stack, volume) {
        if let Err(error) = api.try_change(Command::RemoveVolume { id }).await {
            warn!(%error, "cannot remove an old snapshot");
        }
    }
    Ok(name)
}

/// The first snapshot since the last success stays too: only it is known to be from before the failed migrations.
fn outdated(state: &ClusterState, stack: &str, volume: &str) -> Vec<VolumeId> {
    let last_success = state
        .history_of(stack)
        .into_iter()
        .rfind(|row| row.state == DeploymentState::Succeeded);
    let since = last_success
        .and_then(|row| row.ended_at)
        .unwrap_or_default();

    let own = state
        .snapshots_of(volume)
        .filter(|it| it.spec.labels.contains_key(SNAPSHOT_LABEL) && !it.is_filling);
    let mut own = Vec::from_iter(own);
    own.sort_by_key(|snapshot| snapshot.created_at);
    let protected = own
        .iter()
        .find(|snapshot| snapshot.created_at >= since)
        .map(|it| it.id);

    own.truncate(own.len().saturating_sub(DEPLOYMENT_SNAPSHOTS_KEPT));
    own.iter()
        .map(|it| it.id)
        .filter(|id| Some(*id) != protected)
        .collect()
}
