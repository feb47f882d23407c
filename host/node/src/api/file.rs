//! Secrets and configs, which have the same requests. This node encrypts a secret before it
//! proposes the command, and never returns the content again.
pub(super) mod config;
pub(super) mod secret;

use std::sync::Arc;

use axum::Json;
use minicloud_client::types::{
    Base64, Changed, CreateFile, Created, DeclaredFile, ErrorKind, FileDetail, FileSummary,
    Outcome, UpdateFile,
};
use minicloud_core::command::{Applied, Command, Rejection};
use minicloud_core::id::FileId;
use minicloud_core::limits::{CONFIG_BYTES_MAX, SECRET_BYTES_MAX};
use minicloud_core::spec::{FileKind, FileSpec, Fingerprint, Labels, Payload};
use minicloud_core::state::{ClusterState, File, Object};
use minicloud_node_consensus::cluster::ProposeError;
use zeroize::Zeroizing;

use super::Context;
use super::error::ApiError;
use crate::limits::API_STALE_TRIES_MAX;
use crate::manager::seal::{SealKeyError, get_or_fetch_key};

async fn list(api: &Context, kind: FileKind) -> Result<Json<Vec<FileSummary>>, ApiError> {
    let state = api.read().await?;
    let mut files: Vec<&Arc<File>> = state
        .files
        .values()
        .filter(|file| file.spec.kind == kind && api.owns(&state, Object::file(file)))
        .collect();
    files.sort_by(|a, b| a.spec.name.cmp(&b.spec.name));
    Ok(Json(files.into_iter().map(|file| summary(file)).collect()))
}

async fn create(
    api: &Context,
    kind: FileKind,
    request: CreateFile,
) -> Result<Json<Created>, ApiError> {
    let file = check(api, kind, request)?;
    let (id, applied) = add(api, kind, &file.name, &file).await?;
    Ok(Json(Created {
        id: id.to_string(),
        name: file.name,
        index: applied.index,
        warnings: Vec::new(),
    }))
}

/// A valid request for a new file.
struct NewFile {
    name: String,
    labels: Labels,
    content: Zeroizing<Vec<u8>>,
}

fn check(api: &Context, kind: FileKind, request: CreateFile) -> Result<NewFile, ApiError> {
    let state = api.cluster()?.state();
    api.check_name(&state, kind.into(), &request.name, &request.labels)?;
    sized(kind, request)
}

fn sized(kind: FileKind, request: CreateFile) -> Result<NewFile, ApiError> {
    let CreateFile { name, labels, data } = request;
    let content = Zeroizing::new(data.0);

    let bytes_max = match kind {
        FileKind::Secret => SECRET_BYTES_MAX,
        FileKind::Config => CONFIG_BYTES_MAX,
    };
    if content.len() > bytes_max {
        return Err(ApiError::invalid(format!(
            "{kind} '{name}' is too large ({} bytes): the maximum is {bytes_max} bytes; use a volume for large data",
            content.len()
        )));
    }
    Ok(NewFile {
        name,
        labels,
        content,
    })
}

/// Adds a file under `name`.
async fn add(
    api: &Context,
    kind: FileKind,
    name: &str,
    file: &NewFile,
) -> Result<(FileId, Applied), AddError> {
    let id = FileId(api.random_id());
    // The key can change before the command is applied. The secret is then encrypted again.
    let mut tries = API_STALE_TRIES_MAX;
    loop {
        tries -= 1;
        let spec = spec(api, kind, (id, name), file)
            .await
            .map_err(AddError::Encrypt)?;
        match api.try_change(Command::CreateFile { id, spec }).await {
            Ok(applied) => return Ok((id, applied)),
            Err(ProposeError::Rejected(Rejection::Stale(_))) if tries > 0 => {}
            Err(error) => return Err(AddError::Propose(error)),
        }
    }
}

async fn spec(
    api: &Context,
    kind: FileKind,
    (id, name): (FileId, &str),
    file: &NewFile,
) -> Result<FileSpec, ApiError> {
    let (data, sealed_with) = match kind {
        FileKind::Config => (Payload::new(file.content.as_slice()), None),
        FileKind::Secret => encrypt(api, id, &file.content).await?,
    };
    Ok(FileSpec {
        kind,
        name: name.to_owned(),
        labels: file.labels.clone(),
        data,
        size_bytes: file.content.len() as u64,
        sealed_with,
    })
}

/// Like [`declare`], for a command that creates the file if it gets a spec. That command also creates `pending`.
pub(super) async fn prepare(
    api: &Context,
    state: &ClusterState,
    kind: FileKind,
    request: CreateFile,
    pending: &[(FileId, FileSpec)],
) -> Result<(FileId, String, Option<FileSpec>), ApiError> {
    let file = sized(kind, request)?;
    if let Some(existing) = declared(api, state, kind, &file).await? {
        return Ok((existing.id, existing.name, None));
    }

    let (id, name) = (
        FileId(api.random_id()),
        unused_name(state, kind, &file.name, pending),
    );
    let spec = spec(api, kind, (id, &name), &file).await?;
    Ok((id, name, Some(spec)))
}

/// Returns what a task reads, or `None` if the file was removed.
pub(super) async fn content(
    api: &Context,
    state: &ClusterState,
    id: FileId,
) -> Result<Option<Zeroizing<Vec<u8>>>, ApiError> {
    let Some(file) = state.files.get(&id) else {
        return Ok(None);
    };
    if file.spec.kind == FileKind::Config {
        return Ok(Some(Zeroizing::new(file.spec.data.to_vec())));
    }

    let key = get_or_fetch_key(&api.peers, &api.seal_keys, state).await?;
    let content = key.map(|key| key.open(id, &file.spec.data)).transpose();
    content.map_err(|error| ApiError::new(ErrorKind::Internal, error.to_string()))
}

/// Why a file was not added.
enum AddError {
    Encrypt(ApiError),
    Propose(ProposeError),
}

impl From<AddError> for ApiError {
    fn from(error: AddError) -> ApiError {
        match error {
            AddError::Encrypt(error) => error,
            AddError::Propose(error) => error.into(),
        }
    }
}

/// Finds or creates a file with the given content.
///
/// Each run of `compose up` or `stack deploy` declares the same secrets and configs. If the content has changed, the
/// new file gets another name: `password`, `password_2` and so on. The name is not derived from the
/// content, because a hash would reveal something about a short secret.
async fn declare(
    api: &Context,
    kind: FileKind,
    request: CreateFile,
) -> Result<Json<DeclaredFile>, ApiError> {
    let file = check(api, kind, request)?;
    let mut tries = API_STALE_TRIES_MAX;
    loop {
        tries -= 1;
        let state = api.read().await?;
        if let Some(existing) = declared(api, &state, kind, &file).await? {
            return Ok(Json(existing));
        }

        let name = unused_name(&state, kind, &file.name, &[]);
        match add(api, kind, &name, &file).await {
            Ok((id, _)) => {
                return Ok(Json(DeclaredFile {
                    id,
                    name,
                    outcome: Outcome::Created,
                }));
            }
            // Another request has used the name in the meantime.
            Err(AddError::Propose(ProposeError::Rejected(Rejection::Conflict(_)))) if tries > 0 => {
            }
            Err(error) => return Err(error.into()),
        }
    }
}

/// Returns what [`declare`] answers if it has to create nothing.
async fn declared(
    api: &Context,
    state: &ClusterState,
    kind: FileKind,
    file: &NewFile,
) -> Result<Option<DeclaredFile>, ApiError> {
    let existing = find_version(api, state, kind, file).await?;
    Ok(existing.map(|existing| DeclaredFile {
        id: existing.id,
        name: existing.spec.name.clone(),
        outcome: Outcome::Unchanged,
    }))
}

/// Returns `name`, or `name_2`, `name_3` and so on if it is in use.
fn unused_name(
    state: &ClusterState,
    kind: FileKind,
    name: &str,
    pending: &[(FileId, FileSpec)],
) -> String {
    let is_pending = |name: &str| {
        pending
            .iter()
            .any(|(_, spec)| spec.kind == kind && spec.name == name)
    };
    let mut unused = name.to_owned();
    let mut number = 2u64;
    while state.file_named(kind, &unused).is_some() || is_pending(&unused) {
        unused = format!("{name}_{number}");
        number += 1;
    }
    unused
}

/// Finds a file that [`declare`] can return instead of `file`: one with the same content, the same
/// name apart from its number, and at least the same labels.
async fn find_version<'a>(
    api: &Context,
    state: &'a ClusterState,
    kind: FileKind,
    file: &NewFile,
) -> Result<Option<&'a Arc<File>>, ApiError> {
    let mut candidates = Vec::new();
    for existing in state.files.values() {
        let spec = &existing.spec;
        let has_labels = file
            .labels
            .iter()
            .all(|(key, value)| spec.labels.get(key) == Some(value));
        if spec.kind == kind
            && is_version(&spec.name, &file.name)
            && has_labels
            && spec.size_bytes == file.content.len() as u64
            && api.owns(state, Object::file(existing))
        {
            candidates.push(existing);
        }
    }

    if kind == FileKind::Config {
        let has_content = |candidate: &&Arc<File>| candidate.spec.data[..] == file.content[..];
        return Ok(candidates.into_iter().find(has_content));
    }
    if candidates.is_empty() {
        return Ok(None);
    }

    let Some(key) = get_or_fetch_key(&api.peers, &api.seal_keys, state).await? else {
        return Ok(None);
    };
    for candidate in candidates {
        if let Ok(content) = key.open(candidate.id, &candidate.spec.data)
            && content.as_slice() == file.content.as_slice()
        {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

/// Whether `name` is `base`, or `base` followed by `_` and a number.
fn is_version(name: &str, base: &str) -> bool {
    let Some(suffix) = name.strip_prefix(base) else {
        return false;
    };
    match suffix.strip_prefix('_') {
        Some(number) => !number.is_empty() && number.bytes().all(|c| c.is_ascii_digit()),
        None => suffix.is_empty(),
    }
}

/// Returns the encrypted secret and the fingerprint of the key.
async fn encrypt(
    api: &Context,
    id: FileId,
    content: &[u8],
) -> Result<(Payload, Option<Fingerprint>), ApiError> {
    let cluster = api.cluster()?;
    let key = api
        .seal_keys
        .get_or_create_key(&api.peers, &cluster, &*api.random)
        .await?;
    let encrypted = key
        .seal(id, content, &*api.random)
        .map_err(|error| ApiError::new(ErrorKind::Internal, error.to_string()))?;
    Ok((encrypted, Some(key.fingerprint())))
}

async fn inspect(api: &Context, kind: FileKind, name: &str) -> Result<Json<FileDetail>, ApiError> {
    let state = api.read().await?;
    let file = state.find_file(kind, name)?;
    api.check_owns(&state, Object::file(file))?;
    let data = match kind {
        FileKind::Secret => None,
        FileKind::Config => Some(Base64(file.spec.data.to_vec())),
    };
    Ok(Json(FileDetail {
        summary: summary(file),
        services: state.users_of_file(file.id),
        data,
    }))
}

async fn update(
    api: &Context,
    kind: FileKind,
    name: &str,
    request: UpdateFile,
) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let file = state.find_file(kind, name)?;
        api.check_owns(state, Object::file(file))?;

        let mut labels = file.spec.labels.clone();
        for key in &request.labels_rm {
            if labels.remove(key).is_none() {
                return Err(ApiError::not_found(format!(
                    "{kind} '{}' has no label '{key}'",
                    file.spec.name
                )));
            }
        }
        labels.extend(request.labels_add.clone());

        let id = file.id;
        Ok(Command::LabelFile { id, labels })
    })
    .await
}

async fn remove(api: &Context, kind: FileKind, name: &str) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let id = state.find_file(kind, name)?.id;
        Ok(Command::RemoveFile { id })
    })
    .await
}

fn summary(file: &File) -> FileSummary {
    FileSummary {
        id: file.id,
        name: file.spec.name.clone(),
        labels: file.spec.labels.clone(),
        size_bytes: file.spec.size_bytes,
        created_at_ms: file.created_at,
        updated_at_ms: file.updated_at,
    }
}

impl From<SealKeyError> for ApiError {
    fn from(error: SealKeyError) -> ApiError {
        match error {
            SealKeyError::Propose(error) => error.into(),
            error => ApiError::unavailable(error.to_string()),
        }
    }
}
