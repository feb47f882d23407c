//! Sends a file or a folder of a volume as an attachment. A browser must never show it as a page of the dashboard.
mod database;

use std::io::{self, Read};

use axum::body::Body;
use axum::extract::Path;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt, stream};
use minicloud_client::types::{ExportVolume, ListFiles, VolumeFile, VolumePath};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::io::{StreamReader, SyncIoBridge};

use super::super::error::ApiError;
use super::super::extract::Params;
use super::super::{Context, State};
use super::site::Site;
use crate::worker::volumes::work::{Job, next_piece, pieces};

const PIECE_BYTES: u64 = 256 << 10;

#[utoipa::path(
    get,
    path = "/v1/volumes/{volume}/download",
    security(("user" = ["deployer"])),
    operation_id = "download_from_volume",
    tag = "volumes",
    summary = "Get a file of a volume as an attachment, or a folder as a tar archive",
    params(("volume" = String, Path, description = "Name or id"), VolumePath),
    responses((status = 200, body = Vec<u8>, content_type = "application/octet-stream"), ApiError)
)]
pub(crate) async fn download(
    api: State,
    Path(name): Path<String>,
    Params(part): Params<VolumePath>,
) -> Result<Response, ApiError> {
    let site = Site::find(&api, &name, "read").await?;
    let listing = ListFiles {
        path: part.path.clone(),
        depth: Some(0),
    };
    let found: Vec<VolumeFile> = site.ask(&api, Job::List(listing)).await?;
    let is_file = found.first().is_some_and(|entry| entry.kind == "file");

    let last = part
        .path
        .rsplit('/')
        .find(|name| !matches!(*name, "" | "."));
    let body = if !is_file {
        Body::from_stream(archive(&api, &site, &part.path, last).await?)
    } else if let Some(database) = database::export(&api, &site, &part.path).await? {
        database
    } else {
        database::check_no_log(&api, &site, &part.path).await?;
        Body::from_stream(only_file(archive(&api, &site, &part.path, last).await?))
    };
    api.record(
        "volume download",
        &format!("{}:{}", site.volume.spec.name, part.path),
    )
    .await;

    let extension = if is_file { "" } else { ".tar" };
    let name = utf8_percent_encode(last.unwrap_or(&site.volume.spec.name), NON_ALPHANUMERIC);
    let headers = [
        (CONTENT_TYPE, "application/octet-stream".to_owned()),
        (
            CONTENT_DISPOSITION,
            format!("attachment; filename*=UTF-8''{name}{extension}"),
        ),
        (X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
    ];
    Ok((headers, body).into_response())
}

/// `name` is the name of `path` in the archive.
async fn archive(
    api: &Context,
    site: &Site,
    path: &str,
    name: Option<&str>,
) -> Result<BoxStream<'static, io::Result<Bytes>>, ApiError> {
    let request = ExportVolume {
        path: path.to_owned(),
        name: name.map(str::to_owned),
    };
    let mut stream = site.start(api, Job::Export(request)).await?;
    let first = site.checked(next_piece(&mut stream).await)?;
    site.confirm(api).await?;
    Ok(stream::iter([Ok(first)]).chain(pieces(stream)).boxed())
}

/// Returns the content of the first entry. It ends with an error unless the archive is complete.
fn only_file(
    archive: impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static,
) -> ReceiverStream<io::Result<Bytes>> {
    let (sender, receiver) = mpsc::channel(2);
    let mut archive = tar::Archive::new(SyncIoBridge::new(StreamReader::new(archive)));
    tokio::task::spawn_blocking(move || {
        let mut unpack = || {
            let mut entry = archive.entries()?.next().ok_or(io::ErrorKind::NotFound)??;
            let mut missing = entry.size();
            while missing > 0 {
                let mut piece = vec![0; missing.min(PIECE_BYTES) as usize];
                entry.read_exact(&mut piece)?;
                missing -= piece.len() as u64;
                sender
                    .blocking_send(Ok(piece.into()))
                    .map_err(|_| io::ErrorKind::BrokenPipe)?;
            }
            Ok(())
        };
        if let Err(error) =
            unpack().and_then(|()| io::copy(&mut archive.into_inner(), &mut io::sink()))
        {
            sender.blocking_send(Err(error)).ok();
        }
    });
    ReceiverStream::new(receiver)
}
