//! Volumes.
pub(super) mod backup;
pub(super) mod copies;
pub(super) mod download;
pub(super) mod files;
mod fill;
pub(super) mod removal;
pub(super) mod repairs;
pub(super) mod restore;
mod site;
pub(super) mod snapshots;
pub(super) mod verify;

use std::future::ready;
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use futures::future::join_all;
use minicloud_client::types::{CreateVolume, Created, VolumeBackup, VolumeDetail, VolumeSummary};
use minicloud_core::command::Command;
use minicloud_core::copies::CopiesCommand;
use minicloud_core::id::VolumeId;
use minicloud_core::spec::VolumeSpec;
use minicloud_core::state::{ClusterState, Volume};

use super::error::ApiError;
use super::extract::Body;
use super::task::node_name;
use super::{Context, State};
pub(super) use site::has_left;

const DRIVER: &str = "local";

#[utoipa::path(
    get,
    path = "/v1/volumes",
    security(("user" = ["viewer"])),
    tag = "volumes",
    summary = "List the volumes",
    responses((status = 200, body = Vec<VolumeSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<VolumeSummary>>, ApiError> {
    let state = api.read().await?;
    let mut volumes: Vec<&Arc<Volume>> = state
        .volumes
        .values()
        .filter(|volume| is_listed(volume))
        .collect();
    volumes.sort_by(|a, b| a.spec.name.cmp(&b.spec.name));
    let summaries = volumes.into_iter().map(|volume| summary(&state, volume));
    Ok(Json(summaries.collect()))
}

#[utoipa::path(
    post,
    path = "/v1/volumes",
    security(("user" = ["deployer"])),
    tag = "volumes",
    summary = "Create a volume",
    request_body = CreateVolume,
    responses((status = 200, body = Created), ApiError)
)]
pub(super) async fn create(
    api: State,
    Body(request): Body<CreateVolume>,
) -> Result<Json<Created>, ApiError> {
    if let Some(driver) = request.driver.filter(|driver| driver != DRIVER) {
        return Err(ApiError::invalid(format!(
            "invalid volume driver '{driver}': use {DRIVER}"
        )));
    }

    let id = VolumeId(api.random_id());
    let decide = |state: &ClusterState| {
        let spec = VolumeSpec {
            name: request.name.clone(),
            labels: request.labels.clone(),
            node: None,
        };
        let create = Command::CreateVolume { id, spec };
        if request.replication.is_empty() {
            return Ok((create, None));
        }

        let configure = Command::ChangeCopies(CopiesCommand::Configure {
            volume: id,
            change: request.replication.clone(),
        });
        state.rehearse(&[create.clone(), configure.clone()])?;
        Ok((create, Some(configure)))
    };

    let (mut applied, configure) = api.decide(1, |state| ready(decide(&state))).await?;
    if let Some(configure) = configure {
        applied = api.change(configure).await?;
    }
    Ok(Json(Created {
        id: id.to_string(),
        name: request.name,
        index: applied.index,
        warnings: copies::warnings(&api.cluster()?.state(), id),
    }))
}

#[utoipa::path(
    get,
    path = "/v1/volumes/{volume}",
    security(("user" = ["viewer"])),
    tag = "volumes",
    summary = "Show a volume",
    params(("volume" = String, Path, description = "Name or id")),
    responses((status = 200, body = VolumeDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<VolumeDetail>, ApiError> {
    let state = api.read().await?;
    Ok(Json(detail(&api, &state, state.find_volume(&name)?).await))
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}/volumes",
    security(("user" = ["viewer"])),
    operation_id = "volumes_of_service",
    tag = "volumes",
    summary = "Show those volumes of a service that have several copies",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = Vec<VolumeDetail>), ApiError)
)]
pub(super) async fn of_service(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Vec<VolumeDetail>>, ApiError> {
    let state = api.read().await?;
    let names = state.volumes_of_service(state.find_service(&name)?.id);

    let is_copied = |volume: &Volume| {
        volume.copies.copies > 1 || volume.roles().is_some_and(|set| set.holders().count() > 1)
    };
    let volumes = state.volumes.values().filter(|volume| is_listed(volume));
    let volumes = volumes.filter(|volume| names.contains(&volume.spec.name) && is_copied(volume));
    let mut details = join_all(volumes.map(|volume| detail(&api, &state, volume))).await;
    details.sort_by(|a, b| a.summary.name.cmp(&b.summary.name));
    Ok(Json(details))
}

async fn detail(api: &Context, state: &ClusterState, volume: &Volume) -> VolumeDetail {
    let mut services = Vec::new();
    for service in state.services.values() {
        if service.spec.task.mounts_volume(&volume.spec.name) {
            services.push(service.spec.name.clone());
        }
    }
    services.sort();

    let leader = copies::status_of_leader(api, state, volume).await;
    let backup = volume.backup.as_ref().map(|settings| {
        let mut backup = VolumeBackup::default();
        (backup.url, backup.retention_ms) = (settings.url.clone(), settings.retention_ms);
        backup.progress = leader.backup.clone().unwrap_or_default();
        backup
    });
    VolumeDetail {
        summary: summary(state, volume),
        services,
        created_at_ms: volume.created_at,
        min_copies: volume.copies.min_copies(),
        spread: volume.copies.shown_spread(),
        copy_details: copies::details(state, volume, &leader),
        backup,
    }
}

/// Whether users see the row as a volume.
pub(super) fn is_listed(volume: &Volume) -> bool {
    !volume.removing && volume.as_snapshot().is_none()
}

pub(super) fn summary(state: &ClusterState, volume: &Volume) -> VolumeSummary {
    VolumeSummary {
        id: volume.id,
        name: volume.spec.name.clone(),
        driver: DRIVER.to_owned(),
        node: node_name(state, volume.node),
        size_bytes: volume.size_bytes,
        labels: volume.spec.labels.clone(),
        copies: volume.copies.copies,
        copies_in_sync: copies::count_in_sync(state, volume),
        is_incomplete: volume.is_filling,
    }
}
