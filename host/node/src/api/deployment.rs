//! Deployments of stacks: the requests that start, show and end them.
//!
//! `request` turns a request into the row of a deployment. `manager::deployments` carries it out.
mod chores;
mod databases;
pub(super) mod differences;
pub(super) mod request;
pub(super) mod rerun;

use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    CancelQuery, Changed, CreateDeployment, DeployedService, DeploymentQuery, DeploymentSummary,
    RollbackStack,
};
use minicloud_core::deployment::{Deployment, DeploymentCommand, Step};
use minicloud_core::id::{DeploymentId, ServiceId};
use minicloud_core::state::ClusterState;
use tokio::time::{sleep, timeout};

use super::access::Caller;
use super::error::ApiError;
use super::extract::{Body, Params};
use super::{Context, Shared, State};
use crate::limits::{DEPLOYMENT_CHECK_INTERVAL, DEPLOYMENT_POLL_WAIT};
use crate::manager::deployments::drive_deployments;

#[utoipa::path(
    get,
    path = "/v1/stacks/{stack}/deployments",
    security(("user" = ["viewer"])),
    operation_id = "list_deployments",
    tag = "services",
    summary = "List the last deployments of a stack, the oldest first",
    params(("stack" = String, Path, description = "Name"), DeploymentQuery),
    responses((status = 200, body = Vec<DeploymentSummary>), ApiError)
)]
pub(super) async fn list(
    api: State,
    Path(stack): Path<String>,
    Params(query): Params<DeploymentQuery>,
) -> Result<Json<Vec<DeploymentSummary>>, ApiError> {
    let mut state = api.read().await?;
    if let Some((id, after)) = query.id.zip(query.after) {
        let cluster = api.cluster()?;
        let mut changes = cluster.changes();
        let has_changed = changes.wait_for(|_| {
            cluster
                .state()
                .deployment(id)
                .is_none_or(|row| row.revision > after)
        });
        let waiting = timeout(DEPLOYMENT_POLL_WAIT, async { has_changed.await.is_ok() });
        api.ending.run_until_cancelled(waiting).await;
        state = cluster.state();
    }

    let mut history = state.history_of(&stack);
    history.retain(|row| query.id.is_none_or(|id| id == row.id));
    Ok(Json(
        history
            .into_iter()
            .map(|row| summary(&api, &state, row))
            .collect(),
    ))
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/deployments",
    security(("user" = ["deployer"])),
    operation_id = "create_deployment",
    tag = "services",
    summary = "Start a deployment, which the cluster carries out; it is refused as stale while the stack has another one",
    params(("stack" = String, Path, description = "Name")),
    request_body = CreateDeployment,
    responses((status = 200, body = DeploymentSummary), ApiError)
)]
pub(super) async fn create(
    api: State,
    Path(stack): Path<String>,
    Body(request): Body<CreateDeployment>,
) -> Result<Json<DeploymentSummary>, ApiError> {
    let state = read_own(&api, &stack).await?;
    let id = request.id;
    if let Some(known) = repeated(&api, &state, &stack, id) {
        return Ok(Json(known));
    }

    state.check_not_deploying(&stack)?;
    let (row, warnings) = request::deployment(&api, stack, request).await?;
    begin(&api, row, id, warnings).await
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/rollback",
    security(("user" = ["deployer"])),
    operation_id = "roll_back_stack",
    tag = "services",
    summary = "Start a deployment that returns to an earlier one; it runs no jobs and restores no data",
    params(("stack" = String, Path, description = "Name")),
    request_body = RollbackStack,
    responses((status = 200, body = DeploymentSummary), ApiError)
)]
pub(super) async fn rollback(
    api: State,
    Path(stack): Path<String>,
    Body(request): Body<RollbackStack>,
) -> Result<Json<DeploymentSummary>, ApiError> {
    let state = read_own(&api, &stack).await?;
    if let Some(known) = repeated(&api, &state, &stack, request.id) {
        return Ok(Json(known));
    }

    state.check_not_deploying(&stack)?;
    let mut row = state.rollback_of(&stack, request.number)?;
    let newest = state.history_of(&stack).last().map(|row| row.number);
    if request.newest.is_some() && request.newest != newest {
        return Err(ApiError::conflict(format!(
            "{stack} was deployed meanwhile; look at its history, and roll back again"
        )));
    }

    row.timeout_ms = request.timeout_ms;
    let warnings = request::check_rollback(&api, &state, &row).await?;
    begin(&api, row, request.id, warnings).await
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/cancel",
    security(("user" = ["deployer"])),
    operation_id = "cancel_deployment",
    tag = "services",
    summary = "Fail the running deployment of a stack, or stop taking it back",
    params(("stack" = String, Path, description = "Name"), CancelQuery),
    responses((status = 200, body = DeploymentSummary), ApiError)
)]
pub(super) async fn cancel(
    api: State,
    Path(stack): Path<String>,
    Params(query): Params<CancelQuery>,
) -> Result<Json<DeploymentSummary>, ApiError> {
    let state = read_own(&api, &stack).await?;
    let Some(running) = state.running_deployment(&stack) else {
        return Err(ApiError::conflict(format!(
            "{stack:.100} has no running deployment; see 'minicloud stack history {stack:.100}'"
        )));
    };

    let (id, number) = (running.id, running.number);
    if let Some(asked) = query.number.filter(|asked| *asked != number) {
        return Err(ApiError::conflict(format!(
            "deployment {asked} of {stack} has ended, and deployment {number} has begun; nothing was cancelled"
        )));
    }
    if query.state.is_some_and(|asked| asked != running.state) {
        return Err(ApiError::conflict(format!(
            "the state of deployment {number} has changed to '{}'; nothing was cancelled",
            running.state
        )));
    }

    let (user, from) = api.signature(&state);
    let user = if api.user().is_some() {
        user
    } else {
        format!("a user on {from}")
    };
    api.change(DeploymentCommand::Cancel { id, user }.into())
        .await?;
    current(&api, &stack, id).await.map(Json)
}

#[utoipa::path(
    delete,
    path = "/v1/stacks/{stack}/deployments",
    security(("user" = ["deployer"])),
    operation_id = "forget_deployments",
    tag = "services",
    summary = "Remove the history of a stack; a running deployment stops where it is",
    params(("stack" = String, Path, description = "Name")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn forget(
    api: State,
    Path(stack): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    if read_own(&api, &stack)
        .await?
        .preview_named(&stack)
        .is_some()
    {
        return Err(ApiError::conflict(format!(
            "{stack} is a preview; remove it with 'minicloud preview rm {stack}'"
        )));
    }
    let index = api
        .change(DeploymentCommand::Forget { stack }.into())
        .await?
        .index;
    let warnings = Vec::new();
    Ok(Json(Changed { index, warnings }))
}

/// Carries out deployments and previews whenever this node is the leader. Runs until it is dropped.
pub(super) async fn run(shared: Arc<Shared>) {
    let api = Arc::new(Context::new(shared.clone(), Caller::Local));
    loop {
        let cluster = shared.cluster.filled().await;
        tokio::select! {
            () = drive_deployments(cluster.clone(), Arc::new(chores::Chores(api.clone()))) => {}
            () = super::preview::driver::run(&api, &cluster) => {}
            () = cluster.ended() => {}
        }
        // The slot is emptied a moment after its cluster has ended.
        sleep(DEPLOYMENT_CHECK_INTERVAL).await;
    }
}

async fn read_own(api: &Context, stack: &str) -> Result<ClusterState, ApiError> {
    let state = api.read().await?;
    api.check(|grants| grants.check_deploys(&state, stack))?;
    Ok(state)
}

fn repeated(
    api: &Context,
    state: &ClusterState,
    stack: &str,
    id: Option<DeploymentId>,
) -> Option<DeploymentSummary> {
    let row = state.deployment(id?).filter(|row| row.stack == stack)?;
    Some(summary(api, state, row))
}

async fn begin(
    api: &Context,
    mut row: Deployment,
    id: Option<DeploymentId>,
    warnings: Vec<String>,
) -> Result<Json<DeploymentSummary>, ApiError> {
    let state = api.cluster()?.state();
    row.id = id.unwrap_or_else(|| DeploymentId(api.random_id()));
    (row.origin.user, row.origin.from) = api.signature(&state);
    for step in &mut row.steps {
        step.new_id = ServiceId(api.random_id());
    }
    request::check_size(&state, &row)?;

    let (id, stack) = (row.id, row.stack.clone());
    api.change(DeploymentCommand::Begin(Box::new(row)).into())
        .await?;
    let mut started = current(api, &stack, id).await?;
    started.warnings = warnings;
    Ok(Json(started))
}

async fn current(
    api: &Context,
    stack: &str,
    id: DeploymentId,
) -> Result<DeploymentSummary, ApiError> {
    let found = repeated(api, &api.read().await?, stack, Some(id));
    found.ok_or_else(|| ApiError::conflict(format!("the stack {stack} was removed meanwhile")))
}

fn summary(api: &Context, state: &ClusterState, row: &Deployment) -> DeploymentSummary {
    let mut failure = row.failure.clone();
    let is_own = api
        .limits()
        .is_none_or(|grants| grants.check_deploys(state, &row.stack).is_ok());
    if let Some(failure) = failure.as_mut().filter(|_| !is_own) {
        failure.log.clear();
    }

    let service = |step: &Step| DeployedService {
        name: step.name.clone(),
        id: step.action.map(|_| step.service),
        image: step.spec.as_ref().map(|spec| spec.task.image.clone()),
        action: step.action,
        undo: step.undo,
    };
    DeploymentSummary {
        id: row.id,
        stack: row.stack.clone(),
        number: row.number,
        kind: row.kind,
        returns_to: row.returns_to,
        origin: row.origin.clone(),
        state: row.state,
        started_at_ms: row.started_at,
        ended_at_ms: row.ended_at,
        services: row.steps.iter().map(service).collect(),
        snapshots: row.snapshots.clone(),
        failure,
        removed_files: row.removed_files.clone(),
        revision: row.revision,
        ..DeploymentSummary::default()
    }
}
