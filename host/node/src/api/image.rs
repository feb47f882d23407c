//! Images: the components on this node, and their names.
pub(super) mod upload;

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use axum::Json;
use minicloud_client::image::{ImageDefaults, ParseReferenceError, Reference};
use minicloud_client::types::{
    ErrorKind, ImageDetail, ImageImports, ImageName, ImageSummary, InspectImage, PrunedImages,
    RemovedImage, TagImage,
};
use minicloud_core::spec::Digest;

use super::error::ApiError;
use super::extract::{Body, Params};
use super::{Context, State};
use crate::worker::images::{Named, StoredImage, referred};

#[utoipa::path(
    get,
    path = "/v1/images",
    security(("user" = ["viewer"])),
    tag = "images",
    summary = "List the components on this node, once for each name",
    responses((status = 200, body = Vec<ImageSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<ImageSummary>>, ApiError> {
    let images = all_images(&api).await?;
    Ok(Json(images.into_iter().map(summary).collect()))
}

#[utoipa::path(
    get,
    path = "/v1/images/inspect",
    security(("user" = ["viewer"])),
    tag = "images",
    summary = "Show an image",
    params(InspectImage),
    responses((status = 200, body = ImageDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Params(query): Params<InspectImage>,
) -> Result<Json<ImageDetail>, ApiError> {
    let (reference, digest, mut defaults) = find(&api, &query.image).await?;
    if reference
        .as_ref()
        .is_some_and(|name| api.is_foreign_name(name))
    {
        api.redact_defaults(&mut defaults);
    }

    let images = all_images(&api).await?;
    let size = images
        .iter()
        .find(|image| image.digest == digest)
        .map_or(0, |image| image.size_bytes);
    let imports = if query.imports {
        Some(imports(&api, digest).await)
    } else {
        None
    };

    if let Some(reference) = &reference
        && let Some(named) = api
            .own_named(reference)
            .or_else(|| api.images.named(reference))
    {
        return Ok(Json(ImageDetail {
            summary: named_summary(reference, &named, size),
            defaults,
            manifest: named.manifest,
            imports,
        }));
    }

    // The names of bundled images have no tag.
    let name = match &reference {
        Some(reference) => reference.short(),
        None => digest.to_string(),
    };
    let summary = ImageSummary {
        name,
        digest,
        size,
        bundled: images
            .iter()
            .any(|image| image.bundled && image.digest == digest),
        named_at_ms: None,
    };
    Ok(Json(ImageDetail {
        summary,
        defaults,
        manifest: None,
        imports,
    }))
}

#[utoipa::path(
    post,
    path = "/v1/images/tag",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Give an image an additional name",
    request_body = TagImage,
    responses((status = 200, body = ImageSummary), ApiError)
)]
pub(super) async fn tag(
    api: State,
    Body(request): Body<TagImage>,
) -> Result<Json<ImageSummary>, ApiError> {
    let target = parse_new_name(&request.target)?;
    api.check_image_name(&target)?;
    let (source, digest, defaults) = find(&api, &request.source).await?;
    if let Some(source) = &source {
        api.check_defaults(source)?;
    }
    api.check_image(&request.source, digest)?;
    let size = size_on_disk(&api, digest).await?;

    let named = Named {
        digest,
        named_at_ms: now_ms(),
        defaults,
        manifest: None,
    };
    let summary = named_summary(&target, &named, size);
    api.store_name(&target, named).await?;
    api.record("image tag", &request.target).await;
    Ok(Json(summary))
}

#[utoipa::path(
    delete,
    path = "/v1/images",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Remove a name, and the component if nothing else refers to it",
    params(ImageName),
    responses((status = 200, body = RemovedImage), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Params(query): Params<ImageName>,
) -> Result<Json<RemovedImage>, ApiError> {
    if let Ok(digest) = query.image.parse::<Digest>() {
        api.check_image(&query.image, digest)?;
        let removed = remove_nameless(&api, digest).await?;
        api.record("image rm", &query.image).await;
        return Ok(removed);
    }

    let reference = parse(&query.image)?;
    api.check_image_name(&reference)?;
    let Some(named) = api.images.discard_name(&reference).await? else {
        if api.images.find(&reference).is_some() {
            return Err(ApiError::conflict(format!(
                "image '{}' is bundled with minicloud and cannot be removed",
                query.image
            )));
        }
        return Err(no_such_image(&query.image));
    };

    api.record("image rm", &query.image).await;
    let deleted = !is_used(&api, named.digest);
    if deleted {
        api.images.forget(named.digest).await;
    }
    Ok(Json(RemovedImage {
        name: reference.to_string(),
        digest: named.digest,
        deleted,
    }))
}

#[utoipa::path(
    post,
    path = "/v1/images/prune",
    security(("user" = ["administrator"])),
    tag = "images",
    summary = "Remove the components on this node that have no name and that no service uses",
    responses((status = 200, body = PrunedImages), ApiError)
)]
pub(super) async fn prune(api: State) -> Result<Json<PrunedImages>, ApiError> {
    let state = api.read().await?;
    let removed = api
        .images
        .prune(&state, used_by_own_tasks(&api))
        .await
        .map_err(internal)?;

    api.record("image prune", "").await;
    let bytes = removed.iter().map(|(_, bytes)| bytes).sum();
    let digests = removed.into_iter().map(|(digest, _)| digest).collect();
    Ok(Json(PrunedImages { digests, bytes }))
}

async fn imports(api: &Context, digest: Digest) -> ImageImports {
    let error = match api.images.ensure(digest).await {
        Ok(path) => match api.executor.imports(digest, &path).await {
            Ok(imports) => return imports,
            Err(error) => error.message,
        },
        Err(error) => error.to_string(),
    };

    ImageImports {
        error: Some(error),
        ..ImageImports::default()
    }
}

/// Finds an image by its name or digest. The name is `None` if `image` is a digest.
pub(super) async fn find(
    api: &Context,
    image: &str,
) -> Result<(Option<Reference>, Digest, ImageDefaults), ApiError> {
    if image.parse::<Digest>().is_ok() {
        let (image, defaults) = api.resolve_image(image, None).await?;
        return Ok((None, image.digest, defaults));
    }

    let reference = parse(image)?;
    let own = api
        .own_named(&reference)
        .map(|named| (named.digest, named.defaults));
    match own.or_else(|| api.images.find(&reference)) {
        Some((digest, defaults)) => Ok((Some(reference), digest, defaults)),
        None => Err(no_such_image(image)),
    }
}

/// Removes a component that has no name.
async fn remove_nameless(api: &Context, digest: Digest) -> Result<Json<RemovedImage>, ApiError> {
    let mut exists = false;
    let mut names = Vec::new();
    for image in all_images(api).await? {
        if image.digest == digest {
            exists = true;
            names.extend(image.name);
        }
    }

    if !exists {
        return Err(no_such_image(&digest.to_string()));
    }
    if !names.is_empty() {
        return Err(ApiError::conflict(format!(
            "component {digest} has a name; remove it with 'minicloud image rm {}'",
            names.join(" ")
        )));
    }
    if is_used(api, digest) {
        return Err(ApiError::conflict(format!(
            "component {digest} is used by a service; see 'minicloud service ls'"
        )));
    }

    api.images.forget(digest).await;
    Ok(Json(RemovedImage {
        name: digest.to_string(),
        digest,
        deleted: true,
    }))
}

/// Whether a name, a service or a task of this node refers to the component, as far as this node
/// knows. A worker does not know the services.
fn is_used(api: &Context, digest: Digest) -> bool {
    let used_by_service = api
        .cluster
        .get()
        .is_some_and(|cluster| referred(&cluster.state()).contains(&digest));
    used_by_service || used_by_own_tasks(api).contains(&digest) || api.images.has_name(digest)
}

/// Returns the components of the tasks on this node.
fn used_by_own_tasks(api: &Context) -> BTreeSet<Digest> {
    let view = api.session.view().borrow().clone();
    view.tasks
        .values()
        .map(|task| task.template.image.digest)
        .collect()
}

async fn all_images(api: &Context) -> Result<Vec<StoredImage>, ApiError> {
    api.images.list().await.map_err(internal)
}

/// Returns the size of a component, in bytes. If it is not on this node, it is copied from another
/// node first.
pub(super) async fn size_on_disk(api: &Context, digest: Digest) -> Result<u64, ApiError> {
    let path = api.images.ensure(digest).await?;
    let metadata = tokio::fs::metadata(path).await;
    Ok(metadata.map_or(0, |metadata| metadata.len()))
}

pub(super) fn internal(error: std::io::Error) -> ApiError {
    ApiError::new(ErrorKind::Internal, error.to_string())
}

pub(super) fn parse(name: &str) -> Result<Reference, ApiError> {
    name.parse()
        .map_err(|error: ParseReferenceError| ApiError::invalid(error.to_string()))
}

/// Parses the new name of an image. It must not contain a digest, because the component determines
/// the digest.
fn parse_new_name(name: &str) -> Result<Reference, ApiError> {
    let reference = parse(name)?;
    if reference.manifest.is_some() {
        return Err(ApiError::invalid(format!(
            "invalid new image name '{name}': use a name without a digest"
        )));
    }
    Ok(reference)
}

fn no_such_image(image: &str) -> ApiError {
    ApiError::not_found(format!(
        "no such image on this node: {image}; see 'minicloud images'"
    ))
}

pub(super) fn now_ms() -> u64 {
    let elapsed = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}

/// The summary of an image that has a name on this node. `size` is in bytes.
pub(super) fn named_summary(reference: &Reference, named: &Named, size: u64) -> ImageSummary {
    ImageSummary {
        name: reference.to_string(),
        digest: named.digest,
        size,
        bundled: false,
        named_at_ms: Some(named.named_at_ms),
    }
}

fn summary(image: StoredImage) -> ImageSummary {
    ImageSummary {
        name: image.name.unwrap_or_else(|| image.digest.to_string()),
        digest: image.digest,
        size: image.size_bytes,
        bundled: image.bundled,
        named_at_ms: image.named_at_ms,
    }
}
