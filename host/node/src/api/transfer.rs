//! Pulls images from registries and pushes them. Services that name an image in a registry use
//! this, too.
use std::sync::Arc;

use axum::response::Response;
use bytes::Bytes;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::{ImageDetail, Login, Transfer, TransferImage};
use minicloud_core::spec::{Digest, Image};
use minicloud_node_registry::{Found, OciError, Passed, Remote, route};
use tokio::sync::watch;
use tokio::time::sleep;

use super::error::ApiError;
use super::extract::Body;
use super::{Context, State, image, lines};
use crate::limits::TRANSFER_INTERVAL;
use crate::worker::images::Named;

#[utoipa::path(
    post,
    path = "/v1/images/pull",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Pull an image from a registry, and give it the same name on this node",
    request_body = TransferImage,
    responses(
        (
            status = 200,
            body = Transfer,
            content_type = "application/x-ndjson",
            description = "One JSON value per line"
        ),
        ApiError
    )
)]
pub(super) async fn pull(
    api: State,
    Body(request): Body<TransferImage>,
) -> Result<Response, ApiError> {
    let reference = parse_with_registry(&request.image, OciError::PullNamesNoRegistry)?;
    api.cluster()?;
    check_registry(&api, &reference).await?;

    Ok(stream_progress(move |progress| async move {
        let if_unreachable = if request.known_will_do {
            IfUnreachable::UseExisting
        } else {
            IfUnreachable::Fail
        };
        let pulled = pull_image(&api, &reference, request.login, if_unreachable, progress).await?;
        let image = detail(&reference, &pulled.named, pulled.size_bytes);
        Ok((image, pulled.warnings))
    }))
}

#[utoipa::path(
    post,
    path = "/v1/images/push",
    security(("user" = ["deployer"])),
    tag = "images",
    summary = "Push an image from this node to the registry in its name",
    request_body = TransferImage,
    responses(
        (
            status = 200,
            body = Transfer,
            content_type = "application/x-ndjson",
            description = "One JSON value per line"
        ),
        ApiError
    )
)]
pub(super) async fn push(
    api: State,
    Body(request): Body<TransferImage>,
) -> Result<Response, ApiError> {
    let reference = parse_with_registry(&request.image, OciError::NoRegistry)?;
    let (_, digest, defaults) = image::find(&api, &request.image).await?;
    api.check_image(&request.image, digest)?;
    api.check_image_name(&reference)?;
    check_registry(&api, &reference).await?;
    api.record("image push", &request.image).await;

    Ok(stream_progress(move |progress| async move {
        let image = push_image(&api, &reference, digest, defaults, request.login, progress).await?;
        Ok((image, Vec::new()))
    }))
}

/// Finds the image for a service, with its default settings and warnings for the user.
///
/// A name with a registry refers to the current image in the registry. If the registry is not
/// available, the image that has this name on the node is used, with a warning. Other names and
/// digests refer to images in the cluster. `shown` is the text that is shown instead of a digest.
pub(super) async fn resolve(
    api: &Context,
    image: &str,
    shown: Option<&str>,
) -> Result<(Image, ImageDefaults, Vec<String>), ApiError> {
    let (image, defaults, warnings) = find(api, image, shown).await?;
    api.check_image(&image.name, image.digest)?;
    Ok((image, defaults, warnings))
}

async fn find(
    api: &Context,
    image: &str,
    shown: Option<&str>,
) -> Result<(Image, ImageDefaults, Vec<String>), ApiError> {
    let is_digest = image.parse::<Digest>().is_ok();
    let reference = image.parse::<Reference>().ok();
    let reference = reference.filter(|reference| reference.registry.is_some() && !is_digest);
    let Some(reference) = reference else {
        let (image, defaults) = api.resolve_image(image, shown).await?;
        return Ok((image, defaults, Vec::new()));
    };

    check_registry(api, &reference).await?;
    let (progress, _) = watch::channel(Transfer::default());
    let pulled = pull_image(api, &reference, None, IfUnreachable::UseExisting, progress).await?;
    let image = Image {
        name: image.to_owned(),
        digest: pulled.named.digest,
    };
    Ok((image, pulled.named.defaults, pulled.warnings))
}

/// What to do if the registry cannot be reached.
#[derive(Clone, Copy)]
enum IfUnreachable {
    /// Use the image that has the name on this node, if there is one.
    UseExisting,
    Fail,
}

struct Pulled {
    named: Named,
    size_bytes: u64,
    warnings: Vec<String>,
}

struct Download {
    found: Found,
    component: Component,
}

enum Component {
    /// This node has it already.
    Stored(Digest),
    New(Bytes),
}

type Progress = watch::Sender<Transfer>;

async fn pull_image(
    api: &Context,
    reference: &Reference,
    login: Option<Login>,
    if_unreachable: IfUnreachable,
    progress: Progress,
) -> Result<Pulled, ApiError> {
    let remote = remote(api, reference, login, &progress)?;
    let existing = match if_unreachable {
        IfUnreachable::UseExisting => api.own_named(reference),
        IfUnreachable::Fail => None,
    };
    let Some(existing) = existing else {
        let download = download(api, &remote, progress).await?;
        return add(api, reference, download).await;
    };

    // The registry can fail at any step: Docker Hub limits downloads, but answers the probe.
    let newer = async {
        if existing.manifest == Some(remote.probe().await?) {
            return Ok(None);
        }
        download(api, &remote, progress).await.map(Some)
    };
    match newer.await {
        Ok(Some(download)) => add(api, reference, download).await,
        Ok(None) => use_existing(api, existing, Vec::new()).await,
        Err(error @ OciError::Unreachable { .. }) => {
            let warning = format!(
                "{error}; using the image that has this name on this node, {}",
                existing.digest
            );
            use_existing(api, existing, vec![warning]).await
        }
        Err(error) => Err(error.into()),
    }
}

async fn use_existing(
    api: &Context,
    named: Named,
    warnings: Vec<String>,
) -> Result<Pulled, ApiError> {
    let size_bytes = image::size_on_disk(api, named.digest).await?;
    Ok(Pulled {
        named,
        size_bytes,
        warnings,
    })
}

/// Finds the image in the registry, and downloads its component unless a node of the cluster has it.
async fn download(
    api: &Context,
    remote: &Remote,
    progress: Progress,
) -> Result<Download, OciError> {
    let found = remote.find().await?;
    let report = reporter(progress, found.size_bytes());
    report(0);

    let component = match found.digest() {
        // A registry can name any digest, so a deployer must get an unknown one from there.
        Some(digest) if api.may_use_image(digest) && api.images.ensure(digest).await.is_ok() => {
            Component::Stored(digest)
        }
        _ => Component::New(remote.pull(&found, report.clone()).await?),
    };
    report(found.size_bytes());
    Ok(Download { found, component })
}

/// Stores a downloaded image, and gives it its name on this node.
async fn add(api: &Context, reference: &Reference, download: Download) -> Result<Pulled, ApiError> {
    let Download { found, component } = download;
    let digest = match component {
        Component::Stored(digest) => digest,
        Component::New(bytes) => image::upload::add_component(api, bytes, None).await?.digest,
    };

    let size_bytes = found.size_bytes();
    let named = Named {
        digest,
        named_at_ms: image::now_ms(),
        defaults: found.defaults,
        manifest: Some(found.manifest),
    };
    api.name_pulled(reference, named.clone()).await?;
    api.record("image pull", &reference.to_string()).await;
    Ok(Pulled {
        named,
        size_bytes,
        warnings: found.warnings,
    })
}

async fn push_image(
    api: &Context,
    reference: &Reference,
    digest: Digest,
    defaults: ImageDefaults,
    login: Option<Login>,
    progress: Progress,
) -> Result<ImageDetail, ApiError> {
    let path = api.images.ensure(digest).await?;
    let component = tokio::fs::read(path).await.map_err(image::internal)?;
    let total_bytes = component.len() as u64;
    let remote = remote(api, reference, login, &progress)?;
    let report = reporter(progress, total_bytes);
    report(0);

    let manifest = remote.push(component.into(), &defaults, report).await?;

    let named_at_ms = match api.images.named(reference) {
        Some(existing) => existing.named_at_ms,
        None => image::now_ms(),
    };
    let named = Named {
        digest,
        named_at_ms,
        defaults,
        manifest: Some(manifest),
    };
    api.store_name(reference, named.clone()).await?;
    Ok(detail(reference, &named, total_bytes))
}

/// Returns a function that reports the number of transferred bytes.
fn reporter(progress: Progress, total_bytes: u64) -> Passed {
    Arc::new(move |done_bytes| {
        progress.send_replace(Transfer {
            done_bytes,
            total_bytes,
            ..Transfer::default()
        });
    })
}

fn remote(
    api: &Context,
    reference: &Reference,
    login: Option<Login>,
    progress: &Progress,
) -> Result<Remote, ApiError> {
    let inside = address_inside(api, reference);
    // The logins on this machine are those of the administrator.
    let remote = match api.limits() {
        Some(_) => Remote::without_stored_login(reference, login, inside)?,
        None => Remote::new(reference, login, inside)?,
    };

    let progress = progress.clone();
    let report = move |warning| progress.send_modify(|line| line.warnings = vec![warning]);
    Ok(remote.with_pause_report(report))
}

fn address_inside(api: &Context, reference: &Reference) -> Option<std::net::SocketAddr> {
    let view = api.session.view().borrow().clone();
    let addresses = api.addresses.borrow().addresses;
    route::inside(
        reference.registry.as_deref()?,
        &view,
        addresses.ingress,
        addresses.port_offset,
    )
}

/// A registry of the cluster is open to all users, unless it is published on a chosen address.
async fn check_registry(api: &Context, reference: &Reference) -> Result<(), ApiError> {
    let Some(registry) = &reference.registry else {
        return Ok(());
    };
    let Some(inside) = address_inside(api, reference) else {
        return api.check_registry(registry).await;
    };

    let view = api.session.view().borrow().clone();
    let chosen = route::published(registry, &view).and_then(|port| port.address);
    if chosen.is_some_and(|address| !address.is_unspecified()) {
        return api.check_registry(&inside.to_string()).await;
    }
    Ok(())
}

/// Parses the name of an image. Returns the error from `no_registry` if it contains no registry.
fn parse_with_registry(
    name: &str,
    no_registry: fn(String) -> OciError,
) -> Result<Reference, ApiError> {
    let reference = image::parse(name)?;
    if reference.registry.is_none() {
        return Err(no_registry(reference.short()).into());
    }
    Ok(reference)
}

fn detail(reference: &Reference, named: &Named, size: u64) -> ImageDetail {
    ImageDetail {
        summary: image::named_summary(reference, named, size),
        defaults: named.defaults.clone(),
        manifest: named.manifest.clone(),
        imports: None,
    }
}

/// Returns a response with the progress of a transfer. Its last line contains the result. The
/// transfer continues if the client disconnects.
fn stream_progress<F>(transfer: impl FnOnce(Progress) -> F) -> Response
where
    F: Future<Output = Result<(ImageDetail, Vec<String>), ApiError>> + Send + 'static,
{
    let (progress, mut changes) = watch::channel(Transfer::default());
    let transfer = crate::spawn(transfer(progress));

    lines::response(move |sender| async move {
        while changes.changed().await.is_ok() {
            let line = lines::line(&*changes.borrow_and_update());
            if sender.send(line).await.is_err() {
                return;
            }
            sleep(TRANSFER_INTERVAL).await;
        }

        let result = match transfer.await {
            Ok(Ok((image, warnings))) => Transfer {
                image: Some(image),
                warnings,
                ..Transfer::default()
            },
            Ok(Err(error)) => Transfer {
                error: Some(error.into()),
                ..Transfer::default()
            },
            Err(error) => Transfer {
                error: Some(image::internal(error.into()).into()),
                ..Transfer::default()
            },
        };
        let _ = sender.send(lines::line(&result)).await;
    })
}
