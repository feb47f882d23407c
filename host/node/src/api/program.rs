//! Begins, shows and aborts an upgrade. The leader carries it out: see `manager::upgrade`.
use std::io;

use axum::Json;
use axum::extract::Request;
use futures::{StreamExt, TryStreamExt};
use minicloud_client::types::{Changed, ErrorKind, UpgradeProgress};
use minicloud_core::command::Command;
use minicloud_core::plan::upgrade::{Action, next};
use minicloud_core::state::ClusterState;
use minicloud_core::upgrade::{Order, Phase, Upgrade, is_newer};
use minicloud_node_consensus::cluster::ProposeError;
use tokio_util::io::StreamReader;

use super::error::ApiError;
use super::task::node_name;
use super::{Context, State};
use crate::manager::upgrade::statuses;

#[utoipa::path(
    post,
    path = "/v1/upgrade",
    security(("user" = ["administrator"])),
    operation_id = "begin_upgrade",
    tag = "cluster",
    summary = "Upload a newer program, which the cluster then installs on one node after the other",
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = UpgradeProgress), ApiError)
)]
pub(super) async fn begin(api: State, request: Request) -> Result<Json<UpgradeProgress>, ApiError> {
    let mut body = request.into_body().into_data_stream();
    let id = api.random_id();
    let file = StreamReader::new((&mut body).map_err(io::Error::other));
    let prepared = prepare(&api, id, file).await;

    // A client that is still sending would get a broken pipe instead of the error.
    crate::spawn(async move { while let Some(Ok(_)) = body.next().await {} });
    let upgrade = prepared.inspect_err(|_| api.programs.discard(id))?;

    let proposed = api.try_change(Command::SetUpgrade(Box::new(upgrade.clone())));
    if let Err(error) = proposed.await {
        if !matches!(error, ProposeError::Unknown(_)) {
            api.programs.discard(id);
        }
        return Err(error.into());
    }
    Ok(Json(summary(&api.cluster()?.state(), &upgrade)))
}

#[utoipa::path(
    get,
    path = "/v1/upgrade",
    security(("user" = ["viewer"])),
    operation_id = "upgrade_progress",
    tag = "cluster",
    summary = "Show the progress of the latest upgrade",
    responses((status = 200, body = Option<UpgradeProgress>), ApiError)
)]
pub(super) async fn progress(api: State) -> Result<Json<Option<UpgradeProgress>>, ApiError> {
    let state = api.read().await?;
    let Some(upgrade) = state.upgrade() else {
        return Ok(Json(None));
    };

    let mut progress = summary(&state, upgrade);
    if !upgrade.phase.has_ended() {
        let statuses = statuses(&api.peers, &state, upgrade.id).await;
        let leader = api.cluster()?.leadership().borrow().leader;
        let waited = api.clock.now().since(upgrade.changed_at);
        let action = next(
            &state,
            upgrade,
            &statuses,
            leader.unwrap_or_default(),
            waited,
        );
        progress.activity = activity(&state, action);
    }
    Ok(Json(Some(progress)))
}

#[utoipa::path(
    delete,
    path = "/v1/upgrade",
    security(("user" = ["administrator"])),
    operation_id = "abort_upgrade",
    tag = "cluster",
    summary = "Make the running upgrade go back to the old program",
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn abort(api: State) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let upgrade = match state.running_upgrade() {
        Some(upgrade) if matches!(upgrade.phase, Phase::Distributing | Phase::Advancing) => upgrade,
        Some(_) => {
            return Err(ApiError::conflict(
                "the upgrade is already ending; watch it with 'minicloud upgrade'",
            ));
        }
        None => return Err(ApiError::conflict("no upgrade is running")),
    };

    let aborted = upgrade.failing("an administrator has aborted it".to_owned());
    let applied = api.change(Command::SetUpgrade(Box::new(aborted))).await?;
    Ok(Json(Changed {
        index: applied.index,
        warnings: Vec::new(),
    }))
}

async fn prepare(
    api: &Context,
    id: u64,
    file: impl tokio::io::AsyncRead + Unpin,
) -> Result<Upgrade, ApiError> {
    check_cluster(&api.read().await?)?;
    let stored = api.programs.store(id, file, None).await;
    let (digest, version) = stored.map_err(|error| {
        let kind = match error.kind() {
            io::ErrorKind::InvalidData => ErrorKind::Invalid,
            _ => ErrorKind::Unavailable,
        };
        ApiError::new(kind, format!("on {}, {error}", api.hostname))
    })?;

    let state = api.read().await?;
    let nodes = || state.nodes.values();
    let has_older = nodes().any(|node| is_newer(&version, &node.description.version));
    let newer = nodes().find(|node| is_newer(&node.description.version, &version));
    if let Some(node) = newer.or_else(|| nodes().next().filter(|_| !has_older)) {
        return Err(ApiError::conflict(format!(
            "the file has version {version}, and node {} already runs {}; use a newer version",
            node.hostname, node.description.version
        )));
    }
    Ok(Upgrade::new(id, digest, version, api.own_id()))
}

fn check_cluster(state: &ClusterState) -> Result<(), ApiError> {
    if let Some(running) = state.running_upgrade() {
        return Err(ApiError::conflict(format!(
            "the upgrade to {} is still running; watch it with 'minicloud upgrade'",
            running.version
        )));
    }

    for node in state.nodes.values() {
        let name = &node.hostname;
        if !node.is_ready() {
            return Err(ApiError::conflict(format!(
                "node {name} is not ready; start it, or remove it with 'minicloud node rm'"
            )));
        }
    }
    Ok(())
}

fn summary(state: &ClusterState, upgrade: &Upgrade) -> UpgradeProgress {
    let mut progress = UpgradeProgress::default();
    (progress.version, progress.phase) = (upgrade.version.clone(), upgrade.phase);
    (progress.nodes, progress.failure) = (state.nodes.len(), upgrade.failure.clone());
    let passed = upgrade.passed.iter();
    progress.passed = passed
        .filter_map(|id| node_name(state, Some(*id)))
        .collect();
    progress
}

fn activity(state: &ClusterState, action: Action) -> String {
    match action {
        Action::Wait(awaited) => format!("waiting for {awaited}"),
        Action::Order(Order::Fetch, _) => "copying the program to the nodes".to_owned(),
        Action::Order(Order::Try | Order::Revert, nodes) => {
            let name = node_name(state, nodes.first().copied());
            format!("restarting {}", name.unwrap_or_default())
        }
        Action::Order(Order::Keep | Order::Discard, nodes) => {
            let name = node_name(state, nodes.first().copied());
            format!("cleaning up on {}", name.unwrap_or_default())
        }
        _ => String::new(),
    }
}
