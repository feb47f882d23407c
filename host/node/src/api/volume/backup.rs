//! The settings of the continuous backup of a volume, and its verification.
mod path;

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::Path;
use minicloud_backup::continuous::KEY_BYTES;
use minicloud_client::types::{
    BackupKey, BucketAccess, Changed, SetVolumeBackup, VerifiedBackup, VerifyBackup,
};
use minicloud_core::certificate::SealedKey;
use minicloud_core::command::Command;
use minicloud_core::copies::{ContinuousBackup, CopiesCommand};
use minicloud_core::limits::BACKUP_RETENTION_DEFAULT;
use minicloud_core::state::{ClusterState, Volume};
use minicloud_node_volumes::limits::{BACKUP_INTERVAL_MAX, BACKUP_INTERVAL_MIN};
use zeroize::Zeroizing;

use super::super::certificate::store;
use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::{Context, State};
use super::site::{Site, change};
use crate::manager::buckets::BucketService;
use crate::worker::volumes::work::Job;
use path::Claim;
pub(super) use path::check_source;

/// The maximum size of the credentials with the certificate authorities. Each view of a copy contains them.
const ACCESS_BYTES_MAX: usize = 256 << 10;

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/backup",
    security(("user" = ["administrator"])),
    operation_id = "set_volume_backup",
    tag = "volumes",
    summary = "Start or change the continuous backup of a volume",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = SetVolumeBackup,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn set(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<SetVolumeBackup>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    let old = volume.backup.as_deref();
    check_interval(request.interval_ms)?;
    let retention_ms = request.retention_ms.or(old.map(|old| old.retention_ms));
    let retention_ms = retention_ms.unwrap_or(BACKUP_RETENTION_DEFAULT.as_secs() * 1_000);

    let takes_over = request.take_over == Some(true);
    if request.bucket.is_none() && request.interval_ms.is_none() && !takes_over {
        let mut backup = old.ok_or_else(|| no_backup(volume))?.clone();
        backup.retention_ms = retention_ms;
        return commit(&api, volume, Some(Arc::new(backup))).await;
    }

    // New credentials also replace those that cannot be decrypted.
    let stored = stored_access(&api, &state, volume).await;
    let (mut access, stored) = match request.bucket {
        Some(bucket) if bucket.key.0.len() != KEY_BYTES => {
            return Err(ApiError::invalid(format!(
                "a bucket needs credentials and a key of {KEY_BYTES} bytes"
            )));
        }
        Some(mut bucket) => {
            bucket.encrypted_key = None;
            (bucket, stored.ok())
        }
        None => stored.map(|stored| (stored.clone(), Some(stored)))?,
    };
    check_access(&access)?;
    let interval_ms = stored.as_ref().and_then(|stored| stored.interval_ms);
    (access.interval_ms, access.is_paused) = (request.interval_ms.or(interval_ms), false);

    let claim = Claim::prepare(&state, volume, stored.as_ref(), &mut access).await?;
    let sealed = seal(&api, &access).await?;
    let writer = sealed.id;
    let backup = ContinuousBackup::new(access.url.clone(), retention_ms, sealed);
    let backup = Some(Arc::new(backup));

    // A command that fails must not take the path from its owner.
    let command = CopiesCommand::SetBackup {
        volume: volume.id,
        backup: backup.clone(),
    };
    api.read()
        .await?
        .rehearse(&[Command::ChangeCopies(command)])?;
    if !takes_over {
        claim.check_is_own()?;
    }
    claim.store(&access, writer).await?;
    commit(&api, volume, backup).await
}

#[utoipa::path(
    delete,
    path = "/v1/volumes/{volume}/backup",
    security(("user" = ["administrator"])),
    operation_id = "end_volume_backup",
    tag = "volumes",
    summary = "End the continuous backup of a volume; its objects remain",
    params(("volume" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn end(api: State, Path(name): Path<String>) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    commit(&api, state.find_volume(&name)?, None).await
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/backup/key",
    security(("user" = ["administrator"])),
    operation_id = "volume_backup_key",
    tag = "volumes",
    summary = "Get the key of the continuous backup of a volume, to write its object key.age again",
    params(("volume" = String, Path, description = "Name or id")),
    responses((status = 200, body = BackupKey), ApiError)
)]
pub(crate) async fn key(api: State, Path(name): Path<String>) -> Result<Json<BackupKey>, ApiError> {
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    let key = stored_access(&api, &state, volume).await?.key;
    api.record("volume backup key", &volume.spec.name).await;
    Ok(Json(BackupKey { key }))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/backup/verify",
    security(("user" = ["administrator"])),
    operation_id = "verify_volume_backup",
    tag = "volumes",
    summary = "Restore a backup into a temporary folder, and compare it with the volume",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = VerifyBackup,
    responses((status = 200, body = VerifiedBackup), ApiError)
)]
pub(crate) async fn verify(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<VerifyBackup>,
) -> Result<Json<VerifiedBackup>, ApiError> {
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    let name = &volume.spec.name;
    let url = &volume.backup.as_ref().ok_or_else(|| no_backup(volume))?.url;
    if request.bucket.url != *url {
        return Err(ApiError::invalid(format!(
            "the backup of volume '{name}' is in {url}; name that path"
        )));
    }
    if volume.is_filling || volume.node.is_none() {
        return Err(ApiError::conflict(format!(
            "volume '{name}' has no data to compare yet; see 'minicloud why {name}'"
        )));
    }

    let site = Site::of(&state, volume, "verify the backup of")?;

    api.record("volume backup verify", name).await;
    let bucket = Box::new(request.bucket);
    Ok(Json(site.ask(&api, Job::VerifyBackup { bucket }).await?))
}

fn check_interval(interval_ms: Option<u64>) -> Result<(), ApiError> {
    let allowed = BACKUP_INTERVAL_MIN..=BACKUP_INTERVAL_MAX;
    if interval_ms.is_some_and(|ms| !allowed.contains(&Duration::from_millis(ms))) {
        return Err(ApiError::invalid(format!(
            "invalid interval of the backup: use {}s to {}m",
            BACKUP_INTERVAL_MIN.as_secs(),
            BACKUP_INTERVAL_MAX.as_secs() / 60
        )));
    }
    Ok(())
}

pub(in crate::api) async fn stored_access(
    api: &Context,
    state: &ClusterState,
    volume: &Volume,
) -> Result<BucketAccess, ApiError> {
    let backup = volume.backup.as_ref().ok_or_else(|| no_backup(volume))?;
    let buckets = BucketService {
        cluster: api.cluster()?,
        peers: api.peers.clone(),
        keys: api.seal_keys.clone(),
    };
    buckets
        .open(state, backup)
        .await
        .map_err(ApiError::unavailable)
}

async fn commit(
    api: &Context,
    volume: &Volume,
    backup: Option<Arc<ContinuousBackup>>,
) -> Result<Json<Changed>, ApiError> {
    let volume = volume.id;
    Ok(Json(Changed {
        index: change(api, CopiesCommand::SetBackup { volume, backup }).await?,
        warnings: Vec::new(),
    }))
}

/// Encrypts the access to a bucket for the state of the cluster.
pub(in crate::api) async fn seal(
    api: &Context,
    bucket: &BucketAccess,
) -> Result<SealedKey, ApiError> {
    let json = check_access(bucket)?;
    let sealed = store(api)?.seal(&json).await;
    sealed.map_err(|error| ApiError::unavailable(error.to_string()))
}

/// Returns the access as JSON.
fn check_access(bucket: &BucketAccess) -> Result<Zeroizing<Vec<u8>>, ApiError> {
    bucket.location().map_err(ApiError::invalid)?;
    let json = Zeroizing::new(serde_json::to_vec(bucket).unwrap_or_default());
    let has_keys = !bucket.access_key_id.is_empty() && !bucket.secret_access_key.is_empty();
    if !has_keys || json.len() > ACCESS_BYTES_MAX {
        return Err(ApiError::invalid(format!(
            "a bucket needs credentials, in at most {ACCESS_BYTES_MAX} bytes"
        )));
    }
    Ok(json)
}

fn no_backup(volume: &Volume) -> ApiError {
    let name = &volume.spec.name;
    ApiError::conflict(format!(
        "volume '{name}' has no backup; start one with 'minicloud volume update --backup s3://BUCKET/PATH {name}'"
    ))
}
