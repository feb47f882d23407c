//! Services. The module `spec` turns a request into a spec, and `progress` reports whether the
//! tasks of a service run as desired.
mod declare;
mod one_off;
mod progress;
pub(super) mod rollback;
mod routes;
mod sharing;
pub(super) mod usage;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use minicloud_client::types::{
    Changed, CreateService, Created, PortProblem, Progress, RollbackService, ScaleServices,
    ServiceDetail, ServiceSummary, ServiceUsage, ServiceVip, UpdateService,
};
use minicloud_core::command::Command;
use minicloud_core::id::{Index, ServiceId};
use minicloud_core::plan::missing_endpoint;
use minicloud_core::state::{ClusterState, Object, Service};
use minicloud_service_spec::{self as spec};

use super::deployment::rerun;
use super::error::ApiError;
use super::extract::Body;
use super::{Context, State, sql, task, transfer};
use crate::api::route_ports::check_fallback;
use crate::limits::API_STALE_TRIES_MAX;
use crate::manager::progress::{desired_tasks, job_count, jobs};
pub(super) use routes::url;

// The router needs the handlers and the types that `utoipa::path` generates for them.
pub(super) use declare::{__path_check, __path_declare, check, declare, described_spec};

#[utoipa::path(
    get,
    path = "/v1/services",
    security(("user" = ["viewer"])),
    tag = "services",
    summary = "List the services",
    responses((status = 200, body = Vec<ServiceSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<ServiceSummary>>, ApiError> {
    let state = api.read().await?;
    let mut services: Vec<&Arc<Service>> = state
        .services
        .values()
        .filter(|service| !service.removing)
        .collect();
    services.sort_by(|a, b| a.spec.name.cmp(&b.spec.name));

    let mut summaries =
        Vec::from_iter(services.into_iter().map(|service| summary(&state, service)));
    for summary in &mut summaries {
        api.redact_summary(&state, summary);
    }
    Ok(Json(summaries))
}

#[utoipa::path(
    post,
    path = "/v1/services",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Create a service",
    request_body = CreateService,
    responses((status = 200, body = Created), ApiError)
)]
pub(super) async fn create(
    api: State,
    Body(request): Body<CreateService>,
) -> Result<Json<Created>, ApiError> {
    // A worker names a manager before it pulls anything.
    api.cluster()?;
    if let Some(original) = &request.copy_of {
        return one_off::create(&api, original, &request).await.map(Json);
    }
    let (image, defaults, image_warnings) =
        transfer::resolve(&api, &request.image, request.image_name.as_deref()).await?;

    let id = ServiceId(api.random_id());
    let decide = async |state: ClusterState| {
        let mut warnings = image_warnings.clone();
        let spec = spec::create(&state, request.clone(), image.clone(), defaults.clone())?;
        spec::check_version(&state, &spec)?;
        check_fallback(&api, &state, &spec).await?;
        sql::check_token(&api, &spec)?;
        warnings.extend(spec::warnings(&state, &spec));

        let (name, spec) = (spec.name.clone(), Box::new(spec));
        Ok((Command::CreateService { id, spec }, (name, warnings)))
    };

    let (applied, (name, warnings)) = api.decide(1, decide).await?;
    Ok(Json(Created {
        id: id.to_string(),
        name,
        index: applied.index,
        warnings,
    }))
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}",
    security(("user" = ["viewer"])),
    tag = "services",
    summary = "Show a service",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = ServiceDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<ServiceDetail>, ApiError> {
    let state = api.read().await?;
    let service = find_any(&state, &name)?;

    let mut vips = Vec::new();
    for attachment in &service.spec.networks {
        let id = attachment.network;
        let name = match state.networks.get(&id) {
            Some(network) => network.spec.name.clone(),
            None => id.to_string(),
        };
        vips.push(ServiceVip {
            network: name,
            address: service.vips.get(&id).copied(),
        });
    }

    let routes = routes::report(&api, &state, service).await;
    let mut detail = ServiceDetail {
        summary: summary(&state, service),
        spec: (*service.spec).clone(),
        previous_spec: service.previous_spec.as_deref().cloned(),
        vips,
        update: service.update.clone(),
        missing_endpoint: missing_endpoint(&state, service).unwrap_or_default(),
        port_problems: port_problems(&api, &state, service).await,
        urls: routes.urls,
        route_warnings: routes.warnings,
        routes_pending: routes.is_pending,
        sizing: service.sizing.clone(),
        runs: service.runs.clone(),
        created_at_ms: service.created_at,
        updated_at_ms: service.updated_at,
        version: service.version,
    };

    api.redact_detail(&state, &mut detail);
    Ok(Json(detail))
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/update",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Change a service, and replace its tasks according to its update configuration",
    params(("service" = String, Path, description = "Name or id")),
    request_body = UpdateService,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn update(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<UpdateService>,
) -> Result<Json<Changed>, ApiError> {
    api.check_restricted_update(&request)?;
    let (image, image_warnings) = match &request.image {
        Some(image) => {
            let (image, defaults, warnings) =
                transfer::resolve(&api, image, request.image_name.as_deref()).await?;
            (Some((image, defaults)), warnings)
        }
        None => (None, Vec::new()),
    };

    let decide = async |state: ClusterState| {
        let service = state.find_service(&name)?;
        api.check_owns(&state, Object::service(service))?;
        let spec = spec::update(&state, service, &request, image.clone())?;
        spec::check_version(&state, &spec)?;
        check_fallback(&api, &state, &spec).await?;
        sql::check_token(&api, &spec)?;
        let mut warnings = [image_warnings.clone(), spec::warnings(&state, &spec)].concat();
        warnings.extend((image.clone()).and_then(|(_, new)| spec::health_warning(&spec, new)));
        let command = Command::UpdateService {
            id: service.id,
            version: request.version.unwrap_or(service.version),
            spec: Box::new(spec),
        };
        Ok((command, warnings))
    };

    let snapshots = rerun::protect(&api, &name, decide).await?;
    let tries_max = tries_max(request.version);
    let (applied, warnings) = api.decide(tries_max, decide).await?;
    Ok(changed(applied.index, [warnings, snapshots].concat()))
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/rollback",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Return to the previous version of a service; the current one becomes the previous version",
    params(("service" = String, Path, description = "Name or id")),
    request_body = RollbackService,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn rollback(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<RollbackService>,
) -> Result<Json<Changed>, ApiError> {
    let decide = async |state: ClusterState| {
        let service = state.find_service(&name)?;
        api.check_owns(&state, Object::service(service))?;
        let mut warnings = Vec::new();
        if let Some(previous) = &service.previous_spec {
            api.check_restricted_rollback(Some(&service.spec), previous)?;
            check_fallback(&api, &state, previous).await?;
            sql::check_token(&api, previous)?;
            warnings = rollback::warnings(&service.spec, previous);
        }

        let command = Command::RollbackService {
            id: service.id,
            version: request.version.unwrap_or(service.version),
        };
        Ok((command, warnings))
    };

    let snapshots = rerun::protect(&api, &name, decide).await?;
    let tries_max = tries_max(request.version);
    let (applied, warnings) = api.decide(tries_max, decide).await?;
    Ok(changed(applied.index, [warnings, snapshots].concat()))
}

/// Returns how many times to try a change. If another request changes the service in the meantime,
/// the change is tried again on the new version, unless the user gave a version.
fn tries_max(version: Option<Index>) -> usize {
    match version {
        Some(_) => 1,
        None => API_STALE_TRIES_MAX,
    }
}

#[utoipa::path(
    delete,
    path = "/v1/services/{service}",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Remove a service and its tasks",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let id = state.find_service(&name)?.id;
        Ok(Command::RemoveService { id })
    })
    .await
}

#[utoipa::path(
    post,
    path = "/v1/services/scale",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Set the replicas of several services; if one is rejected, none changes",
    request_body = ScaleServices,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn scale(
    api: State,
    Body(request): Body<ScaleServices>,
) -> Result<Json<Changed>, ApiError> {
    if request.services.is_empty() {
        return Err(ApiError::invalid(
            "no services given: use SERVICE=REPLICAS, for example worker=10",
        ));
    }

    api.commit_from(|state| {
        let mut replicas = BTreeMap::new();
        for (name, count) in &request.services {
            let service = state.find_service(name)?;
            if replicas.insert(service.id, *count).is_some() {
                return Err(ApiError::invalid(format!(
                    "service '{}' is given twice; use each service only once",
                    service.spec.name
                )));
            }
        }
        Ok(Command::ScaleServices { replicas })
    })
    .await
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}/watch",
    security(("user" = ["viewer"])),
    tag = "services",
    summary = "Stream the progress of a service until it has converged",
    params(("service" = String, Path, description = "Name or id")),
    responses(
        (
            status = 200,
            body = Progress,
            content_type = "application/x-ndjson",
            description = "One JSON value per line"
        ),
        ApiError
    )
)]
pub(super) async fn watch(api: State, Path(name): Path<String>) -> Result<Response, ApiError> {
    progress::watch(api, &name).await
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}/usage",
    security(("user" = ["viewer"])),
    tag = "services",
    summary = "Show the current resource usage of the tasks of a service",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = ServiceUsage), ApiError)
)]
pub(super) async fn usage(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<ServiceUsage>, ApiError> {
    let state = api.read().await?;
    let service = find_any(&state, &name)?;
    Ok(Json(usage::of_service(&api, &state, service).await))
}

/// Finds a service by its name or id, even if it is being removed.
pub(super) fn find_any<'a>(
    state: &'a ClusterState,
    name: &str,
) -> Result<&'a Arc<Service>, ApiError> {
    match state.find_service(name) {
        Ok(service) => Ok(service),
        Err(rejection) => state
            .services
            .values()
            .find(|service| service.removing && service.spec.name == name)
            .ok_or_else(|| rejection.into()),
    }
}

fn changed(index: Index, warnings: Vec<String>) -> Json<Changed> {
    Json(Changed { index, warnings })
}

pub(super) fn summary(state: &ClusterState, service: &Service) -> ServiceSummary {
    let running = state
        .tasks_of_service(service.id)
        .filter(|task| state.serves(task))
        .count();
    ServiceSummary {
        id: service.id,
        name: service.spec.name.clone(),
        mode: service.spec.mode.into(),
        replicas_running: u32::try_from(running).unwrap_or(u32::MAX),
        replicas_desired: desired_tasks(state, service),
        job: job_count(state, service),
        image: service.spec.task.image.name.clone(),
        ports: service.effective_ports().to_vec(),
        routes: service.spec.routes.clone(),
        weight: service.spec.weight,
        labels: service.spec.labels.clone(),
        autoscale: service.spec.automation.autoscale,
        schedule: jobs::schedule(service),
    }
}

/// Returns the published ports of the service that a node could not open. It asks all nodes,
/// because all of them listen for published ports.
async fn port_problems(api: &Context, state: &ClusterState, service: &Service) -> Vec<PortProblem> {
    if service.ports.is_empty() {
        return Vec::new();
    }

    let unbound = task::ports_of(api, state, state.nodes.keys().copied()).await;
    let mut problems = Vec::new();
    for (node, ports) in unbound {
        for port in ports {
            if port.service == service.id {
                problems.push(PortProblem {
                    node: task::node_name(state, Some(node)).unwrap_or_default(),
                    listen: port.listen,
                    error: port.error,
                });
            }
        }
    }
    problems
}
