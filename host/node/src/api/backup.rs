//! Creates backups. The response starts when this node has all components that the backup contains.
//! The data of volumes is read while the response is sent.
pub(super) mod schedule;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;

use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use minicloud_backup::archive::FORMAT_VERSION;
use minicloud_client::types::{
    BackupNode, BackupSummary, BackupVolume, CreateBackup, ErrorKind, Omission,
};
use minicloud_core::id::VolumeId;
use minicloud_core::spec::FileKind;
use minicloud_core::state::{ClusterState, Volume};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tracing::warn;

use super::access::Caller;
use super::error::ApiError;
use super::extract::Body;
use super::task::node_name;
use super::volume::backup::stored_access;
use super::volume::{has_left, is_listed};
use super::{Context, Shared, State, archive};
use crate::backup::{self, Contents, VolumeData};
use crate::manager::scheduled_backups::{self, Archive, Uploader};
use crate::manager::seal::get_or_fetch_key;
use crate::worker::images::{ImageError, referred};

/// The size of the pieces in which the response is sent, in bytes.
const PIECE_BYTES: usize = 256 << 10;
/// The maximum number of pieces that wait for a slow client.
const PIECES_WAITING_MAX: usize = 4;

#[utoipa::path(
    post,
    path = "/v1/backup",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Create a backup of the cluster, as a tar archive that is not encrypted",
    request_body = CreateBackup,
    responses(
        (status = 200, body = Vec<u8>, content_type = "application/x-tar"),
        ApiError
    )
)]
pub(super) async fn create(
    api: State,
    headers: HeaderMap,
    Body(request): Body<CreateBackup>,
) -> Result<Response, ApiError> {
    let (_, pieces) = begin(api.0.clone(), &request).await?;
    api.record("backup create", "").await;
    Ok(archive::response(&headers, ReceiverStream::new(pieces)))
}

/// Gives the scheduled backups of the leader the same archives as a request.
pub(super) async fn run_schedule(shared: Arc<Shared>) {
    let uploader = Uploader {
        cluster: shared.cluster.clone(),
        clock: shared.clock.clone(),
        peers: shared.peers.clone(),
        seal_keys: shared.seal_keys.clone(),
        begin: Box::new(move |request| {
            let api = Arc::new(Context::new(shared.clone(), Caller::Local));
            Box::pin(async move {
                let begun = begin(api, &request).await;
                begun.map_err(|error| anyhow::Error::msg(error.into_message()))
            })
        }),
    };
    scheduled_backups::run(uploader).await;
}

async fn begin(api: Arc<Context>, request: &CreateBackup) -> Result<Archive, ApiError> {
    let state = api.read().await?;
    check_choice(request)?;
    let (volumes, omissions) = if *request == CreateBackup::default() {
        unprotected_volumes(&api, &state).await
    } else {
        (chosen_volumes(&state, request)?, BTreeMap::new())
    };
    let mut contents = collect(&api, state, &volumes).await?;
    for volume in &mut contents.summary.volumes {
        volume.omission = omissions.get(&volume.id).copied();
    }
    let summary = contents.summary.clone();

    let (pieces, received) = mpsc::channel(PIECES_WAITING_MAX);
    let output = io::BufWriter::with_capacity(PIECE_BYTES, Pieces(pieces.clone()));
    let writing = tokio::task::spawn_blocking(move || backup::write(contents, output));
    crate::spawn(async move {
        let written = async {
            writing.await??;
            confirm(&api, &volumes).await
        };
        if let Err(error) = written.await {
            warn!(%error, "a backup is incomplete");
            let _ = pieces.send(Err(error)).await;
        }
    });

    Ok((summary, received))
}

/// Fails if the backup can have an empty folder instead of the data of a volume.
async fn confirm(api: &Context, volumes: &[Arc<Volume>]) -> io::Result<()> {
    let state = match api.read().await {
        Ok(state) => state,
        // Without a quorum, no volume moves.
        Err(_) => api.cluster.get().ok_or(io::ErrorKind::Interrupted)?.state(),
    };
    match volumes.iter().find(|volume| has_left(&state, volume)) {
        Some(volume) => Err(io::Error::other(format!(
            "volume '{}' was moved, restored or removed meanwhile; try again",
            volume.spec.name
        ))),
        None => Ok(()),
    }
}

/// Sends what is written to it. Fails when the client has disconnected.
struct Pieces(mpsc::Sender<io::Result<Bytes>>);

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = Ok(Bytes::copy_from_slice(bytes));
        match self.0.blocking_send(piece) {
            Ok(()) => Ok(bytes.len()),
            Err(_) => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

async fn collect(
    api: &Context,
    state: ClusterState,
    chosen: &[Arc<Volume>],
) -> Result<Contents, ApiError> {
    let mut summary = summary(&state, chosen, api)?;

    let mut components = Vec::new();
    let mut used = referred(&state);
    used.extend(api.images.named_digests());
    for digest in used {
        match api.images.ensure(digest).await {
            Ok(path) => {
                summary.images.push(digest);
                components.push((digest, path));
            }
            Err(error @ ImageError::Store(_)) => return Err(error.into()),
            Err(error) => {
                warn!(%error, "a backup lacks a component");
                summary.missing_images.push(digest);
            }
        }
    }

    let mut volumes = Vec::new();
    for volume in chosen {
        let data = match volume.node.filter(|node| *node != api.own_id()) {
            Some(node) => VolumeData::OtherNode(api.peers.clone(), node),
            None => VolumeData::ThisNode(api.volumes.clone()),
        };
        volumes.push((volume.id, data));
    }

    let seal_key = get_or_fetch_key(&api.peers, &api.seal_keys, &state).await?;
    Ok(Contents {
        summary,
        seal_key,
        image_names: api.images.names_as_json().map_err(internal)?,
        components,
        volumes,
        state,
    })
}

/// Fails if the request both chooses volumes and wants none.
fn check_choice(request: &CreateBackup) -> Result<(), ApiError> {
    if request.no_volumes && (request.all_volumes || !request.volumes.is_empty()) {
        return Err(ApiError::invalid(
            "no_volumes contradicts volumes and all_volumes; remove one of them",
        ));
    }
    Ok(())
}

/// Returns the volumes whose data no continuous backup saves, and why others are left out.
async fn unprotected_volumes(
    api: &Context,
    state: &ClusterState,
) -> (Vec<Arc<Volume>>, BTreeMap<VolumeId, Omission>) {
    let (mut chosen, mut omissions) = (Vec::new(), BTreeMap::new());
    for volume in state.volumes.values() {
        if !is_backed_up(state, volume) || volume.is_filling {
            continue;
        }

        // A paused backup lacks all changes since the restore of the cluster.
        let access = stored_access(api, state, volume).await;
        if access.is_ok_and(|access| !access.is_paused) {
            omissions.insert(volume.id, Omission::Continuous);
        } else if is_available(state, volume) {
            chosen.push(volume.clone());
        } else {
            omissions.insert(volume.id, Omission::Unavailable);
        }
    }
    (chosen, omissions)
}

fn is_available(state: &ClusterState, volume: &Volume) -> bool {
    match volume.node {
        _ if volume.is_filling => false,
        Some(node) => {
            let has_leader = volume.roles().is_some_and(|set| set.has_leader());
            has_leader && state.nodes.get(&node).is_some_and(|node| node.is_ready())
        }
        None => true,
    }
}

/// Returns the volumes that the request names. Fails if the user has named a volume whose
/// node is not available. If the user wants all volumes, such volumes are left out, and the summary
/// shows that their data is missing.
fn chosen_volumes(
    state: &ClusterState,
    request: &CreateBackup,
) -> Result<Vec<Arc<Volume>>, ApiError> {
    let mut chosen = Vec::new();
    if request.all_volumes {
        let volumes = state.volumes.values();
        let available =
            volumes.filter(|volume| is_backed_up(state, volume) && is_available(state, volume));
        chosen.extend(available.cloned());
    }
    for name in &request.volumes {
        let volume = state.find_volume(name)?;
        if volume.is_filling {
            return Err(ApiError::conflict(format!(
                "volume '{}' does not have its data yet; leave it out",
                volume.spec.name
            )));
        }
        if !is_available(state, volume) {
            let node = node_name(state, volume.node).unwrap_or_default();
            return Err(ApiError::unavailable(format!(
                "volume '{}' is on node {node}, which is not available; start the node, or leave out the volume",
                volume.spec.name
            )));
        }
        if !chosen.iter().any(|other| other.id == volume.id) {
            chosen.push(volume.clone());
        }
    }
    Ok(chosen)
}

/// A restore removes all previews.
fn is_backed_up(state: &ClusterState, volume: &Volume) -> bool {
    is_listed(volume) && state.preview_of(&volume.spec.name).is_none()
}

fn summary(
    state: &ClusterState,
    chosen: &[Arc<Volume>],
    api: &Context,
) -> Result<BackupSummary, ApiError> {
    let cluster = state.cluster.as_ref();
    let cluster = cluster.ok_or_else(|| ApiError::unavailable("there is no cluster yet"))?;
    let is_chosen = |id: VolumeId| chosen.iter().any(|volume| volume.id == id);

    let mut volumes = Vec::new();
    for volume in state
        .volumes
        .values()
        .filter(|volume| is_backed_up(state, volume) || is_chosen(volume.id))
    {
        volumes.push(BackupVolume {
            id: volume.id,
            name: volume.spec.name.clone(),
            node: node_name(state, volume.node),
            has_data: is_chosen(volume.id),
            omission: None,
        });
    }
    volumes.sort_by(|a, b| a.name.cmp(&b.name));

    let files = |kind: FileKind| {
        let files = state.files.values().filter(|file| file.spec.kind == kind);
        sorted(files.map(|file| file.spec.name.clone()))
    };
    let nodes = state.nodes.values().map(|node| BackupNode {
        hostname: node.hostname.clone(),
        role: node.role,
        address: node.address,
    });
    Ok(BackupSummary {
        format: FORMAT_VERSION,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        cluster_id: cluster.settings.id,
        created_at_ms: api.clock.now(),
        index: state.index,
        nodes: nodes.collect(),
        services: sorted(
            state
                .services
                .values()
                .map(|service| service.spec.name.clone()),
        ),
        networks: sorted(
            state
                .networks
                .values()
                .map(|network| network.spec.name.clone()),
        ),
        secrets: files(FileKind::Secret),
        configs: files(FileKind::Config),
        volumes,
        images: Vec::new(),
        missing_images: Vec::new(),
    })
}

fn sorted(names: impl Iterator<Item = String>) -> Vec<String> {
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

fn internal(error: io::Error) -> ApiError {
    ApiError::new(ErrorKind::Internal, error.to_string())
}
