//! The requests for secrets.
use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    Changed, CreateFile, Created, DeclaredFile, FileDetail, FileSummary, UpdateFile,
};
use minicloud_core::spec::FileKind;

use super::super::State;
use super::super::error::ApiError;
use super::super::extract::Body;

const KIND: FileKind = FileKind::Secret;

#[utoipa::path(
    get,
    path = "/v1/secrets",
    security(("user" = ["deployer"])),
    operation_id = "secrets_list",
    tag = "secrets",
    summary = "List the secrets, without their contents",
    responses((status = 200, body = Vec<FileSummary>), ApiError)
)]
pub(crate) async fn list(api: State) -> Result<Json<Vec<FileSummary>>, ApiError> {
    super::list(&api, KIND).await
}

#[utoipa::path(
    post,
    path = "/v1/secrets",
    security(("user" = ["deployer"])),
    operation_id = "secrets_create",
    tag = "secrets",
    summary = "Create a secret; it is encrypted before it is stored",
    request_body = CreateFile,
    responses((status = 200, body = Created), ApiError)
)]
pub(crate) async fn create(
    api: State,
    Body(request): Body<CreateFile>,
) -> Result<Json<Created>, ApiError> {
    super::create(&api, KIND, request).await
}

#[utoipa::path(
    get,
    path = "/v1/secrets/{secret}",
    security(("user" = ["deployer"])),
    operation_id = "secrets_inspect",
    tag = "secrets",
    summary = "Show a secret, without its content",
    params(("secret" = String, Path, description = "Name or id")),
    responses((status = 200, body = FileDetail), ApiError)
)]
pub(crate) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<FileDetail>, ApiError> {
    super::inspect(&api, KIND, &name).await
}

#[utoipa::path(
    post,
    path = "/v1/secrets/{secret}/update",
    security(("user" = ["deployer"])),
    operation_id = "secrets_update",
    tag = "secrets",
    summary = "Change the labels of a secret",
    params(("secret" = String, Path, description = "Name or id")),
    request_body = UpdateFile,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn update(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<UpdateFile>,
) -> Result<Json<Changed>, ApiError> {
    super::update(&api, KIND, &name, request).await
}

#[utoipa::path(
    delete,
    path = "/v1/secrets/{secret}",
    security(("user" = ["deployer"])),
    operation_id = "secrets_remove",
    tag = "secrets",
    summary = "Remove a secret that no service uses",
    params(("secret" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn remove(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    super::remove(&api, KIND, &name).await
}

#[utoipa::path(
    post,
    path = "/v1/secrets/declare",
    security(("user" = ["deployer"])),
    operation_id = "secrets_declare",
    tag = "secrets",
    summary = "Find a secret with this content, or create it; its name may get a number",
    request_body = CreateFile,
    responses((status = 200, body = DeclaredFile), ApiError)
)]
pub(crate) async fn declare(
    api: State,
    Body(request): Body<CreateFile>,
) -> Result<Json<DeclaredFile>, ApiError> {
    super::declare(&api, KIND, request).await
}

#[utoipa::path(
    post,
    path = "/v1/secrets/declare/check",
    security(("user" = ["deployer"])),
    operation_id = "secrets_find",
    tag = "secrets",
    summary = "Find the secret that a declaration would return, without creating one; null if there is none",
    request_body = CreateFile,
    responses((status = 200, body = Option<DeclaredFile>), ApiError)
)]
pub(crate) async fn find(
    api: State,
    Body(request): Body<CreateFile>,
) -> Result<Json<Option<DeclaredFile>>, ApiError> {
    let file = super::check(&api, KIND, request)?;
    let state = api.read().await?;
    Ok(Json(super::declared(&api, &state, KIND, &file).await?))
}
