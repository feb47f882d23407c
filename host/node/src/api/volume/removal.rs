//! Removes volumes, lists those whose data is still kept, and brings them back.
use std::time::Duration;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    Changed, ChangedVolume, DeletedVolume, ExternalVolume, RemoveVolume, UndeleteVolume,
};
use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesCommand, Undelete};
use minicloud_core::id::VolumeId;
use minicloud_core::state::{ClusterState, Object, Volume};
use tokio::time::timeout;

use super::super::error::ApiError;
use super::super::extract::{Body, Params};
use super::super::task::node_name;
use super::super::{Context, State};
use crate::limits::VOLUME_REMOVAL_WAIT;

#[utoipa::path(
    delete,
    path = "/v1/volumes/{volume}",
    security(("user" = ["deployer"])),
    tag = "volumes",
    summary = "Remove a volume that no service mounts; its data is kept for a while",
    params(("volume" = String, Path, description = "Name or id"), RemoveVolume),
    responses((status = 200, body = ChangedVolume), ApiError)
)]
pub(crate) async fn remove(
    api: State,
    Path(name): Path<String>,
    Params(request): Params<RemoveVolume>,
) -> Result<Json<ChangedVolume>, ApiError> {
    let state = api.read().await?;
    let volume = match (state.find_volume(&name), state.find_deleted_volume(&name)) {
        (Err(_), Ok((deleted, _))) if request.purge => deleted,
        (found, _) => found?,
    };

    let (id, name) = (volume.id, &volume.spec.name);
    let command = if request.purge {
        Command::RemoveVolume { id }
    } else {
        check_can_keep(&state, volume)?;
        Command::ChangeCopies(CopiesCommand::Delete { volume: id })
    };
    let mut changed = ChangedVolume {
        index: api.change(command).await?.index,
        kept: kept(&api.cluster()?.state(), id),
        ..ChangedVolume::default()
    };

    if changed.kept.is_none() {
        changed.warnings.extend(wait_for_nodes(&api, volume).await?);
    }
    if state.snapshots_of(name).next().is_some() {
        changed.warnings.push(format!(
            "the snapshots of '{name}' remain; 'minicloud volume snapshot ls {name}' lists them"
        ));
    }
    Ok(Json(changed))
}

#[utoipa::path(
    get,
    path = "/v1/deleted-volumes",
    security(("user" = ["viewer"])),
    operation_id = "list_deleted_volumes",
    tag = "volumes",
    summary = "List the removed volumes and snapshots whose data is kept",
    responses((status = 200, body = Vec<DeletedVolume>), ApiError)
)]
pub(crate) async fn list(api: State) -> Result<Json<Vec<DeletedVolume>>, ApiError> {
    let state = api.read().await?;
    let mut deleted = Vec::new();
    for (row, _) in state.deleted_volumes() {
        if let Some(mut volume) = kept(&state, row.id) {
            volume.is_foreign = !api.owns(&state, Object::volume(row));
            deleted.push(volume);
        }
    }
    deleted.sort_by_key(|volume| (volume.name.clone(), volume.deleted_at_ms));
    Ok(Json(deleted))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/undelete",
    security(("user" = ["deployer"])),
    operation_id = "undelete_volume",
    tag = "volumes",
    summary = "Bring back a removed volume or snapshot",
    params(("volume" = String, Path, description = "Id, or the name of the last one that had it")),
    request_body = UndeleteVolume,
    responses((status = 200, body = ChangedVolume), ApiError)
)]
pub(crate) async fn undelete(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<UndeleteVolume>,
) -> Result<Json<ChangedVolume>, ApiError> {
    let state = api.read().await?;
    let found = state.find_deleted_volume(&name);
    api.check(|grants| match &found {
        Ok((volume, _)) => grants.check_object(&state, Object::volume(volume)),
        Err(_) => grants.check_owns("volume", &name),
    })?;
    let (volume, deletion) = found?;

    let mut undelete = Undelete::default();
    (undelete.volume, undelete.replaces) = (volume.id, request.force);
    undelete.name = request.name.unwrap_or_else(|| deletion.name.clone());
    let replaced = state.volume_named(&undelete.name).map(|row| row.id);
    check_replaced(&undelete.name, replaced, request.replaces)?;

    let mut changed = ChangedVolume::default();
    let command = Command::ChangeCopies(CopiesCommand::Undelete(undelete));
    changed.index = api.change(command).await?.index;

    let now = api.cluster()?.state();
    changed.kept = replaced.and_then(|id| kept(&now, id));
    let has_backup = now
        .volumes
        .get(&volume.id)
        .is_some_and(|row| row.backup.is_some());
    if let Some(backup) = volume.backup.as_ref().filter(|_| !has_backup) {
        changed.warnings.push(format!(
            "the volume has no backup now, because another one uses {}",
            backup.url
        ));
    }
    Ok(Json(changed))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/external",
    security(("user" = ["deployer"])),
    operation_id = "set_volume_external",
    tag = "volumes",
    summary = "Note whether a volume must stay when the compose project that has created it is removed",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = ExternalVolume,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn set_external(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<ExternalVolume>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let command = CopiesCommand::SetExternal {
        volume: state.find_volume(&name)?.id,
        is_external: request.is_external,
    };

    let index = api.change(Command::ChangeCopies(command)).await?.index;
    let warnings = Vec::new();
    Ok(Json(Changed { index, warnings }))
}

/// Fails if the caller has seen another volume with this name than the one that would be replaced.
pub(super) fn check_replaced(
    name: &str,
    found: Option<VolumeId>,
    expected: Option<VolumeId>,
) -> Result<(), ApiError> {
    if expected.is_none() || expected == found {
        return Ok(());
    }
    Err(ApiError::conflict(format!(
        "volume '{name:.100}' was replaced or removed meanwhile; look at it again, and retry"
    )))
}

/// Returns how long the data of the volume would be kept after its removal or replacement.
pub(in crate::api) fn time_kept(state: &ClusterState, volume: &Volume) -> Duration {
    let has_data = volume.node.is_some() && !volume.is_filling;
    let is_preview = state.preview_of(&volume.spec.name).is_some();
    match has_data && !is_preview {
        true => state.volume_defaults().keep_deleted(),
        false => Duration::ZERO,
    }
}

/// The state would delete the data for good if its node has not been upgraded since version 0.3.
pub(super) fn check_can_keep(state: &ClusterState, volume: &Volume) -> Result<(), ApiError> {
    let node = volume.node.and_then(|node| state.nodes.get(&node));
    match node.filter(|node| node.cluster_version().is_some() && !node.knows_copies()) {
        Some(node) => Err(ApiError::conflict(format!(
            "node {} is too old to keep the data of '{}'; start it with the new binary, or use --purge",
            node.hostname, volume.spec.name
        ))),
        None => Ok(()),
    }
}

/// Returns `None` unless the volume was removed, and its data is kept.
pub(super) fn kept(state: &ClusterState, id: VolumeId) -> Option<DeletedVolume> {
    let volume = state.volumes.get(&id).filter(|row| !row.removing)?;
    let deletion = volume.deletion()?;

    let mut kept = DeletedVolume::default();
    (kept.id, kept.name) = (id, deletion.name.clone());
    (kept.node, kept.labels) = (node_name(state, volume.node), volume.spec.labels.clone());
    (kept.deleted_at_ms, kept.expires_at_ms) = (deletion.at, deletion.expires_at);
    Some(kept)
}

/// The volume stays in the state until its nodes have deleted the data. Returns a warning if one is late.
async fn wait_for_nodes(api: &Context, volume: &Volume) -> Result<Option<String>, ApiError> {
    let cluster = api.cluster()?;
    let data_deleted = async {
        let mut changes = cluster.changes();
        while cluster.state().volumes.contains_key(&volume.id) {
            if changes.changed().await.is_err() {
                return;
            }
        }
    };
    if timeout(VOLUME_REMOVAL_WAIT, data_deleted).await.is_ok() {
        return Ok(None);
    }

    let now = cluster.state();
    let set = now
        .volumes
        .get(&volume.id)
        .and_then(|row| row.copy_set.as_ref());
    let late = set.and_then(|set| set.discarded.first().copied());
    let node = node_name(&now, late.or(volume.node)).unwrap_or_default();
    let name = volume.deletion().map_or(&volume.spec.name, |old| &old.name);
    Ok(Some(format!(
        "node {node} did not respond; it deletes the data of volume '{name}' when it is available again"
    )))
}
