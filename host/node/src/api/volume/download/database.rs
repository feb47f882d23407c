//! Keeps a download of a SQLite file from losing the commits that are in the log beside it.
use axum::body::Body;
use minicloud_client::types::{ErrorBody, ErrorKind, ListFiles, VolumeFile};
use minicloud_core::spec::MountKind;
use minicloud_core::state::Object;

use super::super::super::error::ApiError;
use super::super::super::{Context, sql};
use super::super::site::Site;
use crate::worker::volumes::work::Job;

/// Where the image `sqlite` keeps its database.
const FOLDER: &str = "/data";
const FILE: &str = "sqlite.db";
/// No file can have a longer name.
const FILE_NAME_BYTES: usize = 255;

/// Asks the image `sqlite` for its database. Returns `None` unless a running service has this file as its database.
pub(super) async fn export(
    api: &Context,
    site: &Site,
    path: &str,
) -> Result<Option<Body>, ApiError> {
    if !path
        .split('/')
        .filter(|part| !matches!(*part, "" | "."))
        .eq([FILE])
    {
        return Ok(None);
    }

    let state = api.read().await?;
    let server = state.services.values().find(|service| {
        let mut mounts = service.spec.task.mounts.iter();
        mounts.any(|it| {
            it.kind == MountKind::Volume
                && it.source == site.volume.spec.name
                && it.target == FOLDER
        }) && !service.spec.task.settings.subpaths.contains_key(FOLDER)
            && sql::is_database(api, service)
            && api.owns(&state, Object::service(service))
            && state
                .tasks_of_service(service.id)
                .any(|task| state.serves(task))
    });
    match server {
        Some(service) => Ok(Some(Body::new(sql::export(api, &state, service).await?))),
        None => Ok(None),
    }
}

/// Fails if the file has a write-ahead log or a journal with content.
pub(super) async fn check_no_log(api: &Context, site: &Site, path: &str) -> Result<(), ApiError> {
    for suffix in ["-wal", "-journal"] {
        if path.rsplit('/').next().map_or(0, str::len) + suffix.len() > FILE_NAME_BYTES {
            continue;
        }

        let listing = ListFiles {
            path: format!("{path}{suffix}"),
            depth: Some(0),
        };
        let found: Vec<VolumeFile> = match site.ask(api, Job::List(listing)).await {
            Ok(found) => found,
            Err(error) if ErrorBody::from(error.clone()).kind == ErrorKind::NotFound => continue,
            Err(error) => return Err(error),
        };
        if found
            .iter()
            .any(|log| log.kind == "file" && log.size_bytes > 0)
        {
            return Err(ApiError::conflict(format!(
                "the database '{path:.100}' is incomplete without '{path:.100}{suffix}'; download its folder, which has both"
            )));
        }
    }
    Ok(())
}
