//! Snapshots and clones.
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{CopyVolume, Created, SnapshotSummary};
use minicloud_core::copies::{Fill, Filled, SNAPSHOT_SEPARATOR, snapshot_name};
use minicloud_core::state::Object;
use minicloud_core::time::Timestamp;

use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::task::node_name;
use super::super::{Context, State};
use super::copies::{count_in_sync, warnings};
use super::fill::Filling;
use super::site::Site;
use crate::worker::volumes::work::Job;

#[utoipa::path(
    get,
    path = "/v1/snapshots",
    security(("user" = ["viewer"])),
    operation_id = "list_snapshots",
    tag = "volumes",
    summary = "List the snapshots of all volumes",
    responses((status = 200, body = Vec<SnapshotSummary>), ApiError)
)]
pub(crate) async fn list(api: State) -> Result<Json<Vec<SnapshotSummary>>, ApiError> {
    let state = api.read().await?;
    let mut snapshots = Vec::new();
    for row in state.volumes.values().filter(|row| !row.removing) {
        let Some((volume, _)) = row.as_snapshot().filter(|_| row.deletion().is_none()) else {
            continue;
        };

        let mut snapshot = SnapshotSummary::default();
        (snapshot.id, snapshot.created_at_ms) = (row.id, row.created_at);
        (snapshot.name, snapshot.volume) = (row.spec.name.clone(), volume.to_owned());
        snapshot.node = node_name(&state, row.node);
        (snapshot.copies, snapshot.copies_in_sync) =
            (row.copies.copies, count_in_sync(&state, row));
        snapshot.is_complete = !row.is_filling;
        snapshot.is_foreign = !api.owns(&state, Object::volume(row));
        snapshots.push(snapshot);
    }
    snapshots.sort_by_key(|snapshot| (snapshot.volume.clone(), snapshot.created_at_ms));
    Ok(Json(snapshots))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/snapshots",
    security(("user" = ["deployer"])),
    operation_id = "create_snapshot",
    tag = "volumes",
    summary = "Keep a volume as it is now, while its task continues",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = CopyVolume,
    responses((status = 200, body = Created), ApiError)
)]
pub(crate) async fn create(
    api: State,
    Path(volume): Path<String>,
    Body(request): Body<CopyVolume>,
) -> Result<Json<Created>, ApiError> {
    let source = Site::find(&api, &volume, "take a snapshot of").await?;
    if source.volume.as_snapshot().is_some() {
        return Err(ApiError::invalid(format!(
            "'{volume}' is a snapshot; use 'minicloud volume clone' to copy it"
        )));
    }

    let name = match &request.name {
        Some(name) if name.starts_with('.') => {
            return Err(ApiError::invalid(
                "invalid snapshot name: start with a letter or digit",
            ));
        }
        Some(name) => snapshot_name(&source.volume.spec.name, name),
        None => default_name(&api, &source.volume.spec.name, api.clock.now())?,
    };
    copy(&api, &source, name, request).await
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/clone",
    security(("user" = ["deployer"])),
    operation_id = "clone_volume",
    tag = "volumes",
    summary = "Create a volume with the data that a volume or a snapshot has now",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = CopyVolume,
    responses((status = 200, body = Created), ApiError)
)]
pub(crate) async fn clone(
    api: State,
    Path(volume): Path<String>,
    Body(request): Body<CopyVolume>,
) -> Result<Json<Created>, ApiError> {
    let name = request.name.clone().unwrap_or_default();
    check_not_snapshot(&name)?;
    copy(
        &api,
        &Site::find(&api, &volume, "clone").await?,
        name,
        request,
    )
    .await
}

/// Creates a snapshot or a clone with its full name, for the cluster itself. `verb` is for errors.
pub(in crate::api) async fn copy_as(
    api: &Arc<Context>,
    volume: &str,
    verb: &str,
    name: String,
    request: CopyVolume,
) -> Result<(), ApiError> {
    let source = Site::find(api, volume, verb).await?;
    copy(api, &source, name, request).await.map(drop)
}

pub(super) fn check_not_snapshot(name: &str) -> Result<(), ApiError> {
    if name.contains(SNAPSHOT_SEPARATOR) {
        return Err(ApiError::invalid(format!(
            "invalid volume name '{name:.100}': only the names of snapshots contain '{SNAPSHOT_SEPARATOR}'"
        )));
    }
    Ok(())
}

/// Fills a new volume on the node of the source.
pub(super) async fn fill_from(
    api: &Context,
    source: &Site,
    target: &Filling,
) -> Result<(), ApiError> {
    let (state, target) = (api.read().await?, target.id);
    let volume = state.volumes.get(&target);
    let job = match volume.and_then(|volume| state.preview_of(&volume.spec.name)) {
        Some(_) => Job::CopyToPreview { target },
        None => Job::CopyTo { target },
    };
    source.ask(api, job).await
}

async fn copy(
    api: &Arc<Context>,
    source: &Site,
    name: String,
    request: CopyVolume,
) -> Result<Json<Created>, ApiError> {
    let mut fill = Fill::default();
    (fill.name, fill.node, fill.labels) = (name.clone(), source.node, request.labels);
    fill.source = Some(source.volume.id);
    let copies = request.replication.applied_to(&source.volume.copies);
    fill.copies = copies.map_err(ApiError::invalid)?;
    let filling = Filling::begin(api, fill).await?;
    fill_from(api, source, &filling).await?;

    let (id, mut filled) = (filling.id, Filled::default());
    filled.size_bytes = source.volume.size_bytes;
    Ok(Json(Created {
        id: id.to_string(),
        name,
        index: filling.finish(filled).await?,
        warnings: warnings(&api.cluster()?.state(), id),
    }))
}

/// The time in UTC, with a number if there are several snapshots in one second.
fn default_name(api: &Context, volume: &str, now: Timestamp) -> Result<String, ApiError> {
    let now = jiff::Timestamp::from_millisecond(now.0 as i64).unwrap_or_default();
    let first = snapshot_name(volume, &now.strftime("%Y%m%d-%H%M%S").to_string());

    let state = api.cluster()?.state();
    let (mut name, mut number) = (first.clone(), 1);
    while state.volume_named(&name).is_some() {
        number += 1;
        name = format!("{first}-{number}");
    }
    Ok(name)
}
