//! `deploy --dry-run`: prints how the services of the cluster differ from those of the project.

use anyhow::{Context, anyhow};
use minicloud_client::Client;
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::ErrorKind;
use minicloud_compose::{Loaded, Project, Service, Source};
use minicloud_core::spec::{Digest, Image, ServiceSpec};
use minicloud_service_spec::detached_spec;
use minicloud_service_spec::difference::Settings;

use crate::format::render::difference;
use crate::image::build;
use crate::project::image::{self, Resolved};
use crate::project::{declare, files};
use crate::terminal::output::say;

pub(super) async fn print(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    removed: &[String],
) -> anyhow::Result<()> {
    let mut images = Vec::new();
    for service in &project.services {
        let image = wanted_image(client, loaded, project, service).await;
        images.push(image.with_context(|| format!("service {}", service.key))?);
    }
    let names = files::find(client, project).await?;

    let existing = client.networks().await?;
    for name in project.networks.iter().map(|network| &network.name) {
        if !existing.iter().any(|network| network.name == *name) {
            say!("+ network {name}");
        }
    }
    let existing = client.volumes().await?;
    for name in project.volumes.iter().map(|volume| &volume.name) {
        if !existing.iter().any(|volume| volume.name == *name) {
            say!("+ volume {name}");
        }
    }

    for (service, (resolved, digest, defaults)) in project.services.iter().zip(images) {
        let request = declare::request(loaded, service, &resolved, &names);
        let networks = request.networks.clone();
        let name = resolved.name.unwrap_or(resolved.image);
        let wanted = detached_spec(request, Image { name, digest }, defaults)
            .map_err(|error| anyhow!("service {}: {}", service.key, error.error))?;
        print_service(client, wanted, &networks).await?;
    }

    for name in removed {
        say!("- service {name}");
    }
    Ok(())
}

/// Builds the image, but leaves it out of the cluster.
async fn wanted_image(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    service: &Service,
) -> anyhow::Result<(Resolved, Digest, ImageDefaults)> {
    let Source::Build(source) = &service.source else {
        let resolved = image::resolve_unbuilt(client, loaded, project, service).await?;
        let detail = client.image(&resolved.image).await?;
        return Ok((resolved, detail.summary.digest, detail.defaults));
    };

    let image = image::name(project, service);
    eprintln!("Building {image} in {}", source.folder.display());
    let options = image::options(loaded, service, source);
    let built = build::build(client, &source.folder, &options).await?;
    Ok((
        Resolved {
            image,
            name: None,
            built: None,
        },
        built.digest(),
        built.defaults,
    ))
}

async fn print_service(
    client: &Client,
    mut wanted: ServiceSpec,
    networks: &[String],
) -> anyhow::Result<()> {
    let name = wanted.name.clone();
    let current = match client.service(&name).await {
        Err(error) if error.kind() == Some(ErrorKind::NotFound) => {
            say!("+ service {name}");
            return Ok(());
        }
        found => found?,
    };
    wanted.keep_size_of(&current.spec);
    let wanted = Settings::of(&wanted, networks);

    let networks = Vec::from_iter(current.vips.into_iter().map(|vip| vip.network));
    let current = Settings::of(&current.spec, &networks);

    let mark = if current == wanted { '=' } else { '~' };
    say!("{mark} service {name}");
    for setting in current.differences(&wanted) {
        say!("{}", difference(&setting));
    }
    Ok(())
}
