//! Previews of stacks: the requests that deploy, show, change and remove them.
//!
//! `request` turns a request into one command, and `driver` is the leader's part.

pub(super) mod driver;
mod objects;
mod request;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    Changed, DeployPreview, PreviewAddress, PreviewQuery, PreviewSummary, UpdatePreview,
};
use minicloud_core::id::PreviewId;
use minicloud_core::preview::{Allowance, Preview, PreviewCommand, PreviewSettings};
use minicloud_core::spec::{HttpRoute, RoutePorts};
use minicloud_core::state::ClusterState;
use minicloud_node_network::https::GATE_PATH;
use tokio::time::timeout;

use super::dashboard::session::secret;
use super::error::ApiError;
use super::extract::{Body, Params};
use super::route_ports::https_port;
use super::{Context, State, service};
use crate::limits::DEPLOYMENT_POLL_WAIT;

#[utoipa::path(
    get,
    path = "/v1/previews",
    security(("user" = ["viewer"])),
    operation_id = "list_previews",
    tag = "previews",
    summary = "List the previews",
    params(PreviewQuery),
    responses((status = 200, body = Vec<PreviewSummary>), ApiError)
)]
pub(super) async fn list(
    api: State,
    Params(query): Params<PreviewQuery>,
) -> Result<Json<Vec<PreviewSummary>>, ApiError> {
    let mut state = api.read().await?;
    if let Some((id, after)) = query.id.zip(query.after) {
        let cluster = api.cluster()?;
        let mut changes = cluster.changes();
        let has_changed = changes.wait_for(|_| {
            cluster
                .state()
                .preview(id)
                .is_none_or(|row| row.revision > after)
        });
        let waiting = timeout(DEPLOYMENT_POLL_WAIT, async { has_changed.await.is_ok() });
        api.ending.run_until_cancelled(waiting).await;
        state = cluster.state();
    }

    let mut rows = Vec::from_iter(state.previews());
    rows.retain(|row| query.id.is_none_or(|id| id == row.id));
    rows.retain(|row| {
        query
            .stack
            .as_ref()
            .is_none_or(|origin| *origin == row.origin)
    });
    rows.sort_by_key(|row| &row.stack);
    if rows.is_empty() {
        return Ok(Json(Vec::new()));
    }

    let port = port(&api, &state).await;
    Ok(Json(
        rows.iter()
            .map(|row| summary(&api, &state, row, port))
            .collect(),
    ))
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/previews",
    security(("user" = ["deployer"])),
    operation_id = "deploy_preview",
    tag = "previews",
    summary = "Create or update a preview, which the cluster completes; it is refused as stale while the preview is busy",
    params(("stack" = String, Path, description = "Name of the original")),
    request_body = DeployPreview,
    responses((status = 200, body = PreviewSummary), ApiError)
)]
pub(super) async fn deploy(
    api: State,
    Path(origin): Path<String>,
    Body(request): Body<DeployPreview>,
) -> Result<Json<PreviewSummary>, ApiError> {
    let state = api.read().await?;
    api.check(|grants| grants.check_previews(&state, &origin))?;

    let old = state.preview_named(&format!("{origin}-{}", request.name));
    if let Some(old) = old.filter(|old| old.origin == origin && request.id == Some(old.deployment))
    {
        return current(&api, old.id).await.map(Json);
    }

    let plan = request::plan(&api, &state, origin, request).await?;
    let id = plan.update.preview.id;
    api.change(PreviewCommand::Deploy(Box::new(plan.update)).into())
        .await?;

    let mut started = current(&api, id).await?;
    (started.left_out, started.warnings) = (plan.left_out, plan.warnings);
    Ok(Json(started))
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/previews/{preview}/update",
    security(("user" = ["deployer"])),
    operation_id = "update_preview",
    tag = "previews",
    summary = "Change the expiry of a preview, or replace its link",
    params(
        ("stack" = String, Path, description = "Name of the original"),
        ("preview" = String, Path, description = "Name, such as pr-42")
    ),
    request_body = UpdatePreview,
    responses((status = 200, body = PreviewSummary), ApiError)
)]
pub(super) async fn update(
    api: State,
    Path((origin, name)): Path<(String, String)>,
    Body(request): Body<UpdatePreview>,
) -> Result<Json<PreviewSummary>, ApiError> {
    let id = find(&api, &origin, &name).await?;
    let link_key = request.new_link.then(|| secret(&api).0);
    let life_ms = request.expires_in_ms;
    api.change(
        PreviewCommand::Change {
            id,
            life_ms,
            link_key,
        }
        .into(),
    )
    .await?;
    current(&api, id).await.map(Json)
}

#[utoipa::path(
    delete,
    path = "/v1/stacks/{stack}/previews/{preview}",
    security(("user" = ["deployer"])),
    operation_id = "remove_preview",
    tag = "previews",
    summary = "Begin to remove a preview and to purge its data, which the cluster completes",
    params(
        ("stack" = String, Path, description = "Name of the original"),
        ("preview" = String, Path, description = "Name, such as pr-42")
    ),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path((origin, name)): Path<(String, String)>,
) -> Result<Json<Changed>, ApiError> {
    let id = find(&api, &origin, &name).await?;
    api.commit(PreviewCommand::Remove { id }.into()).await
}

#[utoipa::path(
    get,
    path = "/v1/preview-settings",
    security(("user" = ["viewer"])),
    operation_id = "preview_settings",
    tag = "previews",
    summary = "Show the domain of previews, and what those of each stack may do",
    responses((status = 200, body = PreviewSettings), ApiError)
)]
pub(super) async fn settings(api: State) -> Result<Json<PreviewSettings>, ApiError> {
    Ok(Json(PreviewSettings::clone(
        &api.read().await?.preview_settings(),
    )))
}

#[utoipa::path(
    post,
    path = "/v1/stacks/{stack}/preview-allowance",
    security(("user" = ["administrator"])),
    operation_id = "allow_previews",
    tag = "previews",
    summary = "Replace what the previews of a stack may do; it counts from their next deployment",
    params(("stack" = String, Path, description = "Name of the original")),
    request_body = Allowance,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn allow(
    api: State,
    Path(stack): Path<String>,
    Body(allowance): Body<Allowance>,
) -> Result<Json<Changed>, ApiError> {
    let mut changed = api
        .commit(
            PreviewCommand::Allow {
                stack: stack.clone(),
                allowance,
            }
            .into(),
        )
        .await?;

    let now = api.cluster()?.state();
    for row in now
        .previews()
        .filter(|row| row.origin == stack && row.is_settled())
    {
        let mut services = now.services_of_preview(row);
        if services
            .any(|service| !service.removing && now.check_confinement(&service.spec).is_err())
        {
            let name = &row.stack;
            changed.warnings.push(format!("{name} keeps what it has until its next deployment; to end that now, run 'minicloud preview rm {name}'"));
        }
    }

    Ok(changed)
}

/// Returns the routes of a preview, each with its service. The main one comes first.
pub(super) fn routes_of<'a>(
    state: &'a ClusterState,
    row: &'a Preview,
) -> Vec<(&'a str, &'a HttpRoute)> {
    let last = row.waiting.as_ref().or(state.deployment(row.deployment));
    let wanted = last.filter(|last| !last.state.has_ended());
    let specs = match wanted {
        Some(wanted) => Vec::from_iter(wanted.steps.iter().filter_map(|step| step.spec.as_deref())),
        None => Vec::from_iter(
            state
                .services_of_stack(&row.stack)
                .map(|service| &*service.spec),
        ),
    };

    let mut routes = Vec::new();
    for spec in specs {
        routes.extend(spec.routes.iter().map(|route| (spec.name.as_str(), route)));
    }
    routes.sort_by_key(|(_, route)| (route.host.len(), route.name()));
    routes
}

async fn find(api: &Context, origin: &str, name: &str) -> Result<PreviewId, ApiError> {
    let state = api.read().await?;
    api.check(|grants| grants.check_previews(&state, origin))?;

    let stack = format!("{origin}-{name}");
    let row = state
        .preview_named(&stack)
        .filter(|row| row.origin == origin);
    row.map(|row| row.id).ok_or_else(|| {
        ApiError::not_found(format!(
            "no such preview: {stack:.100}; see 'minicloud preview ls'"
        ))
    })
}

async fn current(api: &Context, id: PreviewId) -> Result<PreviewSummary, ApiError> {
    let state = api.read().await?;
    let row = state
        .preview(id)
        .ok_or_else(|| ApiError::conflict("the preview was removed meanwhile"))?;
    Ok(summary(api, &state, row, port(api, &state).await))
}

/// The nodes open their ports only when the first route exists.
async fn port(api: &Context, state: &ClusterState) -> u16 {
    let configured: RoutePorts = state.route_ports();
    https_port(api, state).await.unwrap_or(configured.https)
}

fn summary(api: &Context, state: &ClusterState, row: &Preview, port: u16) -> PreviewSummary {
    let routes = routes_of(state, row);
    let address = |(service, route): &(&str, &HttpRoute)| PreviewAddress {
        service: (*service).to_owned(),
        url: service::url(&route.host, port, &route.path),
    };

    let is_owner = api
        .limits()
        .is_none_or(|grants| grants.check_preview(state, row).is_ok());
    let main = routes
        .first()
        .filter(|_| is_owner && api.restriction.is_none());
    let link = main.map(|(_, route)| {
        service::url(
            &route.host,
            port,
            &format!("{GATE_PATH}link?key={}", row.link_key),
        )
    });

    // The scrub has seen the data of the original.
    let mut failure = row.failure.clone();
    if let Some(failure) = &mut failure
        && api
            .limits()
            .is_some_and(|grants| !grants.has_stack(state, &row.origin))
    {
        failure.causes.truncate(1);
        (failure.task, failure.log) = (None, Vec::new());
    }

    PreviewSummary {
        id: row.id,
        name: row.name.clone(),
        stack: row.stack.clone(),
        origin: row.origin.clone(),
        state: row.state,
        has_data: row.has_data,
        is_scrubbed: row.is_scrubbed,
        clones: row.clones.clone(),
        addresses: routes.iter().map(address).collect(),
        link,
        deployment: row.deployment,
        result: state.deployment(row.deployment).map(|last| last.state),
        failure,
        user: row.user.clone(),
        commit: row.commit.clone(),
        created_at_ms: row.created_at,
        expires_at_ms: row.expires_at,
        revision: row.revision,
        ..PreviewSummary::default()
    }
}
