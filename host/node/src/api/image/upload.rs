//! Components that users upload: whole, or as a patch for one that this node has.
use axum::Json;
use axum::extract::Request;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::{ImageSignature, ImageSummary, ImportImage, PatchBase, PatchImage};
use minicloud_core::spec::Digest;
use minicloud_node_registry::limits::IMAGE_BYTES_MAX;

use super::super::error::ApiError;
use super::super::extract::{self, Params};
use super::super::{Context, State};
use super::{internal, named_summary, no_such_image, now_ms, parse, parse_new_name, summary};
use crate::worker::images::{Named, Patch, StoredImage};

/// The response is sent when the component was checked and enough managers have a copy.
#[utoipa::path(
    post,
    path = "/v1/images",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Upload a component",
    params(ImportImage),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = ImageSummary), ApiError)
)]
pub(crate) async fn import(
    api: State,
    Params(import): Params<ImportImage>,
    request: Request,
) -> Result<Json<ImageSummary>, ApiError> {
    let (target, component) = receive(&api, import, request).await?;
    let image = add_component(&api, component, None).await?;
    name(&api, target, image).await
}

/// A name can also be that of the image of a service, because each node has its own names.
#[utoipa::path(
    get,
    path = "/v1/images/signature",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Return the checksums of the first of these images that the node has, for a patch",
    params(PatchBase),
    responses((status = 200, body = ImageSignature), ApiError)
)]
pub(crate) async fn signature(
    api: State,
    Params(query): Params<PatchBase>,
) -> Result<Json<ImageSignature>, ApiError> {
    let state = api.cluster()?.state();
    let mut digests = Vec::new();
    for name in query.image.split(',') {
        let reference = parse(name)?;
        let used = state.services.values().map(|row| &row.spec.task.image);
        let used = used.filter(|image| image.name.parse().as_ref() == Ok(&reference));
        digests.extend(api.images.named(&reference).map(|named| named.digest));
        digests.extend(used.map(|image| image.digest));
    }

    // A client offers names on a guess, so that of another stack is no reason for a refusal.
    for digest in digests {
        if api.may_use_image(digest)
            && let Some(signature) = api
                .images
                .signature(digest, query.blocks)
                .await
                .map_err(internal)?
        {
            return Ok(Json(ImageSignature::new(
                digest,
                STANDARD.encode(signature),
            )));
        }
    }
    Err(no_such_image(&query.image))
}

/// The body is a delta of librsync, compressed with deflate. If the status is 404, upload the whole component.
#[utoipa::path(
    post,
    path = "/v1/images/patch",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Upload a component as its difference from another one",
    params(PatchImage),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = ImageSummary), ApiError)
)]
pub(crate) async fn patch(
    api: State,
    Params(query): Params<PatchImage>,
    request: Request,
) -> Result<Json<ImageSummary>, ApiError> {
    let import = ImportImage {
        name: query.name,
        defaults: query.defaults,
    };
    let (target, bytes) = receive(&api, import, request).await?;

    // A patch can copy everything from its base.
    let base: Digest = query.base;
    api.check_image(&base.to_string(), base)?;
    let patch = Patch { base, bytes };
    let Some(component) = api
        .images
        .patched(&patch, query.digest)
        .await
        .map_err(internal)?
    else {
        return Err(ApiError::not_found(format!(
            "this node cannot make {} from {base} and this patch; upload the whole component",
            query.digest
        )));
    };

    let image = add_component(&api, component, Some(patch)).await?;
    name(&api, target, image).await
}

/// The name of an upload as the user wrote it and parsed, and its defaults.
type Target = Option<(String, Reference, ImageDefaults)>;

async fn receive(
    api: &Context,
    import: ImportImage,
    request: Request,
) -> Result<(Target, Bytes), ApiError> {
    let reference = import.name.as_deref().map(parse_new_name).transpose()?;
    let defaults = parse_defaults(import.defaults.as_deref())?;
    let body = extract::raw(request, &(), IMAGE_BYTES_MAX as usize).await?;
    if let Some(reference) = &reference {
        api.check_image_name(reference)?;
    }

    let target = import.name.zip(reference);
    Ok((
        target.map(|(name, reference)| (name, reference, defaults)),
        body,
    ))
}

async fn name(
    api: &Context,
    target: Target,
    image: StoredImage,
) -> Result<Json<ImageSummary>, ApiError> {
    let Some((name, reference, defaults)) = target else {
        api.record("image upload", &image.digest.to_string()).await;
        return Ok(Json(summary(image)));
    };

    api.record("image upload", &name).await;
    let named = Named {
        digest: image.digest,
        named_at_ms: now_ms(),
        defaults,
        manifest: None,
    };
    let summary = named_summary(&reference, &named, image.size_bytes);
    api.store_name(&reference, named).await?;
    Ok(Json(summary))
}

/// Stores a component on this node, checks whether it can run, and copies it to a majority of the
/// managers.
pub(in crate::api) async fn add_component(
    api: &Context,
    component: Bytes,
    patch: Option<Patch>,
) -> Result<StoredImage, ApiError> {
    // After the read, this node knows the current membership.
    api.read().await?;
    let managers = api.cluster()?.voters().len();
    let taken = api.images.take(&component).await?;
    let digest = taken.image.digest;
    if let Err(error) = api.executor.prepare(digest, &taken.path).await {
        if taken.is_new {
            api.images.forget(digest).await;
        }
        return Err(ApiError::invalid(error.message));
    }

    api.images
        .spread_with(digest, component, patch, managers)
        .await?;
    api.note_image(digest);
    Ok(taken.image)
}

fn parse_defaults(text: Option<&str>) -> Result<ImageDefaults, ApiError> {
    let Some(text) = text else {
        return Ok(ImageDefaults::default());
    };
    let defaults: ImageDefaults = serde_json::from_str(text)
        .map_err(|error| ApiError::invalid(format!("invalid default settings: {error}")))?;
    defaults.check().map_err(ApiError::invalid)?;
    Ok(defaults)
}
