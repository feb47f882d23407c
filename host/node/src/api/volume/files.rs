//! Lists, exports and imports the files of a volume, on whichever node it is.
use std::io;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::HeaderMap;
use axum::response::Response;
use futures::{StreamExt, stream};
use minicloud_client::types::{ExportVolume, ImportedFiles, ListFiles, VolumeFile, VolumePath};
use minicloud_node_transport::frame;
use tokio::io::AsyncWriteExt;

use super::super::error::ApiError;
use super::super::extract::{Body, Params};
use super::super::{Context, State, archive};
use super::site::Site;
use crate::worker::volumes::work::{Job, next_piece, pieces};

#[utoipa::path(
    get,
    path = "/v1/volumes/{volume}/files",
    security(("user" = ["deployer"]), ("worker" = [])),
    operation_id = "list_volume_files",
    tag = "volumes",
    summary = "List the files of a volume",
    params(("volume" = String, Path, description = "Name or id"), ListFiles),
    responses((status = 200, body = Vec<VolumeFile>), ApiError)
)]
pub(crate) async fn list(
    api: State,
    Path(name): Path<String>,
    Params(request): Params<ListFiles>,
) -> Result<Json<Vec<VolumeFile>>, ApiError> {
    let is_top = request.path.split('/').all(|part| matches!(part, "" | "."));
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    api.check_data_of(&state, volume)?;
    if volume.node.is_none() && is_top && request.depth != Some(0) {
        return Ok(Json(Vec::new()));
    }

    let site = Site::find(&api, &name, "list").await?;
    Ok(Json(site.ask(&api, Job::List(request)).await?))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/export",
    security(("user" = ["deployer"]), ("worker" = [])),
    operation_id = "export_volume",
    tag = "volumes",
    summary = "Get the files of a volume as they are at one instant, as a tar archive",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = ExportVolume,
    responses((status = 200, body = Vec<u8>, content_type = "application/x-tar"), ApiError)
)]
pub(crate) async fn export(
    api: State,
    Path(name): Path<String>,
    headers: HeaderMap,
    Body(request): Body<ExportVolume>,
) -> Result<Response, ApiError> {
    let site = Site::find(&api, &name, "read").await?;
    let mut stream = site.start(&api, Job::Export(request)).await?;
    let first = site.checked(next_piece(&mut stream).await)?;
    site.confirm(&api).await?;
    api.record("volume export", &site.volume.spec.name).await;

    let explain = move |error| io::Error::other(format!("cannot read '{name}': {error}"));
    let rest = pieces(stream).map(move |piece| piece.map_err(&explain));
    Ok(archive::response(
        &headers,
        stream::iter([Ok(first)]).chain(rest),
    ))
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/import",
    security(("user" = ["deployer"]), ("worker" = [])),
    operation_id = "import_volume",
    tag = "volumes",
    summary = "Unpack a tar archive into a volume; its other files remain",
    params(("volume" = String, Path, description = "Name or id"), VolumePath),
    request_body(content = Vec<u8>, content_type = "application/x-tar"),
    responses((status = 200, body = ImportedFiles), ApiError)
)]
pub(crate) async fn import(
    api: State,
    Path(name): Path<String>,
    Params(folder): Params<VolumePath>,
    request: Request,
) -> Result<Json<ImportedFiles>, ApiError> {
    let mut archive = request.into_body().into_data_stream();
    let imported = send_archive(&api, &name, folder.path, &mut archive).await;

    // A client that is still sending would get a broken pipe instead of the error.
    crate::spawn(async move { while let Some(Ok(_)) = archive.next().await {} });
    Ok(Json(imported?))
}

async fn send_archive(
    api: &Context,
    name: &str,
    path: String,
    archive: &mut axum::body::BodyDataStream,
) -> Result<ImportedFiles, ApiError> {
    if api.read().await?.find_volume(name)?.as_snapshot().is_some() {
        return Err(ApiError::conflict(format!(
            "'{name}' is a snapshot, which cannot change; clone it first"
        )));
    }
    let site = Site::find(api, name, "write to").await?;
    api.record("volume import", &site.volume.spec.name).await;
    let (mut answers, mut output) = tokio::io::split(site.start(api, Job::Import { path }).await?);

    // The node notices an archive that ends too early, and its answer says more than an error here.
    let sending = async {
        while let Some(Ok(piece)) = archive.next().await
            && output.write_all(&piece).await.is_ok()
        {}
        output.shutdown().await.ok();
        std::future::pending().await
    };
    let answer = tokio::select! {
        answer = frame::expect(&mut answers) => answer,
        never = sending => never,
    };

    let imported = site.checked(answer)?;
    site.confirm(api).await?;
    Ok(imported)
}
