//! The settings of the continuous backup of a volume.
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{BucketAccess, Changed, SetVolumeBackup};
use minicloud_core::certificate::SealedKey;
use minicloud_core::copies::{ContinuousBackup, CopiesCommand};
use minicloud_core::limits::BACKUP_RETENTION_DEFAULT;
use minicloud_core::state::{ClusterState, Volume};
use minicloud_node_volumes::backup::KEY_BYTES;
use zeroize::Zeroizing;

use super::super::certificate::store;
use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::{Context, State};
use super::site::{self, change};
use crate::manager::buckets::BucketService;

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
pub async fn set(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<SetVolumeBackup>,
) -> Result<Json<Changed>, ApiError> {
    let state = site::read(&api).await?;
    let volume = state.find_volume(&name)?;
    let old = volume.backup.as_deref();
    let (url, access) = match (request.bucket, old) {
        (Some(bucket), _) if bucket.key.0.len() != KEY_BYTES => {
            return Err(ApiError::invalid(format!(
                "a bucket needs credentials and a key of {KEY_BYTES} bytes"
            )));
        }
        (Some(bucket), _) => (bucket.url.clone(), seal(&api, &state, &bucket).await?),
        (None, Some(old)) => (old.url.clone(), old.access.clone()),
        (None, None) => return Err(no_backup(volume)),
    };

    let retention_ms = request.retention_ms.or(old.map(|old| old.retention_ms));
    let retention_ms = retention_ms.unwrap_or(BACKUP_RETENTION_DEFAULT.as_secs() * 1_000);
    let backup = Some(Arc::new(ContinuousBackup::new(url, retention_ms, access)));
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
pub async fn end(api: State, Path(name): Path<String>) -> Result<Json<Changed>, ApiError> {
    let state = site::read(&api).await?;
    commit(&api, state.find_volume(&name)?, None).await
}

pub(super) async fn stored_access(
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
    state: &ClusterState,
    bucket: &BucketAccess,
) -> Result<SealedKey, ApiError> {
    bucket.location().map_err(ApiError::invalid)?;
    let json = Zeroizing::new(serde_json::to_vec(bucket).unwrap_or_default());
    let has_keys = !bucket.access_key_id.is_empty() && !bucket.secret_access_key.is_empty();
    if !has_keys || json.len() > ACCESS_BYTES_MAX {
        return Err(ApiError::invalid(format!(
            "a bucket needs credentials, in at most {ACCESS_BYTES_MAX} bytes"
        )));
    }

    let sealed = store(api, state)?.seal(&json).await;
    sealed.map_err(|error| ApiError::unavailable(error.to_string()))
}

fn no_backup(volume: &Volume) -> ApiError {
    let name = &volume.spec.name;
    ApiError::conflict(format!(
        "volume '{name}' has no backup; start one with 'minicloud volume update --backup s3://BUCKET/PATH {name}'"
    ))
}
