//! Replaces the data of a volume with that of a snapshot or a backup.
//!
//! The data goes into a new volume, which replaces the old one in one step. A failure changes nothing.
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{BucketAccess, RestoreVolume, RestoredVolume};
use minicloud_core::command::Rejection;
use minicloud_core::copies::{Fill, Filled, replacement_name};
use minicloud_core::id::VolumeId;
use minicloud_core::state::{ClusterState, Object, Volume};
use minicloud_core::time::Timestamp;

use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::{Context, State};
use super::backup::{check_source, stored_access};
use super::fill::Filling;
use super::removal;
use super::site::{Site, first_node};
use super::snapshots::{check_not_snapshot, fill_from};
use crate::worker::volumes::work::{Downloaded, Job};

enum Source {
    Snapshot(Site),
    Bucket(Box<BucketAccess>),
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/restore",
    security(("user" = ["deployer"])),
    operation_id = "restore_volume",
    tag = "volumes",
    summary = "Replace the data of a volume with that of a snapshot or a backup, or create the volume",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = RestoreVolume,
    responses((status = 200, body = RestoredVolume), ApiError)
)]
pub(crate) async fn restore(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<RestoreVolume>,
) -> Result<Json<RestoredVolume>, ApiError> {
    check_not_snapshot(&name)?;
    let state = api.read().await?;
    // A new name must not be taken for the start of an id.
    let old = state
        .volume_named(&name)
        .or_else(|| state.volumes.get(&name.parse::<VolumeId>().ok()?));
    // After a restore of the cluster, an incomplete volume waits for this one, and keeps its settings.
    let old = old.filter(|old| !old.is_filling || old.backup.is_some() || old.awaits_data());
    let old = old.filter(|old| !old.removing && old.as_snapshot().is_none());
    let name = old.map_or(name, |old| old.spec.name.clone());

    api.check(|grants| match old {
        Some(old) => grants.check_object(&state, Object::volume(old)),
        None => grants.check_owns("volume", &name),
    })?;
    removal::check_replaced(&name, old.map(|old| old.id), request.replaces)?;
    if let Some(old) = old.filter(|_| !request.purge) {
        removal::check_can_keep(&state, old)?;
    }
    let source = source(&api, &state, &name, &request).await?;
    if !request.force {
        state.check_volume_unused(&name)?;
    }
    let mut fill = plan(&api, &state, (&name, old), &source)?;
    let origin = request.snapshot.as_ref().or(request.backup_of.as_ref());
    fill.source = origin.and_then(|name| Some(state.find_volume(name).ok()?.id));
    let filling = Filling::begin(&api, fill).await?;
    let Downloaded { at, size_bytes } = match source {
        Source::Snapshot(snapshot) => {
            fill_from(&api, &snapshot, &filling).await?;
            let (at, size_bytes) = (snapshot.volume.created_at, snapshot.volume.size_bytes);
            Downloaded { at, size_bytes }
        }
        Source::Bucket(bucket) => download(&api, &filling, bucket, request.at_ms).await?,
    };

    let mut restored = RestoredVolume::default();
    (restored.id, restored.name, restored.at_ms) = (filling.id, name, at);
    let mut filled = Filled::default();
    (filled.replaces, filled.restarts_tasks) = (old.map(|old| old.id), request.force);
    filled.size_bytes = size_bytes;
    filled.keeps_replaced = !request.purge;
    filling.finish(filled).await?;

    let now = api.cluster()?.state();
    restored.kept = old.and_then(|old| removal::kept(&now, old.id));
    Ok(Json(restored))
}

async fn source(
    api: &Context,
    state: &ClusterState,
    name: &str,
    request: &RestoreVolume,
) -> Result<Source, ApiError> {
    match (&request.snapshot, &request.backup_of, &request.bucket) {
        (Some(snapshot), None, None) if request.at_ms.is_none() => {
            if state.find_volume(snapshot)?.as_snapshot().is_none() {
                return Err(Rejection::NotFound(format!("no such snapshot: {snapshot}")).into());
            }
            Ok(Source::Snapshot(
                Site::find(api, snapshot, "restore").await?,
            ))
        }
        (None, None, Some(bucket)) => {
            api.check(
                |_| Err("only an administrator can restore from a bucket by its URL".into()),
            )?;
            bucket.location().map_err(ApiError::invalid)?;
            Ok(Source::Bucket(Box::new(bucket.clone())))
        }
        (None, volume, None) => {
            let volume = state.find_volume(volume.as_deref().unwrap_or(name))?;
            api.check_data_of(state, volume)?;
            let access = stored_access(api, state, volume).await?;
            check_source(state, volume, &access).await?;
            Ok(Source::Bucket(Box::new(access)))
        }
        _ => Err(ApiError::invalid(
            "a restore has one source: a snapshot, or a backup with a time",
        )),
    }
}

fn plan(
    api: &Context,
    state: &ClusterState,
    (name, old): (&str, Option<&Arc<Volume>>),
    source: &Source,
) -> Result<Fill, ApiError> {
    let mut fill = Fill {
        name: old.map_or_else(|| name.to_owned(), |_| replacement_name(name)),
        ..Fill::default()
    };
    match source {
        Source::Snapshot(snapshot) => {
            (fill.node, fill.copies) = (snapshot.node, snapshot.volume.copies.clone())
        }
        Source::Bucket(_) => {
            let site = old.and_then(|old| Site::of(state, old, "restore").ok());
            fill.node = site.map_or_else(|| first_node(api, state), |site| Ok(site.node))?;
            fill.copies.copies = state.volume_defaults().copies;
        }
    }
    Ok(fill)
}

async fn download(
    api: &Context,
    filling: &Filling,
    bucket: Box<BucketAccess>,
    at: Option<Timestamp>,
) -> Result<Downloaded, ApiError> {
    let site = Site::of(&api.cluster()?.state(), &filling.row()?, "restore")?;
    let site = site.with_failure(format!("cannot restore {}", bucket.url));
    site.ask(api, Job::Restore { bucket, at }).await
}
