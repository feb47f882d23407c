//! Resolves the image of a service: a name, a component file, or the result of a build.
use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_build::{Dockerfile, Options, Start};
use minicloud_client::Client;
use minicloud_client::image::Reference;
use minicloud_client::types::{ErrorKind, ImageDetail};
use minicloud_compose::{Build, Loaded, MountSource, Project, Pull, Service, Source};
use minicloud_core::spec::Digest;

use super::builds::Builds;
use crate::image::argument::{ImageArgument, has_registry};
use crate::image::transfer::{self, Verb};

/// An image as the API expects it.
#[derive(Clone, Debug)]
pub(crate) struct Resolved {
    /// A name or a digest.
    pub image: String,
    /// The name to show if `image` is a digest.
    pub name: Option<String>,
    /// The result of a build just now. Another build can give the name to its own result at any time.
    pub built: Option<Digest>,
}

/// When to build the services that have a `build` section.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BuildWhen {
    /// Build images that the node does not have.
    Missing,
    Always,
    Never,
}

/// Resolves the image of every service, and returns them by the key of the service.
///
/// Named images come first, so that a wrong name fails before a long build. Builds run one after
/// the other, because each uses all CPU cores.
pub(crate) async fn resolve_all(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    when: BuildWhen,
    pull: Option<Pull>,
) -> anyhow::Result<BTreeMap<String, Resolved>> {
    let (builds, named): (Vec<_>, Vec<_>) = project
        .services
        .iter()
        .partition(|service| matches!(service.source, Source::Build(_)));

    let mut images = BTreeMap::new();
    let mut done = Builds::default();
    for service in named.into_iter().chain(builds) {
        let image = resolve(client, loaded, project, service, when, pull, &mut done).await?;
        images.insert(service.key.clone(), image);
    }
    Ok(images)
}

/// Resolves the image of a service, and builds nothing.
pub(crate) async fn resolve_unbuilt(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    service: &Service,
) -> anyhow::Result<Resolved> {
    resolve(
        client,
        loaded,
        project,
        service,
        BuildWhen::Never,
        None,
        &mut Builds::default(),
    )
    .await
}

/// Resolves the image of a service, and builds or pulls it if necessary. `pull` overrides the pull
/// policy in the file.
pub(crate) async fn resolve(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    service: &Service,
    when: BuildWhen,
    pull: Option<Pull>,
    done: &mut Builds,
) -> anyhow::Result<Resolved> {
    let source = match &service.source {
        Source::Image(image) => {
            let found = named(client, &project.folder, image, pull.or(service.pull)).await;
            return found.with_context(|| format!("service {}", service.key));
        }
        Source::Build(source) => source,
    };

    let name = name(project, service);
    let built = match when {
        BuildWhen::Missing if !source.always && is_known(client, &name).await? => None,
        BuildWhen::Never if is_known(client, &name).await? => None,
        BuildWhen::Never => bail!(
            "the image of service {} does not exist: run the command without --no-build to build it",
            service.key
        ),
        BuildWhen::Always | BuildWhen::Missing => {
            done.build(client, loaded, project, service).await?
        }
    };

    Ok(Resolved {
        image: name,
        name: None,
        built,
    })
}

/// Pulls the image of a service again. Returns `None` if the image does not come from a registry.
pub(crate) async fn pull(
    client: &Client,
    service: &Service,
) -> anyhow::Result<Option<ImageDetail>> {
    match &service.source {
        Source::Image(image) if !is_file(image) && has_registry(image) => {
            transfer::pull(client, image, Verb::Pulling)
                .await
                .map(Some)
                .with_context(|| format!("service {}", service.key))
        }
        Source::Image(image) if !is_file(image) && !is_known(client, image).await? => {
            bail!(
                "service {}: no such image: {image}; it is not on this node, and its name has no registry to pull it from",
                service.key
            )
        }
        Source::Image(_) | Source::Build(_) => Ok(None),
    }
}

/// Whether the node has an image with this name.
pub(super) async fn is_known(client: &Client, name: &str) -> anyhow::Result<bool> {
    let reference: Reference = name.parse()?;
    let same = |other: &str| {
        other
            .parse::<Reference>()
            .is_ok_and(|other| other == reference)
    };
    Ok(client.images().await?.iter().any(|image| same(&image.name)))
}

/// The name of the service's image. A build without a name gets the same one as in Docker Compose.
/// With a context, it is that of the service, because a deployer owns only the names `STACK_*`.
pub(crate) fn name(project: &Project, service: &Service) -> String {
    let separator = if crate::remote::chosen().is_some() {
        '_'
    } else {
        '-'
    };
    match &service.source {
        Source::Build(build) => build.image.clone().unwrap_or_else(|| {
            format!("{}{separator}{}", project.name, service.key.to_lowercase())
        }),
        Source::Image(image) => image.clone(),
    }
}

/// What the compose file says about the build of a service, and about its start.
pub(crate) fn options(loaded: &Loaded, service: &Service, source: &Build) -> Options {
    let mut start = Start::default();
    (start.args, start.env) = (service.args.clone(), service.env.clone());
    start.entrypoint = service.settings.entrypoint.clone();
    start.folder = service.settings.workdir.clone();
    for mount in &service.mounts {
        match &mount.source {
            MountSource::Host { path, .. } => {
                drop(start.mounts.insert(mount.target.clone(), path.clone()))
            }
            _ => start.unseen.push(mount.target.clone()),
        }
    }
    for (files, folder) in [(&service.secrets, "/run/secrets"), (&service.configs, "/")] {
        (start.unseen).extend(
            files
                .iter()
                .map(|file| Path::new(folder).join(&file.target).display().to_string()),
        );
    }

    let model = &loaded.compose.services[&service.key].value;
    let named = model.environment.0.keys();
    start.unset = named
        .filter(|it| !service.env.contains_key(*it))
        .cloned()
        .collect();
    start.user = model.user.clone().filter(|user| !user.is_empty());
    start.has_clients =
        !service.ports.is_empty() || !service.routes.is_empty() || service.health.is_some();
    start.is_in_stack = service.labels.contains_key("com.docker.stack.namespace");

    let build = model.build.clone().map(|it| it.value).unwrap_or_default();
    let dockerfile = match (build.dockerfile_inline, build.dockerfile) {
        _ if model.minicloud.dockerfile == Some(false) => Dockerfile::Ignored,
        (Some(text), _) => Dockerfile::Text(text),
        // Compose writes this default into the files that it generates.
        (None, Some(path)) if path != "Dockerfile" => Dockerfile::Path(path.into()),
        (None, _) => Dockerfile::Usual,
    };
    Options {
        args: source.args.clone(),
        start: Some(start),
        target: build.target.filter(|target| !target.is_empty()),
        skip: service.skip.clone(),
        dockerfile,
    }
}

/// Resolves a name or the path of a component file. Paths are relative to the directory of the
/// project.
async fn named(
    client: &Client,
    folder: &Path,
    image: &str,
    pull: Option<Pull>,
) -> anyhow::Result<Resolved> {
    if is_file(image) {
        let resolved = argument(folder, image).resolve(client).await?;
        return Ok(Resolved {
            image: resolved.image,
            name: Some(image.to_owned()),
            built: None,
        });
    }

    let detail = match pull.filter(|_| has_registry(image)) {
        None => {
            let resolved = ImageArgument::new(image).resolve(client).await?;
            // The API would reject a missing image too, but only after other services have started.
            if resolved.name.is_none() {
                check_exists(client, image).await?;
            }
            return Ok(Resolved {
                image: resolved.image,
                name: resolved.name.map(|_| image.to_owned()),
                built: None,
            });
        }
        Some(Pull::Missing | Pull::Never) if is_known(client, image).await? => {
            client.image(image).await?
        }
        Some(Pull::Never) => {
            bail!(
                "no such image: {image}; its pull policy is never, so pull it with 'minicloud pull {image}'"
            )
        }
        Some(Pull::Always | Pull::Missing) => transfer::pull(client, image, Verb::Pulling).await?,
    };
    Ok(Resolved {
        image: detail.summary.digest.to_string(),
        name: Some(image.to_owned()),
        built: None,
    })
}

async fn check_exists(client: &Client, image: &str) -> anyhow::Result<()> {
    match client.image(image).await {
        Err(error) if error.kind() == Some(ErrorKind::NotFound) => bail!(
            "no such image: {image}; it is not on this node, and its name has no registry to pull it from: use an image from \
             'minicloud images', build it with 'minicloud build -t {image} PATH', or write REGISTRY/{image}"
        ),
        other => Ok(other.map(drop)?),
    }
}

/// What the value of `image` stands for. `folder` is the directory of the project.
pub(crate) fn argument(folder: &Path, image: &str) -> ImageArgument {
    if is_file(image) {
        ImageArgument::File(folder.join(image))
    } else {
        ImageArgument::new(image)
    }
}

/// Whether the image is the path of a component file instead of a name.
pub(crate) fn is_file(image: &str) -> bool {
    image.starts_with("./") || image.starts_with("../") || image.ends_with(".wasm")
}
