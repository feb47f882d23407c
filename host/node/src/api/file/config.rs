//! The requests for configs.
use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    Changed, CreateFile, Created, DeclaredFile, FileDetail, FileSummary, UpdateFile,
};
use minicloud_core::spec::FileKind;

use super::super::State;
use super::super::error::ApiError;
use super::super::extract::Body;

const KIND: FileKind = FileKind::Config;

#[utoipa::path(
    get,
    path = "/v1/configs",
    security(("user" = ["deployer"])),
    operation_id = "configs_list",
    tag = "configs",
    summary = "List the configs, without their contents",
    responses((status = 200, body = Vec<FileSummary>), ApiError)
)]
pub(crate) async fn list(api: State) -> Result<Json<Vec<FileSummary>>, ApiError> {
    super::list(&api, KIND).await
}

#[utoipa::path(
    post,
    path = "/v1/configs",
    security(("user" = ["deployer"])),
    operation_id = "configs_create",
    tag = "configs",
    summary = "Create a config",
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
    path = "/v1/configs/{config}",
    security(("user" = ["deployer"])),
    operation_id = "configs_inspect",
    tag = "configs",
    summary = "Show a config, with its content",
    params(("config" = String, Path, description = "Name or id")),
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
    path = "/v1/configs/{config}/update",
    security(("user" = ["deployer"])),
    operation_id = "configs_update",
    tag = "configs",
    summary = "Change the labels of a config",
    params(("config" = String, Path, description = "Name or id")),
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
    path = "/v1/configs/{config}",
    security(("user" = ["deployer"])),
    operation_id = "configs_remove",
    tag = "configs",
    summary = "Remove a config that no service uses",
    params(("config" = String, Path, description = "Name or id")),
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
    path = "/v1/configs/declare",
    security(("user" = ["deployer"])),
    operation_id = "configs_declare",
    tag = "configs",
    summary = "Find a config with this content, or create it; its name may get a number",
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
    path = "/v1/configs/declare/check",
    security(("user" = ["deployer"])),
    operation_id = "configs_find",
    tag = "configs",
    summary = "Find the config that a declaration would return, without creating one; null if there is none",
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
